package attach

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/instance"
	"roundtable/internal/proc"
	"roundtable/internal/proc/proctest"
	"roundtable/node"
	"roundtable/node/finalizer"
)

func (m *machine) unitHas(wanted ...string) *Plan {
	m.t.Helper()
	p := m.plan()
	m.contains(p.service[dropInFile(instance.DefaultHome)]+p.service[tmpfilesFile(instance.DefaultHome)], wanted...)
	return p
}

// mounts makes folders of the machine mount points; each is "FOLDER TYPE".
func (m *machine) mounts(all ...string) {
	text := "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
	for i, mount := range all {
		dir, kind, _ := strings.Cut(m.concrete(mount), " ")
		text += fmt.Sprintf("%d 1 9:%d / %s rw - %s none rw\n", i+2, i, dir, kind)
	}
	m.write("proc/self/mountinfo", text)
}

func TestEveryPathOptionIsWritable(t *testing.T) {
	for option, want := range map[string]string{
		"blocks-dir = DIR/x":                              "DIR/x",
		"state-dir = ../x":                                "DIR/x",
		`finalizers-dir = "DIR/x y"`:                      `"-DIR/x y"`,
		"snapshots-dir = DIR/100%":                        "DIR/100%%",
		"state-history-dir = DIR/x":                       "DIR/x",
		"trace-dir = DIR/x":                               "DIR/x",
		"unix-socket-path = DIR/x/api.sock":               "DIR/x",
		"state-history-unix-socket-path = ../x/ship.sock": "DIR/x",
	} {
		if !strings.HasPrefix(want, `"`) {
			want = "-" + want
		}
		newMachine(t, producerINI+option+"\n").unitHas("ReadWritePaths=-DIR/data\n", "ReadWritePaths="+want+"\n")
	}
}

// TestRenamesStayOnOneMount: nodeos renames a full stride, which fails between two entries of ReadWritePaths.
func TestRenamesStayOnOneMount(t *testing.T) {
	for _, option := range []string{
		"blocks-retained-dir = DIR/old", "blocks-archive-dir = ../../old",
		"state-history-retained-dir = DIR/old", "state-history-archive-dir = ../../old",
	} {
		m := newMachine(t, producerINI+option+"\n")
		m.unitHas("ReadWritePaths=-DIR\n", "!ReadWritePaths=-DIR/")
		m.mounts("DIR/old xfs")
		m.unitHas("ReadWritePaths=-DIR/data\n", "ReadWritePaths=-DIR/old\n", "-old.mount")
	}
	m := newMachine(t, producerINI+"blocks-archive-dir = /nonexistent/archive\n")
	m.unitHas("ProtectSystem=no", "!ReadWritePaths=-")
	m.planHas("file system is not read-only")
}

func TestLinksAreFollowed(t *testing.T) {
	m := newMachine(t, producerINI)
	m.link("data/state", filepath.Dir(m.write("fast/state/shared_memory.bin", "")))
	m.link("data/blocks/reversible", filepath.Dir(m.write("nvme/fork_db.dat", "")))
	m.link("data/blocks/blocks.index", m.write("index/blocks.index", ""))
	m.link("data/stderr.txt", m.write("log/stderr.txt", ""))
	m.unitHas("=-DIR/fast/state\n", "=-DIR/nvme\n", "=-DIR/index\n", "!DIR/log")
}

func TestStateInMemorySurvivesStopsAndReboots(t *testing.T) {
	m := newMachine(t, producerINI+"state-dir = DIR/shm/state\n")
	m.write("shm/state/shared_memory.bin", "")
	m.mounts("DIR/shm tmpfs")
	m.unitHas("RemoveIPC=no", "ReadWritePaths=-DIR/shm/state\n", "\nd DIR/shm/state 07")
}

