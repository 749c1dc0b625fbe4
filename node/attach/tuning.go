package attach

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
	"roundtable/internal/netutil"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
)

// tuner compares the old node's tuning (limits, priorities, CPU affinity) with what the new node would inherit. A
// difference either becomes a unit directive or is reported as lost.
type tuner struct {
	instance   instance.Name
	settings   *Settings
	systemd    bool // systemd runs the manager
	directives []directive
	cpu        string // node.cpu
}

// carryOver keeps a setting if systemd runs the manager. Otherwise the operator's start command must apply it.
func (t *tuner) carryOver(setting string, directives ...directive) {
	if !t.systemd {
		t.settings.drop("%s; set it in --manager-start if nodeos needs it", setting)
		return
	}
	t.directives = append(t.directives, directives...)
	t.settings.change("%s: now set in %s, so it also applies to the manager", setting, t.instance.Unit())
}

// serviceLimits are the resource limits of roundtable.service, by their names in /proc. Those with a directive are
// carried over if the old node's limit is higher.
var serviceLimits = []struct{ name, value, directive string }{
	{"stack size", "8388608", "LimitSTACK"},
	{"open files", "1048576", "LimitNOFILE"},
	{"locked memory", unlimited, "LimitMEMLOCK"},
	{"nice priority", "0", "LimitNICE"},
	{"core file size", "0", ""}, // a core dump would contain keys
	{"realtime priority", "0", ""},
	{"address space", unlimited, ""},
	{"data size", unlimited, ""},
	{"file size", unlimited, ""},
	{"cpu time", unlimited, ""},
}

const unlimited = "unlimited"

// serviceTuning returns the tuning that processes of roundtable.service get, given the tuning of PID 1.
func serviceTuning(init running.Tuning) running.Tuning {
	t := running.Tuning{CPUs: init.CPUs, Umask: "0077", Limits: map[string]string{}}
	for _, limit := range serviceLimits {
		t.Limits[limit.name] = limit.value
	}
	return t
}

