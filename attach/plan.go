package attach

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/node"
	"roundtable/node/k1"
	"roundtable/node/options"
	"roundtable/node/running"
	"roundtable/textfile"
)

// Options are what the operator says.
type Options struct {
	Home         string
	Member       string // its id; "": the invitation names it
	Cluster      string // to found; "": it joins one
	Producers    []string
	Program      string // nodeos, where the old node's cannot be used
	KeyFile      string // where the old configuration has no key
	Unit         string // the old node's
	PID          int
	StartCommand string
	StopCommand  string
	ManagerStart string // "": systemd has the manager
	ManagerStop  string
	Role         string // "producer" or "standby", for a node whose role cannot be observed; "": observe it
}

// Plan is what attach will do.
type Plan struct {
	Node      running.Node
	Settings  *Settings
	Producers []string
	Program   string
	HTTP      string // node.http
	P2P       string // node.p2p
	Public    string // public_api.listen; "": nobody else was served
	Schedule  []string
	Logging   []byte
	record    *Record
	service   map[string]string
	address   string // of the old node's API
	version   string
	paused    bool
}

// Find returns the node that is meant.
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
	all = slices.DeleteFunc(all, func(n running.Node) bool { return n.Managed || unit != "" && n.Unit != unit })
	switch {
	case len(all) == 1:
		return &all[0], nil
	case hidden > 0:
		return nil, &Problem{"a nodeos of another user runs here, which this user may not look at", "run this as root"}
	case len(all) > 1:
		var list []string
		for _, n := range all {
			list = append(list, fmt.Sprintf("%d (%s)", n.PID, n.DataDir))
		}
		return nil, &Problem{"several nodeos run here: " + strings.Join(list, ", "), "name one: --unit NAME, or --pid PID"}
	case unit != "":
		return nil, &Problem{"no nodeos runs under " + unit, "start it first; for another one name its process: --pid PID"}
	}
	return nil, &Problem{"no nodeos runs here that no manager has", "start it first: its process shows how it is configured. For a new node there is: roundtable init"}
}

// Look makes the plan. It changes nothing.
func Look(ctx context.Context, s *System, o Options) (*Plan, error) {
	n, err := o.Find(s)
	if err != nil {
		return nil, err
	}
	if n.Managed {
		return nil, &Problem{fmt.Sprintf("nodeos, pid %d, belongs to a roundtable manager already", n.PID), ""}
	}
	if n.Engine == "kubernetes" {
		return nil, &Problem{"nodeos runs in a pod", "the manager belongs into the pod as well: deploy/kubernetes"}
	}
	p := &Plan{Node: *n}
	var box *container
	if n.Container != "" {
		if box, err = s.inspect(ctx, n); err != nil {
			return nil, err
		}
	}
	who, err := owner(n, box, o.StartCommand, o.StopCommand)
	if err != nil {
		return nil, err
	}
	if n.DataDir == "" {
		return nil, &Problem{"nodeos' data is inside of the container, not in a volume", "data there ends with the container: move it to a volume first"}
	}
	if err := p.addresses(ctx, box); err != nil {
		return nil, err
	}
	keys := p.ask(ctx)
	if err := p.configuration(keys); err != nil {
		return nil, err
	}
	if err := p.accounts(o); err != nil {
		return nil, err
	}
	if err := p.program(ctx, o); err != nil {
		return nil, err
	}
	p.record = &Record{
		Version: 1, Began: time.Now().UTC().Format(time.RFC3339), Member: o.Member, Home: o.Home, Founded: o.Cluster != "",
		PID: n.PID, Config: n.ConfigFile, Data: n.DataDir, Owner: who,
		Manager: Manager{Start: o.ManagerStart, Stop: o.ManagerStop, UID: n.UID, GID: n.GID},
	}
	if len(n.All("producer-name")) > 0 && len(p.Settings.Public)+len(p.Settings.Keosd) > 0 {
		p.record.Produced, p.record.Paused = !p.paused, p.paused && !on(n.Get("pause-on-startup"), false)
	}
	if p.record.Produced && p.Schedule == nil {
		return nil, &Problem{"nodeos' API does not say when its window ends" + at(p.address), "it needs eosio::chain_api_plugin and an address that this host reaches"}
	}
	if o.ManagerStart == "" {
		v := service{home: o.Home, uid: n.UID, gid: n.GID, writes: folders(n), reads: []string{p.Program}}
		p.service = v.files()
		for _, name := range slices.Sorted(maps.Keys(p.service)) {
			p.record.Files = append(p.record.Files, filepath.Join(s.Etc, name))
		}
	}
	return p, nil
}

// data are the options that place a part of nodeos' data.
var data = []string{"blocks-dir", "blocks-retained-dir", "blocks-archive-dir", "state-dir", "finalizers-dir", "snapshots-dir", "state-history-dir", "trace-dir"}

