package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/chain/authority"
	"roundtable/cluster/sharedconf"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/netutil"
	"roundtable/internal/redact"
	"roundtable/internal/security"
	"roundtable/node"
	"roundtable/node/versions"
)

// Limits imposed by the lease or the machine.
const (
	maxSocketPath = 107 // bytes in sockaddr_un, minus the trailing NUL
	slot          = 500 * time.Millisecond
	minHeartbeat  = 100 * time.Millisecond // below this, leadership flaps under load
	maxLeaseSlots = 14                     // fsm.MaxSlots
	// With 300 ms timeouts, the slowest measured election took 820 ms. It scales with the timeouts.
	measuredElection = 820 * time.Millisecond
	measuredTimeout  = 300 * time.Millisecond
	// The manager sets keosd-provider-timeout to the lease wait plus 400 ms for the signer; the gate must answer sooner.
	maxSignerTimeout = 350 * time.Millisecond
	maxStepTimeout   = time.Hour       // fsm.MaxStep
	restartAllowance = 5 * time.Minute // time allowed for a stopped node to come back
)

var idPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// WorstElection returns how long a cluster with these timeouts may be without a leader.
func (r Raft) WorstElection() time.Duration {
	return time.Duration(float64(measuredElection) * float64(max(r.Election, r.Heartbeat)) / float64(measuredTimeout))
}

// MinSlots returns the lowest lease.slots for which a lease outlasts WorstElection plus two slots, so that an election
// cannot trigger a failover. The result may exceed maxLeaseSlots.
func (r Raft) MinSlots() int { return int((r.WorstElection()+2*slot)/slot) + 1 }

func (c *Config) validate() error {
	var found problems
	c.checkManager(&found)
	c.checkAddresses(&found)
	c.checkTiming(&found)
	c.checkTLS(&found)
	c.checkAccess(&found)
	c.checkNotify(&found)
	c.checkJobs(&found)
	c.checkLastResort(&found)
	if apis := c.Cluster.OutsideAPIs; len(apis) > 0 {
		c.checkAPIs(&found, "cluster.outside_apis", apis)
	}
	c.checkPublicAPI(&found)
	c.checkReader(&found)
	c.checkPage(&found)
	if !c.HasNode() {
		for _, section := range []string{"node", "signer", "finalizer", "upgrade", "backup", "bootstrap", "public_api"} {
			if c.set[section] {
				found.add(c, section, "remove the ["+section+"] section, or set manager.witness = false",
					"a witness votes and has no node")
			}
		}
	} else {
		c.checkNode(&found)
		if c.MaySign() {
			c.checkSigner(&found)
			c.checkFinalizer(&found)
		}
		c.checkUpgrade(&found)
		c.checkBackup(&found)
		c.checkBootstrap(&found)
	}
	return found.join()
}

func keyOf(err error) string {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Key
	}
	return ""
}

// maxStopDelay limits manager.stop_delay, so that an operation's step still has time to finish.
const maxStopDelay = 2 * time.Minute

