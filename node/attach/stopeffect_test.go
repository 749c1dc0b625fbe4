package attach

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"roundtable/internal/proc"
	"roundtable/internal/proc/proctest"
)

const (
	nodeUnit     = "/system.slice/nodeos.service"
	loginSession = "/user.slice/session-3.scope"
	endsKeosd    = "would also end the keosd"
)

var (
	keosdINI      = strings.Replace(producerINI, "KEY:SECRET", "KEOSD:http://127.0.0.1:PORT/v1/wallet/sign_digest", 1)
	nodeContainer = "/docker/" + strings.Repeat("c", 64)
)

// spawn adds a process of the node's user to the machine.
func (m *machine) spawn(s proc.Stat, controlGroup string, args ...string) {
	m.t.Helper()
	dir := fmt.Sprint("proc/", s.PID)
	s.Name = filepath.Base(args[0])
	m.write(dir+"/stat", proctest.StatLine(s))
	m.write(dir+"/cmdline", m.concrete(strings.Join(args, "\x00")+"\x00"))
	m.write(dir+"/status", "Uid:\t4242\t4242\t4242\t4242\nGid:\t4243\t4243\t4243\t4243\n")
	m.write(dir+"/cgroup", "0::"+controlGroup+"\n")
	m.link(dir+"/exe", args[0])
	m.link(dir+"/fd/0", "/dev/null")
}

// spawnKeosd adds pid 50, which listens at the address in keosdINI.
func (m *machine) spawnKeosd(parent, group int, controlGroup string) {
	m.t.Helper()
	m.spawn(proc.Stat{PID: 50, Parent: parent, Group: group}, controlGroup, "/usr/bin/keosd")
	m.link("proc/41/fd/0", "/dev/null")
	m.link("proc/50/fd/3", "socket:[777]")
	m.write("proc/net/tcp", fmt.Sprintf("header\n0: 00000000:%04X 00000000:0000 0A 00000000:00000000 00:00000000 00000000 4242 0 777 1\n",
		portNumber(m.port)))
}

// withUnits lets systemctl show these properties, which commas separate. A unit is active unless they say otherwise.
func (m *machine) withUnits(units map[string]string) {
	m.system.Run = func(ctx context.Context, program string, args ...string) (string, error) {
		if program != "systemctl" || !strings.Contains(strings.Join(args, " "), "RequiredBy") {
			return m.run(ctx, program, args...)
		}
		return "ActiveState=active\n" + strings.ReplaceAll(units[args[len(args)-1]], ", ", "\n"), nil
	}
}

// checkStop runs the check of the stop's effect, and returns the plan's text.
func (m *machine) checkStop(want string) string {
	m.t.Helper()
	m.options.PID = 41
	p := m.plan()
	attach := (&Steps{System: m.system, Say: m.t.Logf}).newAttach(p)
	wantRefusal(m.t, m.t.Name(), attach.checkStopEffect(m.t.Context(), &survey{old: []oldNode{{Node: p.Node}}}), want)
	return strings.Join(p.Lines(), "\n")
}

func TestAUnitIsNotStoppedWithSomethingThatMatters(t *testing.T) {
	type units = map[string]string
	const unneeded = "StopWhenUnneeded=yes, WantedBy=nodeos.service"
	for name, c := range map[string]struct {
		units       units
		keosdIn     string
		want, warns string
	}{
		"nothing else":       {},
		"keosd in the unit":  {keosdIn: nodeUnit, want: endsKeosd},
		"KillMode spares it": {keosdIn: nodeUnit, units: units{"nodeos.service": "KillMode=process"}},
		"ExecStopPost": {want: endsKeosd, units: units{
			"nodeos.service": "ExecStopPost={ path=/bin/pkill ; argv[]=/bin/pkill keosd ; ignore_errors=no }",
		}},
		"keosd is part of it": {units: units{"nodeos.service": "ConsistsOf=keosd.service"}, want: endsKeosd},
		"keosd is unneeded":   {units: units{"nodeos.service": "Wants=keosd.service", "keosd.service": unneeded}, want: endsKeosd},
		"keosd is still needed": {
			units: units{"nodeos.service": "Wants=keosd.service", "keosd.service": unneeded + " other.service"},
		},
		"Requires":         {units: units{"nodeos.service": "RequiredBy=a.service"}, want: "a.service"},
		"BindsTo":          {units: units{"nodeos.service": `BoundBy="a\\x2db.service"`}, want: `a\x2db.service`},
		"PropagatesStopTo": {units: units{"nodeos.service": "PropagatesStopTo=a.service"}, want: "a.service"},
		"Wants":            {units: units{"nodeos.service": "WantedBy=a.service"}},
		"only a target":    {units: units{"nodeos.service": "RequiredBy=chain.target"}},
		"through a target": {
			units: units{"nodeos.service": "RequiredBy=chain.target", "chain.target": "ConsistsOf=nodeos.service a.service"},
			want:  "end a.service",
		},
		"an inactive unit": {
			units: units{"nodeos.service": "RequiredBy=a.service", "a.service": "ActiveState=inactive"}, warns: "a.service depends on",
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, keosdINI)
			m.withUnits(c.units)
			m.spawnKeosd(1, 50, cmp.Or(c.keosdIn, "/system.slice/keosd.service"))
			m.contains(m.checkStop(c.want), c.warns)
		})
	}
}

