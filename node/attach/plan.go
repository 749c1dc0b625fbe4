package attach

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodeargs"
	"roundtable/internal/durable"
	"roundtable/internal/instance"
	"roundtable/internal/textfile"
	"roundtable/node"
	"roundtable/node/attach/running"
	"roundtable/node/finalizer"
	"roundtable/node/nodeapi"
)

// Options are the operator's choices, from the command line.
type Options struct {
	Home         string
	Member       string // the member's id; empty to take it from the invite
	Cluster      string // the cluster to create; empty to join one
	NoProducer   bool   // use a cluster without a producer, even if the node has a key
	Producers    []string
	Program      string // the nodeos binary, if the old node's cannot be used
	KeyFile      string // if the old configuration has no key
	Unit         string // the old node's unit
	PID          int
	StartCommand string
	StopCommand  string
	ManagerStart string // empty if systemd runs the manager
	ManagerStop  string
	Role         string // "producer" or "standby" if the role cannot be observed; otherwise empty
}

// Plan describes what attach will do.
type Plan struct {
	Node       running.Node
	Settings   *Settings
	NoProducer bool // the node becomes a relay
	Producers  []string
	Program    string
	HTTP       string // node.http
	P2P        string // node.p2p
	Public     string // public_api.listen; empty if the old node's API was not public
	Schedule   []string
	Logging    []byte

	PublicSettings PublicSettings    // for Public
	Env            map[string]string // node.env; the values may be secret
	CPU            string            // node.cpu

	keptAPIAddress string // the old API address, if nodeos keeps serving only its original APIs there
	record         *Record
	service        map[string]string // unit files by path relative to /etc; nil unless systemd runs the manager
	unit           service           // the service that those files define

	container    *container // nil if the old node has none
	p2pPublished bool       // that container publishes a p2p port

	groups     []int // the old node's supplementary groups
	api        apiEndpoints
	info       nodeapi.Info
	evidence   evidence
	verdict    verdict
	role       string             // Options.Role
	registered []nodeapi.Producer // the system contract's entries for Producers
	cachedLog  []byte             // the tail of the old node's log, cached during observe

	config       []byte            // the old config.ini
	features     map[string][]byte // the files in its protocol-features-dir
	keys         []string          // the public keys of the manager's signer
	finalizers   []string          // the node's public BLS keys
	trialResults []string          // findings of the trial runs, shown in the plan
	alsoStopped  []string          // the other processes that end with the old node
	blockedUnits []string          // inactive units that cannot start without the old node's
}

// Find returns the running node that the options select.
func (o Options) Find(s *System) (*running.Node, error) {
	if o.PID != 0 {
		n, err := s.Proc.At(o.PID)
		return &n, err
	}
	all, hidden, err := s.Proc.Find()
	if err != nil {
		return nil, err
	}
	unit := o.Unit
	if unit != "" && !strings.HasSuffix(unit, ".service") {
		unit += ".service"
	}
	all = slices.DeleteFunc(all, func(n running.Node) bool { return n.Managed || (unit != "" && n.Unit != unit) })
	switch {
	case len(all) == 1:
		return &all[0], nil
	case hidden > 0:
		return nil, &Problem{
			"another user's nodeos is running here, and this user may not inspect it",
			"run this as root",
		}
	case len(all) > 1:
		var list []string
		for _, n := range all {
			list = append(list, fmt.Sprintf("%d (%s)", n.PID, n.DataDir))
		}
		return nil, &Problem{
			"several nodeos processes are running: " + strings.Join(list, ", "), "select one: --unit NAME, or --pid PID",
		}
	case unit != "":
		return nil, &Problem{
			"no nodeos is running under " + unit,
			"start it first; or select another process: --pid PID",
		}
	}
	return nil, &Problem{
		"no unmanaged nodeos is running here",
		"start it first, or specify its process: --pid PID. For a new node, use: roundtable init",
	}
}