func (c *Config) checkManager(found *problems) {
	m := c.Manager
	if !idPattern.MatchString(m.ID) {
		found.add(c, "manager.id", "give each manager its own id: 1 to 63 letters, digits, dots, dashes", "is not a valid id")
	}
	for _, group := range m.OwnSettings {
		c.checkOneOf(found, "manager.own_settings", group, sharedconf.Groups()...)
	}
	if m.Home == "" {
		found.add(c, "manager.home", "set it to the folder for this manager's files", "is missing")
	}
	if s := c.APISocket(); !c.MaySign() && len(s) > maxSocketPath { // the gate's socket is longer
		found.add(c, "manager.home", "choose a shorter home", "the API's socket %s has %d characters, the system's limit is %d", s, len(s), maxSocketPath)
	}
	c.checkOneOf(found, "manager.log_level", m.LogLevel, "debug", "info", "warn", "error")
	if m.StopDelay < 0 || m.StopDelay.D() > maxStopDelay {
		found.add(c, "manager.stop_delay", "allow two or three load balancer check intervals, such as 10s", "must be 0s to %s", maxStopDelay)
	}
	c.checkOneOf(found, "manager.log_format", m.LogFormat, "text", "json")
	c.checkOneOf(found, "manager.agent_check_role", m.AgentCheckRole,
		"holder", "standby", "ready", "synced", "leader", "live", "public")
	if !idPattern.MatchString(c.Cluster.Name) {
		found.add(c, "cluster.name", "use the same name on all members: 1 to 63 letters, digits, dots, dashes", "is not a valid name")
	}
	if c.Cluster.NoProducer {
		c.checkNoProducer(found)
	} else if len(c.Cluster.Producers) == 0 {
		found.add(c, "cluster.producers", "list the producer accounts that this cluster signs for", "is empty")
	}
	for _, key := range []string{"cluster.producers", "node.producers"} {
		f, _ := c.field(key)
		list, _ := f.value.Interface().([]string)
		for i, p := range list {
			if !chain.IsValidName(p) {
				found.add(c, key, "an account is 1 to 12 of the characters a-z, 1-5 and dot", "%q is not a valid account name", p)
			} else if slices.Contains(list[:i], p) {
				found.add(c, key, "list each producer once", "%q is listed twice", p)
			}
		}
	}
	for _, p := range c.Node.Producers {
		if len(c.Cluster.Producers) > 0 && !slices.Contains(c.Cluster.Producers, p) {
			found.add(c, "node.producers", "leave node.producers out: it defaults to cluster.producers", "%q is not in cluster.producers %q", p, c.Cluster.Producers)
		}
	}
}

func (c *Config) checkAddresses(found *problems) {
	listen := map[string]string{"manager.api": c.Manager.API, "manager.raft": c.Manager.Raft, "manager.gossip": c.Manager.Gossip}
	if c.HasNode() {
		listen["node.http"], listen["node.p2p"] = c.Node.HTTP, netutil.HostPort(c.Node.P2P)
		c.checkP2P(found)
	}
	if c.Manager.AgentCheck != "" {
		listen["manager.agent_check"] = c.Manager.AgentCheck
	}
	if c.PublicAPI.Listen != "" {
		listen["public_api.listen"] = c.PublicAPI.Listen
	}
	if c.Page.Listen != "" {
		listen["page.listen"] = c.Page.Listen
	}
	if c.Manager.Reader {
		listen["reader.listen"] = c.Reader.Listen
	}
	ports := map[string]string{}
	for _, key := range []string{
		"manager.api", "manager.raft", "manager.gossip", "manager.agent_check", "public_api.listen", "node.http",
		"node.p2p", "reader.listen", "page.listen",
	} {
		addr, ok := listen[key]
		if !ok {
			continue
		}
		host, port, err := splitAddr(addr, c.Sandbox)
		if err != nil {
			found.add(c, key, "write only host:port, such as 127.0.0.1:9080, without http://", "%v", err)
			continue
		}
		if other, taken := ports[port]; taken && port != "0" {
			found.add(c, key, "use a different port for each", "uses the same port as %s", other)
		}
		ports[port] = key
		switch {
		case netutil.IsLoopback(host):
		case c.Sandbox:
			found.add(c, key, "listen on 127.0.0.1, or remove sandbox = true and set up TLS",
				"a sandbox has no TLS and stays on loopback")
		case key == "node.http":
			found.add(c, key, "listen on 127.0.0.1: this API can pause production and asks for no password", "nodeos' API must not be reachable from other machines")
		case key != "node.p2p" && c.TLS.Off:
			found.add(c, key, "listen on 127.0.0.1, or remove tls.off = true and set up [tls]",
				"without TLS, only loopback addresses are allowed")
		case isUnspecified(host) && c.Manager.Advertise == "" &&
			key != "manager.agent_check" && key != "public_api.listen" && key != "page.listen":
			found.add(c, key, "set manager.advertise to the name or address at which the other members reach this one",
				"listens on all addresses, so it is unknown which one the other members should use")
		}
	}
	if a := c.Manager.Advertise; a != "" && security.CheckHost(a) != nil {
		found.add(c, "manager.advertise", "write a host name or an address, without a port or http://",
			"is not a host that others could reach")
	}
	for _, a := range c.Manager.Join {
		if host, _, err := splitAddr(a, false); err != nil || isUnspecified(host) {
			found.add(c, "manager.join", `write each as host:port, such as ["10.0.0.2:9060"]`,
				"%q is not a host:port that can be reached", a)
		}
	}
}