func TestOtherProcessesOfAUnitAreRefusedOrListed(t *testing.T) {
	for want, process := range map[string]struct {
		pid     int
		program string
	}{"another nodeos, pid 60": {60, "/usr/bin/nodeos"}, "this command": {os.Getpid(), "roundtable"}, "": {60, "exporter"}} {
		m := newMachine(t, producerINI)
		m.spawn(proc.Stat{PID: process.pid, Parent: 1}, nodeUnit, process.program)
		m.contains(m.checkStop(want), "may end with it: "+filepath.Base(process.program))
	}
}

func TestAKeosdIsFoundByItsSocket(t *testing.T) {
	m := newMachine(t, producerINI)
	socket := filepath.Join(m.dir, "k")
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	must(t, err)
	defer listener.Close()
	for _, want := range []bool{true, false} {
		e := &stopEffect{ended: map[int]bool{os.Getpid(): want}}
		if got, err := e.endsSigner(t.Context(), "unix://"+socket); got != want || err != nil {
			t.Errorf("got %t and %v, want %t", got, err, want)
		}
	}
}

func TestAKeyFileMakesTheKeosdNeedless(t *testing.T) {
	m := newMachine(t, keosdINI)
	m.spawnKeosd(1, 50, nodeUnit)
	m.options.KeyFile = m.write("key", m.keys[0].Export())
	m.contains(m.checkStop(""), "may end with it: keosd (pid 50)")
}

func TestAStopScriptMustSpareKeosdAndOtherNodes(t *testing.T) {
	const otherNode = "another nodeos"
	for script, want := range map[string]string{
		"kill $(cat DIR/nodeos.pid)":                                    "",
		"kill -TERM 41 # pkill keosd":                                   "",
		"kill 41; echo pkill keosd":                                     "",
		"kill 41; while pgrep nodeos; do sleep 1; done":                 "",
		"pkill -f 'nodeos.*DIR/data$'":                                  "",
		"pkill -F DIR/nodeos.pid nodeos":                                "",
		"kill $(cat DIR/nodeos.pid DIR/keosd.pid)":                      endsKeosd,
		"kill -- -$(ps -o pgid= 41)":                                    endsKeosd,
		"kill 41; killall keosd":                                        endsKeosd,
		"kill 41; cleos wallet stop":                                    endsKeosd,
		"kill 41; systemctl stop keosd":                                 endsKeosd,
		"pid=$(pidof keosd); kill 41 $pid":                              endsKeosd,
		"for pid in $(pgrep keosd); do kill $pid; done":                 endsKeosd,
		"stop() { local pid=$(/bin/pidof keosd); kill $pid; }; stop":    endsKeosd,
		"sudo pgrep keosd | while read -r pid; do kill $pid; done":      endsKeosd,
		"ps ax | grep '[k]eosd' | cut -c-7 | xargs kill":                endsKeosd,
		"kill $(ps ax | grep nodeos | grep -v grep | cut -c-7)":         otherNode,
		"kill $(ps ax | grep nodeos | grep -v testnet | cut -c-7)":      "",
		"kill $(ps ax | grep nodeos | grep $DATA | cut -c-7)":           "",
		"pkill -x nodeos":                                               otherNode,
		"pgrep nodeos | xargs kill":                                     otherNode,
		"sh -c 'kill $(pgrep -f testnet)'":                              otherNode,
		"case $1 in stop) killall -w nodeos;; *) echo usage >&2;; esac": otherNode,
	} {
		t.Run("", func(t *testing.T) { // the name would be part of the folder
			t.Log(script)
			m := newMachine(t, keosdINI)
			m.write("proc/41/cgroup", "0::"+loginSession+"\n")
			m.write("proc/41/stat", proctest.StatLine(proc.Stat{PID: 41, Name: "nodeos", Parent: 1, Group: 30, StartTicks: 100}))
			m.spawnKeosd(1, 30, "/system.slice/keosd.service")
			m.spawn(proc.Stat{PID: 60, Parent: 1, Group: 60}, loginSession, "/usr/bin/nodeos", "--data-dir", "/testnet")
			m.write("nodeos.pid", "41\n")
			m.write("keosd.pid", "50\n")
			m.options.StartCommand = "true"
			m.options.StopCommand = m.write("stop.sh", m.concrete(script))
			m.checkStop(want)
		})
	}
}