// Look builds the plan and runs every check that is possible while the old node is running. It changes nothing: nodeos'
// trial runs use a temporary folder.
func Look(ctx context.Context, s *System, o Options) (*Plan, error) {
	p, err := draftPlan(ctx, s, o)
	if err != nil {
		return nil, err
	}
	if !p.NoProducer {
		if err := p.checkGate(ctx); err != nil {
			return nil, &Problem{Text: err.Error()}
		}
	}
	if err := p.trialRun(ctx, s); err != nil {
		return nil, err
	}
	steps := &Steps{System: s, Say: func(string, ...any) {}, Now: time.Now}
	if _, err := steps.newAttach(p).check(ctx); err != nil {
		return nil, err
	}
	return p, nil
}

// draftPlan builds the plan without the trial runs.
func draftPlan(ctx context.Context, s *System, o Options) (*Plan, error) {
	n, err := o.Find(s)
	switch {
	case err != nil:
		return nil, err
	case n.Managed:
		return nil, &Problem{Text: fmt.Sprintf("nodeos, pid %d, already belongs to a roundtable manager", n.PID)}
	case n.Engine == "kubernetes":
		return nil, &Problem{"nodeos runs in a pod", "run the manager in the same pod: see deploy/kubernetes"}
	}
	ctr, err := s.containerOf(ctx, n)
	if err != nil {
		return nil, err
	}
	nodeOwner, err := s.owner(ctx, n, ctr, o)
	if err != nil {
		return nil, err
	}
	p := &Plan{Node: *n, Program: cmp.Or(o.Program, n.Program), Settings: &Settings{}, api: endpoints(n, ctr), role: o.Role}
	p.container = ctr
	p.groups = s.Proc.Tuning(n.PID).Groups
	layout, err := p.readFiles()
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Concat(n.All("producer-name"), o.Producers) {
		if !slices.Contains(p.Producers, name) {
			p.Producers = append(p.Producers, name)
		}
	}
	p.observe(ctx, s)
	p.planEnvironment(o.ManagerStart != "")
	for _, step := range []func() error{
		func() error { return p.checkProgram(ctx) },
		func() error { return p.convert(ctx, layout) },
		func() error { return p.chooseKind(o) },
		func() error { return p.chooseAddresses(ctx, ctr) },
		func() error { return p.checkTemplate(o.Home) },
		func() error { return p.decide(o) },
		func() error { return p.chooseSigner(ctx, o.KeyFile) },
		func() error { return p.planService(ctx, s, o, layout) },
		func() error { return s.checkPersistent(ctx, nodeOwner.Unit, p.unit.writes) },
	} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	p.publicAPI()
	p.listAPIPeers(ctx)
	p.listUnitCommands(ctx, s, nodeOwner.Unit)
	p.fillRecord(s, o, nodeOwner)
	if err := p.record.checkCommands(); err != nil {
		return nil, err
	}
	return p, p.record.checkConfigReplaceable()
}

func (s *System) containerOf(ctx context.Context, n *running.Node) (ctr *container, err error) {
	if n.Container != "" {
		ctr, err = s.inspect(ctx, n)
	}
	return ctr, err
}

// readFiles reads config.ini and finds the node's folders on this host.
func (p *Plan) readFiles() (layout dataLayout, err error) {
	n := &p.Node
	config, data := n.Dirs()
	switch _, statErr := os.Stat(savedConfigPath(n.ConfigFile)); {
	case n.DataDir == "":
		return layout, notOnHost("the data directory", data)
	case n.ConfigFile == "":
		return layout, notOnHost("config.ini", config)
	case statErr == nil:
		return layout, &Problem{
			n.ConfigFile + " was set aside by an interrupted attach, or this node is attached to another home",
			"undo that first: roundtable detach --home DIR",
		}
	}
	if p.config, err = textfile.Read(n.ConfigFile); err != nil {
		return layout, err
	}
	return locateData(n)
}

func (p *Plan) convert(ctx context.Context, layout dataLayout) error {
	help, _ := p.runNodeos(ctx, "--help") // if this fails, the trial run catches misread options
	c := converter{node: &p.Node, chainKeys: p.onChainKeys(), moved: layout.moved, usage: parseUsage(help), s: p.Settings}
	if err := c.convert(string(p.config)); err != nil {
		return err
	}
	p.readLogging()
	return p.readFeatures()
}