func (c *Config) checkTiming(found *problems) {
	r := c.Raft
	if r.Heartbeat.D() < minHeartbeat || r.Heartbeat.D() > time.Minute {
		found.add(c, "raft.heartbeat", "the default is 300ms",
			"must be 100ms to 1m: a shorter timeout causes needless elections on a busy machine")
	}
	if r.Election < r.Heartbeat || r.Election.D() > time.Minute {
		found.add(c, "raft.election", "set it to the value of raft.heartbeat", "must be between raft.heartbeat (%s) and 1m",
			r.Heartbeat)
	}
	if r.SnapshotThreshold < 16 || r.TrailingLogs < 16 || r.TrailingLogs > 1<<20 || r.SnapshotThreshold > 1<<20 {
		found.add(c, "raft.snapshot_threshold", "omit both keys to use the defaults", "this and raft.trailing_logs must both be between 16 and 1048576")
	}
	if n := c.Lease.Slots; n < 1 || n > maxLeaseSlots {
		found.add(c, "lease.slots", "the default is 4, for raft timeouts of 300ms", "must be 1 to %d", maxLeaseSlots)
	} else if least := r.MinSlots(); n < least {
		const shorten = "shorten raft.heartbeat and raft.election"
		hint := fmt.Sprintf("set lease.slots = %d", least)
		if least > maxLeaseSlots {
			hint = shorten
		} else if fastest := (Raft{Heartbeat: Duration(minHeartbeat)}); n >= fastest.MinSlots() {
			hint += ", or " + shorten
		}
		found.add(c, "lease.slots", hint, "%d slots limit the lease to %s; an election (up to %s with raft.election = %s) and 2 slots take %s, so elections could cause a failover",
			n, time.Duration(n)*slot, r.WorstElection().Round(time.Millisecond), r.Election, (r.WorstElection() + 2*slot).Round(time.Millisecond))
	}
}

func (c *Config) checkTLS(found *problems) {
	if c.Plain() {
		return
	}
	for key, file := range map[string]string{"tls.ca": c.TLS.CA, "tls.cert": c.TLS.Cert, "tls.key": c.TLS.Key, "tls.gossip_key": c.TLS.GossipKey} {
		c.checkReadable(found, key, file, key == "tls.key" || key == "tls.gossip_key")
	}
	if _, err := os.Stat(c.TLS.CAKey); err == nil || c.set["tls.ca_key"] {
		c.checkReadable(found, "tls.ca_key", c.TLS.CAKey, true)
	}
	for _, h := range c.TLS.Hosts {
		if err := security.CheckHost(h); err != nil {
			found.add(c, "tls.hosts", "write host names or addresses, without ports and without wildcards", "%q is not a host", h)
		}
	}
}

// programAdvice returns the remedy for an error of exec.LookPath.
func programAdvice(path string, err error) string {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return "chmod +x " + hint.Quote(path) + ", and check that this user may enter its folder, and that it is not mounted noexec"
	case filepath.IsAbs(path):
		return "install nodeos there, or correct the path"
	}
	return "use the full path of the nodeos binary"
}