// folders are those that nodeos writes to: the data directory, and parts of it that are elsewhere by an option or a link.
func folders(n *running.Node) []string {
	paths := []string{n.DataDir}
	for _, key := range data {
		if path, err := options.Path(n.Get(key)); err == nil {
			if filepath.IsAbs(path) {
				path = n.OnHost(path)
			} else {
				path = filepath.Join(n.DataDir, path)
			}
			paths = append(paths, path)
		}
	}
	entries, _ := os.ReadDir(n.DataDir)
	for _, e := range entries {
		paths = append(paths, filepath.Join(n.DataDir, e.Name()))
	}
	var all []string
	for _, path := range paths {
		if real, err := filepath.EvalSymlinks(path); err == nil {
			path = real
		}
		if !slices.ContainsFunc(all, func(dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }) {
			all = append(all, path)
		}
	}
	return all
}

func at(address string) string {
	if address == "" {
		return ""
	}
	return " (" + address + ")"
}

func on(value string, otherwise bool) bool {
	if value == "" {
		return otherwise
	}
	is, _ := options.Bool(value)
	return is
}

func (p *Plan) round() Round { return Round{Schedule: p.Schedule, Ours: p.Node.All("producer-name")} }

// addresses settles where the node listens. Its own API has no authentication and can pause production: only loopback may reach it.
func (p *Plan) addresses(ctx context.Context, box *container) error {
	n := &p.Node
	listen := "127.0.0.1:8888"
	if given := n.All("http-server-address"); len(given) > 0 {
		listen = given[len(given)-1]
	}
	p.address = n.HTTP()
	host, port, err := net.SplitHostPort(listen)
	if err != nil { // off, or one address for each category
		host, port = "127.0.0.1", "8888"
	}
	if n.Isolated && box != nil {
		for _, network := range box.NetworkSettings.Networks {
			if network.IPAddress != "" && !loopback(host) {
				p.address = net.JoinHostPort(network.IPAddress, port)
			}
		}
		host, port = outside(box, port, "127.0.0.1", port)
	}
	p.HTTP = net.JoinHostPort("127.0.0.1", port)
	if !loopback(host) {
		p.Public = net.JoinHostPort(host, port)
		if p.HTTP, err = free(ctx, port); err != nil {
			return err
		}
	}
	p.P2P = "0.0.0.0:9876"
	for _, e := range slices.Backward(n.All("p2p-listen-endpoint")) {
		host, rest, _ := strings.Cut(e, ":")
		if strings.HasPrefix(e, "[") {
			host, rest, _ = strings.Cut(e[1:], "]:")
		}
		port, _, _ := strings.Cut(rest, ":")
		if p.P2P = net.JoinHostPort(host, port); port == "" {
			p.P2P = "127.0.0.1:9876" // it was off
		}
	}
	if n.Isolated && box != nil {
		host, port, _ := net.SplitHostPort(p.P2P)
		p.P2P = net.JoinHostPort(outside(box, port, host, port))
	}
	return nil
}