func (t *tuner) tune(old, base running.Tuning) {
	drop := t.settings.drop
	t.affinity(old, base.CPUs)
	if setting := fmt.Sprintf("nice value %d", old.Nice); old.Nice < base.Nice {
		t.carryOver(setting, directive{"Nice", strconv.Itoa(old.Nice)})
	} else if old.Nice > base.Nice {
		drop("%s", setting)
	}
	if old.OOMScore != base.OOMScore && t.systemd && old.OOMScore > -serviceOOMProtection {
		drop("OOM score adjustment %d: the service has %d", old.OOMScore, -serviceOOMProtection)
	} else if score := strconv.Itoa(old.OOMScore); old.OOMScore != base.OOMScore {
		t.carryOver("OOM score adjustment "+score, directive{"OOMScoreAdjust", score})
	}
	if old.Umask != "" && old.Umask != base.Umask {
		drop("umask %s: new files, such as snapshots, are created with %s", old.Umask, base.Umask)
	}
	for _, other := range []struct{ what, old, base string }{
		{"CPU scheduling policy", old.Scheduler, base.Scheduler},
		{"I/O priority", old.IOPriority, base.IOPriority},
		{"NUMA policy", old.NUMA, base.NUMA},
	} {
		if other.old != "" && other.old != other.base {
			drop("%s %s", other.what, other.old)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(old.Quotas)) {
		if old.Quotas[name] != base.Quotas[name] {
			drop("control group limit %s = %s", name, old.Quotas[name])
		}
	}
	t.limits(old.Limits, base.Limits)
}

// affinity preserves the main thread's CPU affinity in node.cpu, and the other threads' in the unit.
func (t *tuner) affinity(old running.Tuning, base string) {
	inherited := base
	switch others := cmp.Or(old.OtherCPUs, old.CPUs); {
	case others == "" || others == base:
	case !strings.ContainsAny(others, ",-"):
		t.settings.drop("CPU affinity %s of all threads except the main one: the manager would have to share that CPU",
			others)
	default:
		t.carryOver("CPU affinity "+others, directive{"CPUAffinity", others})
		if t.systemd {
			inherited = others
		}
	}
	if old.CPUs != "" && old.CPUs != inherited {
		t.cpu = old.CPUs
		t.settings.change("CPU affinity %s of the main thread: node.cpu in config.toml", old.CPUs)
	}
}

// serviceOOMProtection is the negated OOMScoreAdjust of roundtable.service.
const serviceOOMProtection = 500

func (t *tuner) limits(old, base map[string]string) {
	for _, limit := range serviceLimits {
		value := old[limit.name]
		setting := fmt.Sprintf("resource limit on %s, %s", limit.name, value)
		switch {
		case value == "" || value == base[limit.name]:
		case limit.directive == "":
			t.settings.drop("%s", setting)
		case parseLimit(value) > parseLimit(base[limit.name]):
			t.carryOver(setting, directive{limit.directive, strings.Replace(value, unlimited, "infinity", 1)})
		}
	}
}

func parseLimit(limit string) uint64 {
	if n, err := strconv.ParseUint(limit, 10, 64); err == nil {
		return n
	}
	return ^uint64(0)
}

// Prefixes of environment variables.
var (
	// runtimeVariables configure the libraries that nodeos runs with.
	runtimeVariables = []string{
		"LD_", "GLIBC_TUNABLES=", "MALLOC_", "TCMALLOC_", "MIMALLOC_", "HUGETLB_", "OPENSSL_", "SSL_CERT_", "TZ=",
	}
	// sessionVariables are set by a login session or a service manager, and are not worth listing in the plan.
	sessionVariables = []string{
		"_=", "COLORTERM=", "DBUS_", "DISPLAY=", "EDITOR=", "HOME=", "HOSTNAME=", "INVOCATION_ID=", "JOURNAL_STREAM=", "LANG=",
		"LANGUAGE=", "LC_", "LESS", "LOGNAME=", "LS_COLORS=", "MAIL=", "MEMORY_PRESSURE_", "MOTD_SHOWN=", "NOTIFY_SOCKET=",
		"OLDPWD=", "PATH=", "PWD=", "SHELL=", "SHLVL=", "SSH_", "STY=", "SUDO_", "SYSTEMD_", "TERM", "TMUX", "USER=",
		"WINDOW=", "XDG_",
		"CACHE_DIRECTORY=", "CONFIGURATION_DIRECTORY=", "LOGS_DIRECTORY=", "RUNTIME_DIRECTORY=", "STATE_DIRECTORY=",
	}
)

// planEnvironment keeps the variables that affect nodeos and lists the others by name only. If inherits is true, the
// manager gets this process's environment. A container's variables are not kept, since they refer to libraries inside
// the container.
func (p *Plan) planEnvironment(inherits bool) {
	var inherited, lost []string
	if inherits {
		inherited = os.Environ()
	}
	for _, variable := range p.Node.Env {
		name, value, _ := strings.Cut(variable, "=")
		prefixed := func(prefix string) bool { return strings.HasPrefix(variable, prefix) }
		switch {
		case slices.ContainsFunc(runtimeVariables, prefixed) && p.Node.Container == "":
			if p.Env == nil {
				p.Env = map[string]string{}
			}
			p.Env[name] = p.absoluteLibraryPaths(name, value)
		case name != "" && !slices.ContainsFunc(sessionVariables, prefixed) && !slices.Contains(inherited, variable):
			lost = append(lost, name)
		}
	}
	if len(p.Env) > 0 {
		p.Settings.change("environment variables %s: node.env in config.toml", strings.Join(slices.Sorted(maps.Keys(p.Env)), ", "))
	}
	slices.Sort(lost)
	if len(lost) > 0 {
		p.Settings.drop("environment variables %s; add those that nodeos needs to node.env", strings.Join(lost, ", "))
	}
}

// absoluteLibraryPaths makes the paths in a dynamic linker variable absolute, and records that the service must see
// them.
func (p *Plan) absoluteLibraryPaths(name, value string) string {
	if name != "LD_LIBRARY_PATH" && name != "LD_PRELOAD" {
		return value
	}
	paths := strings.FieldsFunc(value, func(r rune) bool { return r == ':' || (r == ' ' && name == "LD_PRELOAD") })
	for i, path := range paths {
		searched := name == "LD_PRELOAD" && !strings.Contains(path, "/")
		if !searched && !strings.HasPrefix(path, "$") {
			paths[i] = nodefiles.Under(p.Node.Dir, path)
			p.Settings.reads = append(p.Settings.reads, paths[i])
		}
	}
	return strings.Join(paths, ":")
}

// environ returns the new node's environment, for a trial run.
func (p *Plan) environ() []string {
	env := os.Environ()
	for _, name := range slices.Sorted(maps.Keys(p.Env)) {
		env = append(env, name+"="+p.Env[name])
	}
	return env
}

// log reports where nodeos' output will go, and that its old log file stops growing.
func (t *tuner) log(old running.Tuning) {
	t.settings.change("nodeos' log: now part of the manager's log, with a different line prefix; " +
		"see the manual, The lines of nodeos")
	if filepath.IsAbs(old.Log) && !fsutil.InsideByName("/dev", old.Log) {
		t.settings.drop("the log file %s, which will no longer be written", old.Log)
	}
}

// listUnitCommands lists the old unit's hooks, such as a command that mounts a tmpfs.
func (p *Plan) listUnitCommands(ctx context.Context, s *System, unit string) {
	if unit == "" {
		return
	}
	out, _ := s.Run(ctx, "systemctl", "show", "--property=ExecStartPre,ExecStartPost,ExecStop,ExecStopPost,OnFailure", unit)
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if value != "" && (strings.HasPrefix(name, "Exec") || name == "OnFailure") {
			p.Settings.drop("%s= of %s; add it with: systemctl edit %s", name, unit, instance.Of(p.unit.home).Service())
		}
	}
}

// listAPIPeers lists the peers that were added through the API, and so are in no configuration file.
func (p *Plan) listAPIPeers(ctx context.Context) {
	gossips := len(p.Node.All("p2p-bp-gossip-endpoint")) > 0 // then nodeos finds peers by itself
	if gossips || !p.Node.Has("net_api_plugin") {
		return
	}
	connections, err := p.api.net.connections(ctx)
	if err != nil {
		addPlanLine(&p.trialResults, "not checked: whether peers were added through the API, because it does not tell")
		return
	}
	configured := p.Node.All("p2p-peer-address")
	for _, entry := range p.Node.All("p2p-auto-bp-peer") {
		_, address, _ := strings.Cut(entry, ",")
		configured = append(configured, address)
	}
	for _, connection := range connections {
		isIncoming := connection.Peer == ""
		if !isIncoming && !netutil.ContainsAddress(configured, connection.Peer) {
			p.Settings.drop("the peer %s, which was added through the API; add it to node.peers", connection.Peer)
		}
	}
}

func (e Endpoint) connections(ctx context.Context) ([]nodeapi.Connection, error) {
	if e.Address == "" {
		return nil, errNoAPI
	}
	c, err := e.dial()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Connections(ctx)
}