func (c *Config) checkNode(found *problems) {
	n := c.Node
	if _, err := exec.LookPath(n.Path); err != nil {
		found.add(c, "node.path", programAdvice(n.Path, err), "cannot be started: %v", err)
	}
	if c.MaySign() && n.Fence != "gate" { // on other members, Ineffective reports it
		found.add(c, "node.fence", "remove it: the only value is gate", "is not a recognized value")
	}
	if n.ConfigTemplate != "" {
		c.checkReadable(found, "node.config_template", n.ConfigTemplate, false)
		c.checkTemplate(found)
	}
	c.checkConfigMap(found)
	if n.StopTimeout.D() < time.Second {
		found.add(c, "node.stop_timeout", "2m lets nodeos write its state to disk; killing it leaves the database dirty", "must be 1s or more")
	}
	if n.StartTimeout.D() < time.Second {
		found.add(c, "node.start_timeout", "the default is 1m", "must be 1s or more")
	}
	if n.StartLimit < n.StartTimeout {
		found.add(c, "node.start_limit",
			"the default is 6h: nodeos can take hours to load a large state without logging a line",
			"must be node.start_timeout (%s) or more", n.StartTimeout)
	}
	if n.StopLimit < n.StopTimeout {
		found.add(c, "node.stop_limit", "the default is 1h, or node.stop_timeout if that is longer",
			"must be node.stop_timeout (%s) or more", n.StopTimeout)
	}
	if (n.SnapshotEvery != 0 && n.SnapshotEvery.D() < time.Minute && !c.Sandbox) || n.SnapshotEvery < 0 {
		found.add(c, "node.snapshot_every", "by default it depends on how long a snapshot takes; 0s turns snapshots off",
			"must be 1m or more")
	}
	c.checkRange(found, "node.snapshot_keep", n.SnapshotKeep, 1, 1000,
		"the default is 3: if one is damaged, the one before it is used")
	if n.CrashBudget < 1 {
		found.add(c, "node.crash_budget", "the default is 5", "must be 1 or more")
	}
	if n.CrashWindow.D() < time.Second {
		found.add(c, "node.crash_window", "the default is 10m", "must be 1s or more")
	}
	if err := node.CheckArgs(n.Args); err != nil && !slices.ContainsFunc(n.Args, setsBlockSigner) {
		found.add(c, "node.args", "roundtable sets this option: use the matching key in config.toml, or node.config_template",
			"%v", err)
	}
	if !c.MaySign() {
		return // this member has no gate
	}
	if slices.ContainsFunc(n.Args, setsBlockSigner) {
		found.add(c, "node.args", "put the key into signer.key_file", "names a signature-provider: nodeos may sign only through the gate")
	}
	if s := c.Socket(); len(s) > maxSocketPath {
		found.add(c, "manager.home", "choose a shorter home", "the gate's socket %s has %d characters, the system's limit is %d", s, len(s), maxSocketPath)
	}
}

// setsBlockSigner reports whether arg sets a block-signing provider. Finalizer (BLS) keys are allowed, since only
// nodeos can hold them.
func setsBlockSigner(arg string) bool {
	return (strings.Contains(arg, "signature-provider") && !strings.Contains(arg, "PUB_BLS_")) || (strings.Contains(arg, "=KEY:") && !strings.Contains(arg, "PUB_BLS_"))
}