// checkTemplate rejects a configuration that the manager would reject later, after the old node has stopped.
func (p *Plan) checkTemplate(home string) error {
	settings := node.Settings{Template: p.Settings.Template, Args: p.Settings.Args, HTTP: p.HTTP, P2P: p.P2P}
	if !p.NoProducer {
		settings.Producers = []string{"any"}
		settings.Keys = []string{"any"}
		settings.Socket = filepath.Join(home, "gate.sock")
	}
	built, err := node.Build(settings)
	if c, ok := errors.AsType[*node.ConfigError](err); ok {
		return &Problem{"nodeos' configuration must be changed: " + c.Key + ": " + c.Text, c.Hint}
	}
	p.finalizers = built.BLSKeys
	return err
}

// decide determines whether the old node is the active producer.
func (p *Plan) decide(o Options) (err error) {
	if o.Cluster != "" && len(p.Producers) == 0 && !p.NoProducer {
		return &Problem{
			"nodeos' configuration names no producer",
			"specify the account that the cluster should sign for: --producers ACCOUNT",
		}
	}
	p.evidence.keys = p.ownKeys()
	p.evidence.matchRegistrations(p.registered)
	if p.verdict, err = p.evidence.evaluate().applyRole(o.Role); err != nil {
		return err
	}
	return p.checkAccounts(p.Producers)
}

// planService plans the manager's unit, or lists the settings that --manager-start must apply.
func (p *Plan) planService(ctx context.Context, s *System, o Options, layout dataLayout) error {
	n, old := &p.Node, s.Proc.Tuning(p.Node.PID)
	t := tuner{settings: p.Settings, systemd: o.ManagerStart == "", instance: instance.Of(o.Home)}
	if t.systemd {
		t.tune(old, serviceTuning(s.Proc.Tuning(1)))
	} else {
		t.tune(old, s.Proc.Tuning(os.Getpid()))
	}
	t.log(old)
	p.CPU = t.cpu
	p.unit = service{
		home: o.Home, uid: n.UID, gid: n.GID, proc: s.Proc, privileged: p.privileged(), tuning: t.directives,
		writes: layout.writes, renames: layout.renames, reads: append([]string{p.Program}, p.Settings.reads...),
	}
	for _, socket := range p.Settings.sockets {
		p.unit.writes = append(p.unit.writes, filepath.Dir(socket))
	}
	for _, group := range old.Groups {
		if group != n.GID && (!t.systemd || s.idExists(ctx, "group", group)) {
			p.unit.groups = append(p.unit.groups, group)
		} else if group != n.GID {
			p.Settings.drop("the supplementary group %d, which this host does not have", group)
		}
	}
	if !t.systemd {
		return nil
	}
	if old.Capabilities&^(1<<unix.CAP_NET_BIND_SERVICE) != 0 {
		p.Settings.drop("capabilities (mask %#x), except those that its files and ports need", old.Capabilities)
	}
	if slices.Contains(p.unit.writableDirs(), "/") {
		p.Settings.change("the service's file system is not read-only: nodeos moves files between folders that share only /")
	}
	if err := s.checkUnitIsFree(o.Home); err != nil {
		return err
	}
	p.service = p.unit.files()
	return s.checkUser(ctx, n.UID, n.GID)
}

// fillRecord builds the Record that Attach and Detach need.
func (p *Plan) fillRecord(s *System, o Options, nodeOwner Owner) {
	n := &p.Node
	e := &p.evidence
	produced := p.verdict.produces == yes
	// A standby must not start unpaused after a detach, unless it is known to have run unpaused before.
	paused := !produced && len(e.accounts) > 0 && (e.paused == yes || e.paused == unknown)
	p.record = &Record{
		Version: 1, Began: time.Now().UTC().Format(time.RFC3339), Member: o.Member, Home: o.Home, Founded: o.Cluster != "",
		Relay: p.NoProducer, Produced: produced, Paused: paused && !e.startsPaused, Resumed: produced && e.startsPaused,
		PID: n.PID, Process: n.Process(), Dir: n.OnHost(n.Dir), Config: n.ConfigFile, Data: n.DataDir, Owner: nodeOwner,
		Accounts: e.accounts, Keys: e.keys, ChainID: p.info.ChainID, OneStart: oneTimeOptionNames(n),
		ChainAPI: p.api.chain, ProducerAPI: p.api.producer, ResumeAPI: p.api.resume,
		Manager: Manager{Start: o.ManagerStart, Stop: o.ManagerStop, UID: n.UID, GID: n.GID},
	}
	p.recordProgram()
	if o.ManagerStart != "" {
		p.record.Manager.Dir, _ = os.Getwd() // if unknown, later runs use their working directory
	}
	if !n.Has("producer_api_plugin") {
		p.record.ProducerAPI = Endpoint{}
		p.record.ResumeAPI = Endpoint{}
	}
	if e.schedules == nil {
		p.record.ChainAPI = Endpoint{}
	}
	for _, name := range slices.Sorted(maps.Keys(p.service)) {
		p.record.Files = append(p.record.Files, filepath.Join(s.Etc, name))
	}
}