func TestHiddenFoldersAreOpened(t *testing.T) {
	for path, want := range map[string]string{
		"/home/bp/eosio-wallet/keosd.sock": "ProtectHome=read-only", "/root/bin/nodeos": "ProtectHome=read-only",
		"/run/user/1000/keosd.sock": "ProtectHome=read-only", "/homework/nodeos": "",
		"/tmp/keosd.sock":   "PrivateTmp=no ReadWritePaths=/tmp /var/tmp",
		"/var/tmp/abi.json": "PrivateTmp=no ReadWritePaths=/tmp /var/tmp",
	} {
		var got []string
		for _, d := range (service{home: instance.DefaultHome, reads: []string{path}}).sandbox() {
			got = append(got, d.key+"="+d.value)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
	m := newMachine(t, strings.Replace(producerINI, "KEY:SECRET", "KEOSD:unix:///home/bp/keosd.sock/v1/wallet/sign_digest", 1)+
		"trace-rpc-abi = eosio=/var/tmp/eosio.abi\n")
	m.passKeyFile()
	m.contains(strings.Join(m.plan().unit.reads, " "), "/home/bp/keosd.sock", "/var/tmp/eosio.abi", "DIR/bin/nodeos")
}

// TestFoldersThatEndWithTheOldUnit: systemd deletes them when that unit stops, just before the new node needs them.
func TestFoldersThatEndWithTheOldUnit(t *testing.T) {
	const show = "systemctl show --property=RuntimeDirectory"
	m := newMachine(t, producerINI+"unix-socket-path = /run/nodeos-test/api.sock\n")
	m.answers[show] = "RuntimeDirectory=other nodeos-test\nRuntimeDirectoryPreserve=no\n"
	m.refuses("/run/nodeos-test", "RuntimeDirectoryPreserve=yes")
	m.answers[show] = "RuntimeDirectory=other nodeos-test\nRuntimeDirectoryPreserve=yes\n"
	m.unitHas("ReadWritePaths=-/run/nodeos-test\n")
	m.configure(producerINI + "state-dir = /tmp/systemd-private-0f-nodeos.service-x/tmp/state\n")
	m.refuses("PrivateTmp")
	m.answers[show] = "!"
	m.refuses("cannot tell whether systemd deletes")
}

func TestHomeMustFitTheGateSocketPath(t *testing.T) {
	m := newMachine(t, producerINI)
	m.options.Home = "/" + strings.Repeat("x", node.MaxSocketPath)
	m.refuses("unix socket")
}

func TestUserMustExist(t *testing.T) {
	m := newMachine(t, producerINI)
	m.answers["getent passwd"] = "!"
	m.refuses("useradd --system --uid 4242")
	m.answers["getent group"] = "!"
	m.refuses("groupadd --gid 4243")
	m.write("proc/41/status", "Uid:\t61200\t61200\t61200\t61200\nGid:\t0\t0\t0\t0\n")
	m.refuses("dynamic user")
}

// TestVolumesWithinTheDataDirectory: on the host, the mount point of a container's second volume is an empty folder.
func TestVolumesWithinTheDataDirectory(t *testing.T) {
	m := newMachine(t, producerINI+"unix-socket-path = /fast/api.sock\n")
	m.write("proc/41/cmdline", m.concrete("nodeos\x00--config-dir\x00DIR/etc\x00-d\x00/data\x00"))
	m.options.Program = m.dir + "/bin/nodeos"
	m.link("proc/41/ns/mnt", "mnt:[2]")
	m.link("proc/41/root", "/")
	m.mounts()
	volumes := m.concrete("1 0 0:52 / / rw - overlay overlay rw\n2 1 8:1 DIR/etc DIR/etc rw - ext4 sda rw\n" +
		"3 1 8:1 DIR/data /data rw - ext4 sda rw\n4 1 8:1 DIR/fast /fast rw - ext4 sda rw\n")
	m.write("proc/41/mountinfo", volumes+m.concrete("5 3 8:1 DIR/fast/state /data/state rw - ext4 sda rw\n"))
	m.link("data/snapshots", "/fast/snapshots")
	m.contains(m.plan().Settings.Template,
		`state-dir = "DIR/fast/state"`, `snapshots-dir = "DIR/fast/snapshots"`,
		"http-category-address = chain_ro,DIR/fast/api.sock", "!net_rw", "!unix-socket-path", "!blocks-dir")
	m.write("proc/41/mountinfo", volumes+"5 3 0:70 / /data/state rw - tmpfs tmpfs rw\n")
	m.refuses("state-dir: /data/state exists only inside")
}

// TestHomeNeedsNothingOfTheOldConfigDirectory, which the service may not see.
func TestHomeNeedsNothingOfTheOldConfigDirectory(t *testing.T) {
	const logging = `{"loggers":[{"name":"transaction_failure_tracing","level":"debug"}]}`
	for _, dir := range []string{featuresDir, "features"} {
		m := newMachine(t, producerINI, "-l", "mylog.json")
		if dir != featuresDir {
			m.configure(producerINI + "protocol-features-dir = " + dir + "\n")
		}
		m.write("etc/"+dir+"/BUILTIN-SAVANNA.json", "mine")
		m.write("etc/mylog.json", logging)
		m.options.Home = filepath.Join(m.dir, "home")
		p := m.planHas("DIR/etc/mylog.json: copied")
		m.contains(p.Settings.Template, "!features", "!DIR/etc")
		must(t, p.writeFiles())
		files := map[string]string{"node/config/protocol_features/BUILTIN-SAVANNA.json": "mine", "logging.json": logging}
		for name, want := range files {
			if got, err := os.ReadFile(filepath.Join(m.options.Home, name)); string(got) != want {
				t.Errorf("%s: %q, %v", name, got, err)
			}
		}
	}
	newMachine(t, producerINI, "--logconf=gone.json").planHas("not carried over: the logging configuration DIR/etc/gone.json")
}

func TestTheFinalizerKeyGetsItsOwnFile(t *testing.T) {
	const line = "signature-provider = PUB_BLS_abc==KEY:PVT_BLS_def\n"
	m := newMachine(t, producerINI+line)
	m.options.Home = filepath.Join(m.dir, "home")
	must(t, m.planHas().writeFiles())
	for name, want := range map[string]string{Template: "!PVT_BLS", finalizer.File: line} {
		text, err := os.ReadFile(filepath.Join(m.options.Home, name))
		must(t, err)
		m.contains(string(text), want)
	}
}

func TestOptionsForOneStartAreLeftOut(t *testing.T) {
	m := newMachine(t, producerINI, "--hard-replay", "--delete-state-history", "--delete-all", "--terminate-at-block", "9",
		"--genesis-json=#1.json", "--chain-state-db-size", "4096", "--p2p-listen-endpoint", "", "--contracts-console",
		"--agent-name", "BP #1")
	p := m.planHas("--hard-replay-blockchain: it is a one-time option",
		"--delete-state-history", "--delete-all-blocks", "--terminate-at-block")
	m.contains(p.Settings.Template, "!replay", "!delete", "!terminate", "!genesis",
		"chain-state-db-size-mb = 4096\n", "p2p-listen-endpoint =\n", "contracts-console = true\n")
	if got := strings.Join(p.Settings.Args, " "); got != "--agent-name=BP #1" {
		t.Errorf("node.args: %s", got)
	}
	if got := len(p.record.OneStart); got != 5 {
		t.Errorf("the record has %q", p.record.OneStart)
	}
}

func TestTuningIsKeptOrNamed(t *testing.T) {
	m := newMachine(t, producerINI)
	status := "Umask:\t0022\nUid:\t4242\t4242\t4242\t4242\nGid:\t4243\t4243\t4243\t4243\nGroups:\t4243 77\nCpus_allowed_list:\t"
	m.write("proc/1/status", "Cpus_allowed_list:\t0-7\n")
	m.write("proc/41/status", status+"2-3\n")
	m.write("proc/41/stat", proctest.StatLine(proc.Stat{
		PID: 41, Name: "nodeos", Parent: 1, Nice: -5, StartTicks: 100, Policy: unix.SCHED_FIFO,
	}))
	m.write("proc/41/limits", fmt.Sprintf("%-26s%s\n%-26s%s\n%-26s%s\n",
		"Max stack size", "65536000 unlimited", "Max open files", "1024 4096", "Max address space", "9000000 unlimited"))
	m.write("proc/41/numa_maps", "55d0 bind:1 file=/usr/bin/nodeos\n")
	m.write("proc/41/environ", "MALLOC_ARENA_MAX=hush\x00LD_PRELOAD=lib/je.so\x00AWS_TOKEN=hush\x00HOME=/home/bp\x00")
	m.write("sys/fs/cgroup/system.slice/nodeos.service/memory.max", "64000000000\n")
	m.answers["systemctl show --property=ExecStartPre"] = "ExecStartPre={ path=/bin/mount ; argv[]=hush }\nExecStop=\n"
	m.logs("")
	named := []string{
		"CPU affinity 2-3", "nice value -5", "stack size, 65536000", "address space, 9000000", "NUMA policy bind:1", "policy fifo",
		"umask 0022", "memory.max", "LD_PRELOAD, MALLOC_ARENA_MAX: node.env", "not carried over: environment variables AWS_TOKEN;",
		"ExecStartPre= of nodeos.service", "the log file DIR/stderr.txt", "!hush", "!ExecStop=",
	}
	m.planHas(named...)
	p := m.unitHas("CPUAffinity=2-3\n", "Nice=-5\n", "LimitSTACK=65536000\n", "SupplementaryGroups=77\n", "!LimitNOFILE", "!hush")
	if p.Env["MALLOC_ARENA_MAX"] != "hush" || p.Env["LD_PRELOAD"] != "/lib/je.so" || len(p.Env) != 2 {
		t.Errorf("node.env is %q", p.Env)
	}
	m.write("proc/41/status", status+"3\n")
	m.planHas("not carried over: CPU affinity 3 of all threads except", "changed: CPU affinity 3 of the main thread")
	for others, unit := range map[string]string{"0-7": "!CPUAffinity", "4-7": "CPUAffinity=4-7\n"} {
		m.write("proc/41/task/42/status", status+others+"\n")
		m.planHas("!not carried over: CPU affinity")
		if got := m.unitHas(unit).CPU; got != "3" {
			t.Errorf("with the other threads on %s: got node.cpu %q, want 3", others, got)
		}
	}
	m.options.ManagerStart = "start"
	m.planHas("not carried over: nice value -5; set it in --manager-start")
}

func TestAddressesAreKept(t *testing.T) {
	for listen, want := range map[string]string{
		"127.0.0.5:8001": "127.0.0.5:8001", "[::1]:8001": "[::1]:8001", "localhost:8001": "127.0.0.1:8001",
	} {
		p := &Plan{Settings: &Settings{}}
		p.Node.Settings = []node.Setting{
			{Key: "http-server-address", Value: listen}, {Key: "plugin", Value: "eosio::" + strings.Join(managerPlugins, " eosio::")},
			{Key: "p2p-listen-endpoint", Value: "0.0.0.0:9875:trx"}, {Key: "p2p-listen-endpoint", Value: "[::]:876:blk:1MB/s"},
		}
		err := p.chooseAddresses(t.Context(), nil)
		if err != nil || p.HTTP != want || p.Public != "" || p.P2P != "[::]:876" || !p.privileged() {
			t.Errorf("%s: HTTP at %s, p2p at %s: %v", listen, p.HTTP, p.P2P, err)
		}
	}
}

func TestPublicPortKeepsItsSettings(t *testing.T) {
	public := strings.Replace(producerINI, "127.0.0.1", "0.0.0.0", 1)
	m := newMachine(t, public)
	p := m.planHas("CORS origin (none)", "no longer serves /v1/chain/push_block, /v1/producer/;")
	if p.PublicSettings.AllowOrigin != "" {
		t.Errorf("a port without CORS gets %+v", p.PublicSettings)
	}
	m.configure(public + `access-control-allow-origin = https://wallet.example.org
access-control-allow-headers = *
access-control-allow-credentials = true
access-control-max-age = 600
max-body-size = 10485760
plugin = eosio::trace_api_plugin,eosio::db_size_api_plugin
`)
	got := m.planHas("/v1/db_size/").PublicSettings
	if got.AllowOrigin != "https://wallet.example.org" || got.AllowHeaders != "*" || !got.AllowCredentials ||
		got.MaxAge != 10*time.Minute || got.MaxBody != 10<<20 || len(got.Paths) != 2 {
		t.Errorf("%+v", got)
	}
}

// TestSystemdAcceptsTheAdditions: it only warns about a line that it cannot parse.
func TestSystemdAcceptsTheAdditions(t *testing.T) {
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("skipped: systemd-analyze is not installed")
	}
	m := newMachine(t, producerINI)
	m.mounts("DIR/a-b xfs")
	v := service{
		home: instance.DefaultHome, uid: 1, gid: 1, groups: []int{2}, privileged: true, proc: m.system.Proc,
		writes: []string{m.dir + "/a-b/50% \"full\"", "/home/bp"},
		tuning: []directive{{"CPUAffinity", "0-1,4"}, {"LimitSTACK", "infinity"}},
	}
	unit := m.write("check.service", v.files()[dropInFile(instance.DefaultHome)]+"ExecStart=/bin/true\n")
	must(t, os.Chmod(unit, 0o644))
	out, err := exec.CommandContext(t.Context(), analyze, "verify", "--man=no", unit).CombinedOutput()
	if err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

// Root gets such files by unpacking an archive, because tar keeps their owners.
func TestOtherUsersFilesAreFoundInsideRootsFolder(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give folders away")
	}
	data := t.TempDir()
	blocks := filepath.Join(data, "blocks")
	must(t, os.Mkdir(blocks, 0o755))
	if hasOtherUsersFiles(data) {
		t.Error("got true for a folder in which root owns everything, want false")
	}
	must(t, os.Chown(blocks, 1234, 1234))
	if !hasOtherUsersFiles(data) {
		t.Error("got false for a folder that contains another user's folder, want true")
	}
}

func TestARepeatedAttachKeepsTheKeysThatItReplaces(t *testing.T) {
	m := newMachine(t, producerINI+"signature-provider = PUB_BLS_first=KEY:PVT_BLS_first\n")
	m.options.Home = filepath.Join(m.dir, "home")
	m.options.KeyFile = m.write("spare.key", m.concrete("OTHER\n"))
	must(t, m.plan().writeFiles())

	m.options.KeyFile = ""
	m.configure(producerINI + "signature-provider = PUB_BLS_second=KEY:PVT_BLS_second\n")
	must(t, m.plan().writeFiles(), m.plan().writeFiles()) // the second call replaces nothing
	for name, want := range map[string]string{"keys": "OTHER", finalizer.File: "PVT_BLS_first"} {
		kept, _ := filepath.Glob(filepath.Join(m.options.Home, "replaced", name+".*"))
		if len(kept) != 1 {
			t.Errorf("%s: got the copies %v, want one", name, kept)
			continue
		}
		text, err := os.ReadFile(kept[0])
		must(t, err)
		m.contains(string(text), want)
	}
}