func (c *Config) checkSigner(found *problems) {
	s := c.Signer
	c.checkOneOf(found, "signer.kind", s.Kind, "file", "keosd")
	if s.Timeout.D() < 10*time.Millisecond || s.Timeout.D() > maxSignerTimeout {
		found.add(c, "signer.timeout",
			"the default is 300ms: a signer that takes over 400 ms makes the holder give up the lease",
			"must be 10ms to %s", maxSignerTimeout)
	}
	switch s.Kind {
	case "file":
		c.checkReadable(found, "signer.key_file", s.KeyFile, true)
	case "keosd":
		u, err := url.Parse(s.URL)
		switch {
		case err != nil || s.URL == "":
			found.add(c, "signer.url", "write http://host:port, or unix:///path/to/keosd.sock", "is not a URL")
		case u.Scheme == "unix" && len(u.Path) > maxSocketPath:
			found.add(c, "signer.url", "move the socket to a shorter path", "the socket's path has %d characters, the system's limit is %d", len(u.Path), maxSocketPath)
		case u.Scheme == "unix" && strings.HasPrefix(u.Path, "/") && u.Host == "":
		case (u.Scheme == "http" || u.Scheme == "https") && u.Host != "":
			if u.Scheme == "http" && !netutil.IsLoopback(u.Hostname()) {
				found.add(c, "signer.url", "use https, or a keosd on this machine", "plain HTTP to another machine lets anybody on the network path ask for signatures")
			}
		default:
			found.add(c, "signer.url", "write http://host:port, or unix:///path/to/keosd.sock", "is not a keosd URL")
		}
	}
}

func (c *Config) checkFinalizer(found *problems) {
	f := c.Finalizer
	if f.KeyFile == "" {
		for _, key := range []string{"finalizer.account", "finalizer.permission"} {
			if c.set[key] {
				found.add(c, "finalizer.key_file",
					"set it to the file with that permission's private key, or remove the [finalizer] section",
					"is missing")
				return
			}
		}
		return
	}
	c.checkReadable(found, "finalizer.key_file", f.KeyFile, true)
	switch {
	case f.Account == "":
		found.add(c, "finalizer.account", "set it to the producer that owns the finalizer keys", "is missing: there are several producers")
	case !slices.Contains(c.Cluster.Producers, f.Account):
		found.add(c, "finalizer.account", "set it to the producer that owns the finalizer keys", "%q is not in cluster.producers %q", f.Account, c.Cluster.Producers)
	}
	switch {
	case authority.ControlsAccount(f.Permission): // such a key on every host would invite theft
		found.add(c, "finalizer.permission", "create a permission limited to actfinkey: see the manual, Finalizer keys", "%q has full control of the account", f.Permission)
	case len(f.Permission) > 12 || !chain.IsValidName(f.Permission):
		found.add(c, "finalizer.permission",
			"write only the permission, without the account: 1 to 12 of the characters a-z, 1-5 and dot",
			"%q is not a valid permission name", f.Permission)
	}
}

func (c *Config) checkUpgrade(found *problems) {
	u := c.Upgrade
	report := func(key string, err error) {
		if err != nil {
			found.add(c, key, versions.Hint(err), "%v", err)
		}
	}
	if u.Source != "" {
		report("upgrade.source", versions.CheckSource(u.Source))
	} else if u.AutoInstall {
		found.add(c, "upgrade.source",
			"set the download source, such as github.com/OWNER/REPO, or remove upgrade.auto_install",
			"is missing: upgrade.auto_install needs a source to download from")
	}
	report("upgrade.asset", versions.CheckAsset(u.Asset))
	if u.Binary == "" {
		found.add(c, "upgrade.binary", "the default is nodeos", "is missing")
	}
	if u.TokenFile != "" {
		c.checkReadable(found, "upgrade.token_file", u.TokenFile, true)
	}
	for _, tag := range slices.Sorted(maps.Keys(u.Folders)) { // a folder need not exist until it is used
		report("upgrade.folders", versions.CheckTag(tag))
		switch {
		case tag == versions.Genesis:
			found.add(c, "upgrade.folders", "the initial version uses node.path; set node.path instead",
				"%s is the name of the initial version", tag)
		case u.Folders[tag] == "":
			found.add(c, "upgrade.folders", "specify the folder that contains that version", "%q has no folder", tag)
		}
	}
	c.checkRange(found, "upgrade.connection_retries", u.ConnectionRetries, 0, 1000, "the default is 5")
	c.checkRange(found, "upgrade.keep", u.Keep, 0, 1000, "the default is 3")
	if u.Hook != "" {
		c.checkExecutable(found, "upgrade.hook", u.Hook)
	}
	if u.HookTimeout.D() < time.Second || u.HookTimeout.D() > maxStepTimeout {
		found.add(c, "upgrade.hook_timeout", "the default is 5m", "must be 1s to %s", maxStepTimeout)
	}
	if d := u.StepTimeout; d.D() > maxStepTimeout || d <= c.Node.StopTimeout {
		found.add(c, "upgrade.step_timeout", "the default is 10m, or node.stop_timeout plus 5m if that is longer",
			"must be more than node.stop_timeout (%s), and at most %s", c.Node.StopTimeout, maxStepTimeout)
	}
	if d := u.MinReady.D(); d < 0 || d > maxMinReady {
		found.add(c, "upgrade.min_ready", "the default is 5m on mainnet; 0s turns the wait off",
			"must be 0s to %s", maxMinReady)
	}
	c.checkOneOf(found, "upgrade.rollout", u.Rollout, RolloutAuto, RolloutManual)
}