func TestAStartScriptMayTakeKeosdDown(t *testing.T) {
	for name, c := range map[string]struct {
		parent       []string
		script       string
		keosdsParent int
		want         string
	}{
		"a child of nodeos":        {[]string{"/bin/bash"}, "", 41, endsKeosd},
		"a child of the script":    {[]string{"/bin/bash", "DIR/start.sh"}, "keosd & nodeos", 40, endsKeosd},
		"a daemon that it kills":   {[]string{"/bin/bash", "DIR/start.sh"}, "trap 'pkill keosd' EXIT; nodeos", 1, endsKeosd},
		"a daemon that it leaves":  {[]string{"/bin/bash", "DIR/start.sh"}, "nodeos", 1, ""},
		"a child of a login shell": {[]string{"/bin/bash", "-l"}, "", 40, ""},
		"a child of a supervisor":  {[]string{"/usr/bin/python3", "supervisord"}, "", 40, ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, keosdINI)
			m.write("start.sh", c.script)
			m.write("proc/41/cgroup", "0::"+loginSession+"\n")
			m.write("proc/41/stat", proctest.StatLine(proc.Stat{PID: 41, Name: "nodeos", Parent: 40, Group: 41, StartTicks: 100}))
			m.spawn(proc.Stat{PID: 40, Parent: 1, Group: 40}, loginSession, c.parent...)
			m.spawnKeosd(c.keosdsParent, 50, loginSession)
			m.options.StartCommand = "true"
			m.options.StopCommand = "kill 41"
			m.checkStop(c.want)
		})
	}
}

func TestAContainerIsNotStoppedWithSomethingThatMatters(t *testing.T) {
	own := strings.TrimPrefix(nodeContainer, "/docker/")
	other := strings.Repeat("d", 64)
	for name, c := range map[string]struct{ keosdIn, mode, status, stop, want string }{
		"keosd elsewhere":        {keosdIn: other},
		"keosd in the container": {keosdIn: own, want: endsKeosd},
		"a shared namespace":     {keosdIn: "host", mode: "container:" + own, want: "container wallet"},
		"its user is stopped":    {keosdIn: "host", mode: "container:bp", status: "exited"},
		"both are named":         {keosdIn: other, stop: "docker stop -t 600 bp wallet", want: endsKeosd},
		"the whole project":      {keosdIn: other, stop: "docker compose -f /bp.yaml down", want: endsKeosd},
		"one service":            {keosdIn: other, stop: "docker compose -f /bp.yaml stop bp"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, keosdINI)
			m.write("proc/41/cgroup", "0::"+nodeContainer+"\n")
			m.spawnKeosd(1, 50, "/docker/"+c.keosdIn)
			service := func(name string) (c container) {
				c.Name = "/" + name
				c.Config.Labels = map[string]string{"com.docker.compose.project": "chain", "com.docker.compose.service": name}
				return c
			}
			wallet := service("wallet")
			wallet.State.Status = cmp.Or(c.status, "running")
			wallet.HostConfig.PidMode = c.mode
			engine := fakeEngine{containers: map[string]container{own: service("bp"), other: wallet}}
			m.system.Run = engine.run
			if c.stop != "" {
				m.options.StartCommand = "true"
				m.options.StopCommand = c.stop
			}
			m.checkStop(c.want)
		})
	}
}

func TestARootlessContainerIsNamedAsTheCause(t *testing.T) {
	m := newMachine(t, producerINI)
	user := strconv.Itoa(os.Geteuid() + 4242)
	m.write("proc/41/cgroup", "0::/user.slice/user@"+user+".service/libpod-"+strings.Repeat("c", 64)+".scope\n")
	m.system.Run = new(fakeEngine).run
	m.refuses("rootless container of user", "log in as")
}