// outside is where the host listens for a port of a container.
func outside(box *container, port, otherHost, otherPort string) (string, string) {
	published := box.NetworkSettings.Ports[port+"/tcp"]
	if len(published) == 0 {
		return otherHost, otherPort
	}
	host := published[0].HostIP
	if host == "" {
		host = "0.0.0.0"
	}
	return host, published[0].HostPort
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// free finds a loopback port after one that is taken.
func free(ctx context.Context, taken string) (string, error) {
	first, _ := strconv.Atoi(taken)
	const tries = 100
	for port := first + 1; port <= min(first+tries, 65535); port++ {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		if l, err := new(net.ListenConfig).Listen(ctx, "tcp", addr); err == nil {
			return addr, l.Close()
		}
	}
	return "", fmt.Errorf("attach: no free port after %s for nodeos' API", taken)
}

// askTime is for each question to the old node.
const askTime = 3 * time.Second

// ask learns from the node itself whether it produces, and returns the keys that sign its blocks.
func (p *Plan) ask(ctx context.Context) (keys []string) {
	p.paused = on(p.Node.Get("pause-on-startup"), false)
	if p.address == "" {
		return nil
	}
	c, err := node.NewClient(node.ClientConfig{Addr: p.address, Host: p.Node.Host(), Timeout: askTime})
	if err != nil {
		return nil
	}
	defer c.Close()
	if info, err := c.Info(ctx); err == nil {
		p.version = info.Version
	}
	if paused, err := c.Paused(ctx); err == nil {
		p.paused = paused
	}
	if s, err := c.Schedule(ctx); err == nil {
		for _, one := range s.Active.Producers {
			p.Schedule = append(p.Schedule, one.Name)
			if p.round().ours(one.Name) {
				for _, key := range one.Keys {
					if k, err := k1.ParsePublic(key); err == nil {
						keys = append(keys, k.String())
					}
				}
			}
		}
	}
	return keys
}

// configuration reads config.ini and what goes with it.
func (p *Plan) configuration(keys []string) error {
	n := &p.Node
	file := n.ConfigFile
	if file == "" { // in the image
		return &Problem{"nodeos' config.ini is inside of the container, not in a volume", "put it into a folder of the host that the container has as a volume"}
	}
	if _, err := os.Stat(aside(file)); err == nil {
		return &Problem{file + " is set aside by an attach that was interrupted, or another home has this node", "undo that first: roundtable detach --home DIR"}
	}
	text, err := textfile.Read(file)
	if err != nil {
		return err
	}
	if p.Settings, err = settings(n, string(text), keys); err != nil {
		return err
	}
	logging := filepath.Join(filepath.Dir(file), "logging.json")
	if text, err := textfile.Read(logging); err == nil {
		if _, err := node.BuildLogging(text); err != nil {
			p.Settings.change("logging.json: left out, Roundtable cannot use it (%v)", err)
		} else {
			p.Logging = text
		}
	}
	features := filepath.Join(filepath.Dir(file), "protocol_features")
	if _, err := os.Stat(features); err == nil && n.Get("protocol-features-dir") == "" {
		p.Settings.Template += fmt.Sprintf("protocol-features-dir = \"%s\"\n", features)
	}
	return p.check()
}

func (s *Settings) change(format string, args ...any) {
	s.Changes = append(s.Changes, fmt.Sprintf(format, args...))
}

// check refuses what the manager would refuse later, when the old node is stopped.
func (p *Plan) check() error {
	_, err := node.Build(node.Settings{
		Template: p.Settings.Template, Args: p.Settings.Args, HTTP: p.HTTP, P2P: p.P2P, Producers: []string{"any"}, Keys: []string{"any"}, Socket: "/gate.sock",
	})
	var c *node.ConfigError
	if errors.As(err, &c) {
		return &Problem{"nodeos' configuration cannot stay as it is: " + c.Key + ": " + c.Text, c.Hint}
	}
	return err
}

// accounts settles what the cluster signs for and with which keys.
func (p *Plan) accounts(o Options) error {
	for _, name := range slices.Concat(p.Node.All("producer-name"), o.Producers) {
		if !slices.Contains(p.Producers, name) {
			p.Producers = append(p.Producers, name)
		}
	}
	if o.Cluster != "" && len(p.Producers) == 0 {
		return &Problem{"nodeos' configuration names no producer", "name the account that the cluster is to sign for: --producers ACCOUNT"}
	}
	if p.Settings.Keys == "" && p.Settings.Keosd == "" && o.KeyFile == "" {
		return &Problem{"nodeos' configuration has no key for blocks", "give the producer's private key in a file, mode 0600: --key-file FILE"}
	}
	return nil
}

// program finds nodeos on this host, in the version that wrote the state.
func (p *Plan) program(ctx context.Context, o Options) error {
	p.Program = p.Node.Program
	if o.Program != "" {
		p.Program = o.Program
	}
	got, err := node.ReadVersion(ctx, p.Program)
	if err != nil {
		text := fmt.Sprintf("%s does not run on this host: %v", p.Program, err)
		if p.Node.Container != "" {
			text = "nodeos is only in the container: the manager starts it on this host"
		}
		return &Problem{text, strings.TrimSpace("install nodeos " + p.version + " here, and name it if it is elsewhere: --nodeos PATH")}
	}
	if want := strings.TrimPrefix(p.version, "v"); want != "" && !strings.HasPrefix(strings.TrimPrefix(got.String(), "v"), want) {
		return &Problem{fmt.Sprintf("%s is version %s, and the node that runs is %s", p.Program, got, p.version), "the state is only certain to be read by the version that wrote it: install that one, or restart the old node with this one first"}
	}
	return nil
}

// Lines are the plan for people: a fact each.
func (p *Plan) Lines() []string {
	n, r := &p.Node, p.record
	var all []string
	add := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	does := "does not produce"
	if r.Produced {
		does = "produces for " + strings.Join(n.All("producer-name"), ", ")
	}
	add("nodeos, pid %d, user %s, %s", n.PID, userName(n.UID), does)
	add("its data stays in %s", n.DataDir)
	if n.Edited {
		add("%s was changed after nodeos started: the changes take effect now", n.ConfigFile)
	}
	add("made: %s, the manager's home", r.Home)
	for _, f := range r.Files {
		add("made: %s", f)
	}
	for _, c := range p.Settings.Changes {
		add("changed: %s", c)
	}
	if p.Public != "" {
		add("changed: %s is served by Roundtable's public API, nodeos itself listens on %s", p.Public, p.HTTP)
	}
	if r.Manager.Start == "" {
		add("started: roundtable.service, as user %s, also at boot", userName(n.UID))
	} else {
		add("started: `%s`", r.Manager.Start)
	}
	gap := p.round().gap()
	switch {
	case !r.Produced:
		add("stopped: %s", r.Owner)
	case gap == 0:
		add("stopped: %s; every slot is ours, so those until nodeos is back are missed unless another member takes over", r.Owner)
	default:
		add("stopped: %s, when our window ends; the next one begins %s later", r.Owner, gap)
	}
	add("set aside: %s, so that nothing starts the old node again; roundtable detach puts it back", n.ConfigFile)
	return all
}

func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}