func (c *Config) checkRange(found *problems, key string, n, least, most int, hint string) {
	if n < least || n > most {
		found.add(c, key, hint, "must be %d to %d", least, most)
	}
}

func (c *Config) checkExecutable(found *problems, key, file string) {
	if err := redact.CheckPath(file); err != nil {
		found.add(c, key, missingProgramHint, "cannot be run: %v", err)
	} else if _, err := exec.LookPath(file); err != nil {
		found.add(c, key, "it must be a program, or a script with a #! line, that the user who runs roundtable may run: chmod +x", "cannot be run: %v", err)
	}
}

// checkReadable checks that a file is readable and, if private is set, that only its owner can read it.
func (c *Config) checkReadable(found *problems, key, file string, private bool) {
	info, err := os.Stat(file) // stat first: opening a pipe would wait for a writer
	if err == nil && info.Mode().IsRegular() {
		var f *os.File
		if f, err = os.Open(file); err == nil {
			f.Close()
		}
	}
	note := ""
	if err != nil && private && !c.isKnownPath(key, file) {
		err = errors.Unwrap(err)
		note = "; this key takes a path, absolute or relative to the home, not the secret itself"
	}
	switch {
	case errors.Is(err, fs.ErrNotExist) && strings.HasPrefix(key, "tls."):
		found.add(c, key, "roundtable init creates it; or put the file there, or change the path"+note, "%v", err)
	case errors.Is(err, fs.ErrNotExist):
		found.add(c, key, "put the file there, or change the path"+note, "%v", err)
	case err != nil:
		found.add(c, key, "it must be readable by the user that runs roundtable"+note, "%v", err)
	case !info.Mode().IsRegular():
		found.add(c, key, "specify a regular file", "%s is not a file", file)
	case private:
		if err := fsutil.CheckPrivate(file, info); err != nil {
			message, fix := hint.Split(err)
			found.add(c, key, fix, "%s", message)
		}
	}
}

func (c *Config) checkOneOf(found *problems, key, value string, known ...string) {
	if !slices.Contains(known, value) {
		found.add(c, key, "write one of "+strings.Join(known, ", "), "is not a recognized value")
	}
}

// splitAddr parses a host:port. allowZero permits port 0 (any free port).
func splitAddr(addr string, allowZero bool) (host, port string, err error) {
	host, port, err = net.SplitHostPort(addr)
	if err != nil {
		return "", "", errors.New("is not a host:port")
	}
	n, err := strconv.Atoi(port)
	inRange := n >= 0 && n <= 65535
	if err != nil || !inRange || (n == 0 && !allowZero) {
		return "", "", fmt.Errorf("port %q is not a number from 1 to 65535", port)
	}
	return host, port, nil
}

func isUnspecified(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "" || (err == nil && ip.IsUnspecified())
}