// parseSwitch reads a boolean option. It returns fallback if the value is empty.
func parseSwitch(value string, fallback bool) bool {
	if value == "" {
		return fallback
	}
	enabled, _ := nodeargs.Bool(value)
	return enabled
}

func (p *Plan) round() Round { return Round{Schedule: p.Schedule, Ours: p.Node.All("producer-name")} }

// recheck rejects a plan if the old node or its schedule entries have changed. The prompt and the wait for a gap
// between our windows can take arbitrarily long, and a manual failover may happen in the meantime.
func (p *Plan) recheck(ctx context.Context) error {
	if text, err := textfile.Read(p.Node.ConfigFile); err != nil || !bytes.Equal(text, p.config) {
		return stalePlan(p.Node.ConfigFile + " has changed")
	}
	if paused, _ := p.queryPaused(ctx); p.evidence.paused != unknown && paused != p.evidence.paused {
		return stalePlan("nodeos was paused, resumed or stopped")
	}
	if p.evidence.schedules == nil {
		return nil
	}
	c, err := p.api.chain.dial()
	if err != nil {
		return err
	}
	defer c.Close()
	schedules, err := c.Schedule(ctx)
	if err != nil {
		return stalePlan("nodeos' chain API has stopped answering")
	}
	current := p.evidence
	current.schedules = &schedules
	with, without := p.evidence.countEntries()
	if nowWith, nowWithout := current.countEntries(); (nowWith > 0) != (with > 0) || (nowWithout > 0) != (without > 0) {
		return stalePlan("the schedule's entry for " + strings.Join(current.accounts, ", ") + " has changed")
	}
	return nil
}

// writeFiles copies the old node's configuration and keys into the home.
func (p *Plan) writeFiles() error {
	home := p.record.Home
	template, finalizerKeys := finalizer.Split(p.Settings.Template) // the template is copied to other hosts
	files := map[string][]byte{
		Template: []byte(template), finalizer.File: []byte(finalizerKeys),
		"keys": []byte(p.Settings.Keys), "logging.json": p.Logging,
	}
	for name, text := range p.features {
		files[filepath.Join("node", "config", featuresDir, name)] = text
	}
	for name, text := range files {
		current, err := textfile.ReadBytes(filepath.Join(home, name))
		isUnchanged := err == nil && len(text) > 0 && bytes.Equal(current, text)
		isUnrelated := len(text) == 0 && slices.Contains(p.record.Found, name)
		if isUnchanged || isUnrelated {
			continue
		}
		if err := retireFile(home, name); err != nil {
			return err
		}
	}
	return writeAll(home, files)
}

// retireFile moves a file of an earlier attach, if there is one, to the home's "replaced" folder. It may hold the only
// copy of a key by now.
func retireFile(home, name string) error {
	file := filepath.Join(home, name)
	if _, err := os.Lstat(file); isMissing(err) {
		return nil
	}
	dir := filepath.Join(home, "replaced")
	if err := durable.MkdirAll(dir); err != nil {
		return err
	}
	kept := filepath.Join(dir, filepath.Base(name)+time.Now().UTC().Format(".20060102-150405.000"))
	if err := os.Rename(file, kept); err != nil {
		return err
	}
	return errors.Join(durable.Sync(dir), durable.Sync(filepath.Dir(file)))
}

func writeAll(dir string, files map[string][]byte) error {
	for name, text := range files {
		if len(text) == 0 {
			continue
		}
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			return err
		}
		if err := durable.Write(file, text); err != nil {
			return err
		}
	}
	return nil
}
