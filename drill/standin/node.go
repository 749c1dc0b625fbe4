package standin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Node is one running stand-in. Its main loop is one goroutine, which represents nodeos' main thread. Production,
// applying blocks, signing, and all HTTP calls except get_info and net run there, one at a time. Anything that blocks
// it (a slow signer, an unread log) stops all of them.
type Node struct {
	opts      *options
	clock     clock
	log       *logger
	dirs      folders
	producers []string
	chain     *controller
	net       *network
	http      *httpServer
	snaps     *snapshots
	state     *stateFile

	production *production

	startPlan startPlan

	term     chan struct{} // closed at the first SIGTERM or SIGINT
	tasks    chan func()
	quitting bool
	quits    int // number of logQuit calls; only the first one logs
	info     atomic.Pointer[chainInfo]
	produced atomic.Int64  // number of blocks produced
	ending   chan struct{} // closed when the main loop has ended
	failure  error         // the error that ended the main loop; nil for a normal exit
}

// Main runs the stand-in as a process and returns its exit code.
func Main(args []string) int {
	if name := os.Getenv(helperName); name != "" {
		return runHelper(name)
	}
	opts, argErr := parseArgs(withBuildArgs(args))
	if opts.flag("sim-leap") {
		Version = leapVersion
	}
	Version = cmp.Or(opts.get("sim-version"), Version)
	c, err := clockOf(opts)
	if argErr == nil {
		argErr = err
	}
	n := &Node{opts: opts, clock: c, log: newLogger(c), dirs: newFolders(opts), term: make(chan struct{}), tasks: make(chan func(), 1024),
		ending: make(chan struct{})}
	n.log.oneWrite, n.log.mute = opts.flag("sim-one-write") || afterSpring12(), opts.get("sim-mute")
	if err := n.log.load(opts.path(opts.configDir, opts.get("logconf"))); err != nil {
		n.log.raw(err.Error() + "\n")
	}
	n.logInfo(mainSite(158, "main"), "nodeos started")
	code := n.run(argErr)
	n.log.dieIfStderrBroken()
	return code
}

func (n *Node) run(argErr error) int {
	o := n.opts
	if argErr == nil {
		switch {
		case o.isSet("help"):
			printStdout(helpText())
			return 0
		case o.isSet("version"):
			printStdout(Version + "\n")
			return 0
		case o.isSet("full-version"):
			printStdout(fullVersion() + "\n")
			return 0
		case o.isSet("print-default-config"):
			printStdout(defaultConfig())
			return 0
		}
		argErr = o.readConfig()
	}
	if argErr == nil {
		var helper io.Closer
		if helper, argErr = forkHelper(monitor); argErr == nil {
			defer helper.Close()
		}
	}
	if argErr == nil {
		argErr = o.check()
	}
	if argErr == nil {
		argErr = o.exitAtStart()
	}
	if argErr == nil {
		var c clock // config.ini may shift the clock
		if c, argErr = clockOf(o); c.offset != n.clock.offset || (c.moved == nil) != (n.clock.moved == nil) {
			n.clock, n.log.clock = c, c
		}
	}
	if argErr == nil {
		n.dirs = newFolders(o)
		n.producers = cleanNames(o.all("producer-name"))
		n.chain = &controller{clock: n.clock, log: n.log, savanna: o.flag("sim-savanna"), leap: o.flag("sim-leap"), dirs: n.dirs,
			accepted: func(*node) {}, voted: func([]vote) {}}
		n.chain.finalizers = n.newFinalizers()
		n.signals()
		argErr = n.initialize()
	}
	n.snaps = &snapshots{node: n}
	started := false
	if argErr == nil && !n.interrupted() {
		if argErr = n.reachHead(); argErr == nil {
			started = true
			n.chain.info = n.cacheInfo
			n.chain.lib = n.snaps.irreversible
			n.cacheInfo()
			argErr = n.startPlugins()
		}
	}
	if argErr == nil && started {
		n.loop()
		argErr = n.failure
	} else if n.interrupted() {
		n.logQuit()
	}
	return n.shutdown(argErr, started)
}

func printStdout(text string) { _, _ = os.Stdout.WriteString(text) }

// signals handles SIGTERM and SIGINT (quit) and SIGHUP (reload logging.json). nodeos also quits on a manually sent
// SIGPIPE. These signals are handled on the main thread, so they wait while it is blocked. An external SIGSEGV or
// SIGABRT kills the process immediately, because Go would otherwise exit with 2, nodeos' code for a dirty state.
func (n *Node) signals() {
	fatal := make(chan os.Signal, 1)
	signal.Notify(fatal, syscall.SIGSEGV, syscall.SIGABRT)
	go func() { dieBySignal((<-fatal).(syscall.Signal)) }()
	ch := make(chan os.Signal, 8)
	signal.Notify(ch, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	go func() {
		for s := range ch {
			if s == syscall.SIGHUP {
				n.post(n.reloadLogging)
				continue
			}
			if !n.interrupted() {
				close(n.term)
			}
		}
	}()
}

func (n *Node) interrupted() bool {
	select {
	case <-n.term:
		return true
	default:
		return false
	}
}

func (n *Node) reloadLogging() {
	path := n.opts.path(n.opts.configDir, n.opts.get("logconf"))
	at := site{"main.cpp", 119, "logging_conf_handler"}
	if n.dirs.exists(path) {
		n.logInfo(at, "Received HUP.  Reloading logging configuration from %s.", path)
	} else {
		at.line = 122
		n.logInfo(at, "Received HUP.  No log config found at %s, setting to default.", path)
	}
	if err := n.log.load(path); err != nil {
		n.log.raw(err.Error() + "\n")
	}
}

// post queues f for the main loop. It drops f if the loop has ended.
func (n *Node) post(f func()) {
	select {
	case n.tasks <- f:
	case <-n.ending:
	}
}

// call runs f on the main loop and waits for it. It returns false if the process exits first.
func (n *Node) call(f func()) bool {
	done := make(chan struct{})
	n.post(func() { f(); close(done) })
	select {
	case <-done:
		return true
	case <-n.ending:
		return false
	}
}

// quit ends the main loop after the current task. Main thread only.
func (n *Node) quit() {
	n.quitting = true
	n.logQuit()
}

func (n *Node) logQuit() {
	if n.quits == 0 {
		n.logInfo(mainSite(193, "operator()"), "appbase quit called")
		n.log.log(logProducer, levelInfo, prodSite(3097, "interrupt"), "interrupt")
	}
	n.quits++
}

// fail ends the main loop with an error, as an exception thrown out of nodeos' loop does.
func (n *Node) fail(err error) {
	n.failure = err
	n.quit()
}

// startPlugins starts the services; HTTP comes up last, as a task of the main loop.
func (n *Node) startPlugins() error {
	n.logInfo(site{"chain_plugin.cpp", 1160, "plugin_startup"}, "starting chain in read/write mode")
	if n.startPlan.source == fromGenesis {
		n.logInfo(site{"chain_plugin.cpp", 1164, "plugin_startup"}, "Blockchain started; head block is #%d, genesis timestamp is %s",
			n.chain.head.num, formatTime(n.chain.genesis.timestamp))
	} else {
		n.logInfo(site{"chain_plugin.cpp", 1168, "plugin_startup"}, "Blockchain started; head block is #%d", n.chain.head.num)
	}
	if err := n.chain.history.begin(n.chain.head); err != nil {
		return err
	}
	n.logEndpoints("node", "chain_ro", "chain_rw")
	safety, err := n.openSafety()
	if err != nil {
		return err
	}
	n.chain.safety = safety
	if len(n.producers) > 0 && !n.opts.flag("api-accept-transactions") && !n.opts.flag("p2p-accept-transactions") {
		return configError("node cannot have any producer-name configured because no block production is possible "+
			"with no [api|p2p]-accepted-transactions", "", prodSite(1592, "plugin_startup"))
	}
	n.production.launch()
	n.logEndpoints("producer_ro", "producer_rw", "snapshot")
	if err := n.startNetwork(); err != nil {
		return err
	}
	n.logEndpoints("net_rw", "net_ro", "db_size")
	n.logSpace()
	n.watchSpace()
	n.http = newHTTPServer(n)
	n.post(func() {
		if err := n.http.listen(); err != nil {
			n.log.log(logHTTP, levelError, site{"http_plugin.cpp", 500, "operator()"}, "http_plugin startup fails for Bad address")
			n.fail(err)
			n.log.raw("Caught application loop exception: \"Bad address\"\n")
			return
		}
		n.exitAfter(n.opts.duration("sim-exit-after"))
		n.production.start()
	})
	return nil
}

// apiPlugin maps each category of endpoints to its plugin.
var apiPlugin = map[string]string{
	"node": "", "prometheus": "prometheus", "chain_ro": "chain_api", "chain_rw": "chain_api", "producer_ro": "producer_api", "producer_rw": "producer_api",
	"snapshot": "producer_api", "net_ro": "net_api", "net_rw": "net_api", "db_size": "db_size_api",
}

func (n *Node) serves(category string) bool {
	if p := apiPlugin[category]; p != "" {
		return n.hasPlugin(p)
	}
	return n.hasPlugin("chain_api") || n.hasPlugin("http")
}

func (n *Node) logEndpoints(categories ...string) {
	for line := range strings.Lines(endpointsTable) {
		category, path, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if contains(categories, category) && n.serves(category) {
			n.handlerLine(category, path)
		}
	}
}

func (n *Node) handlerLine(category, path string) {
	where := n.opts.get("http-server-address")
	if s := n.opts.get("unix-socket-path"); s != "" {
		where = "./" + strings.TrimPrefix(s, "./") + " " + where
	}
	n.logInfo(site{"http_plugin.cpp", 525, "log_add_handler"}, "add %s api url: %s on %s ", category, path, where)
}

func (n *Node) startNetwork() error {
	o := n.opts
	nw := &network{
		clock: n.clock, log: n.log, chain: n.chain, agent: o.get("agent-name"), maxNodes: int(o.num("p2p-max-nodes-per-host")),
		clients: int(o.num("max-clients")), latency: o.duration("sim-p2p-latency"), loss: o.float("sim-p2p-loss"),
		ignoreBlocks: o.flag("sim-never-sync"), redialInterval: o.duration("sim-p2p-reconnect"), cuts: newCuts(),
		conns: map[int]*peer{}, wanted: map[string]*wantedPeer{},
	}
	nw.ctx, nw.cancel = context.WithCancel(context.Background())
	n.net = nw
	nw.relayed = n.relayed
	var waiting atomic.Bool // notify the main thread once, however many blocks arrive
	nw.incoming = func() {
		if waiting.CompareAndSwap(false, true) {
			n.post(func() {
				waiting.Store(false)
				n.production.blocksArrived()
			})
		}
	}
	n.chain.voted = func(votes []vote) { nw.vote(nil, votes...) }
	_, _ = rand.Read(nw.nodeID[:])
	n.log.log(logNet, levelInfo, netSite(4518, "plugin_startup"), "my node_id is %s", nw.nodeID)
	n.log.log(logNet, levelInfo, netSite(4605, "plugin_startup"), "setting block_sync_rate_limit to 0.00000000000000000 megabytes per second")
	endpoints := o.endpoints()
	nw.address = o.first("p2p-server-address")
	if nw.address == "" && len(endpoints) > 0 {
		nw.address = endpoints[0]
	}
	for _, endpoint := range endpoints {
		if err := nw.listen(endpoint); err != nil {
			n.cannotListen(endpoint, err)
			n.log.log(logNet, levelError, netSite(4620, "plugin_startup"), "net_plugin::plugin_startup failed to listen on %s, Bad address", endpoint)
			return err
		}
		n.logInfo(site{"listener.hpp", 150, "log_listening"}, "start listening on %s resolved from %s, max clients is %d", endpoint, endpoint, nw.clients)
	}
	if file := o.get("sim-partition-file"); file != "" {
		nw.wg.Add(1)
		go func() { defer nw.wg.Done(); nw.cuts.watch(file, nw.ctx.Done()) }()
	}
	nw.run()
	for _, a := range o.all("p2p-peer-address") {
		if a != nw.address {
			nw.connect(a)
		}
	}
	return nil
}

func (n *Node) cannotListen(endpoint string, err error) {
	n.log.log(logDefault, levelWarn, site{"listener.hpp", 233, "operator()"}, "unable to listen on %s resolved from %s: bind: %s [system:98 at "+
		"/src/spring/libraries/boost/libs/asio/include/boost/asio/detail/reactive_socket_service.hpp:161:5 in function 'bind']", endpoint, endpoint, asioError(err))
	n.log.log(logDefault, levelError, site{"listener.hpp", 255, "create_listener"}, "none of the addresses resolved from %s can be listened to", endpoint)
}

// loop runs production and posted tasks until quit. Signals take priority, followed by a block that is due (B6).
func (n *Node) loop() {
	for !n.quitting {
		switch wait := n.production.untilStep(); {
		case n.interrupted():
			n.quit()
		case wait <= 0:
			n.production.step()
			if n.production.failed && !n.quitting {
				n.runWaitingTask()
			}
		default:
			n.runTask(wait)
		}
	}
}

// runWaitingTask keeps requests from starving when blocks keep failing and the next one is always due (B27).
func (n *Node) runWaitingTask() {
	select {
	case task := <-n.tasks:
		task()
	default:
	}
}

// runTask runs one posted task, if one arrives within wait.
func (n *Node) runTask(wait time.Duration) {
	select {
	case <-n.term:
	case <-time.After(wait):
	case task := <-n.tasks:
		// If the process was frozen while waiting here, a block may now be due, and it takes priority (fact 30).
		if n.production.untilStep() <= 0 && !n.interrupted() {
			n.production.step()
		}
		if !n.quitting {
			task()
		}
	}
}

// shutdown stops the node as nodeos does: it drops the block in progress, writes the state and the fork database, and
// returns an exit code that reflects the cause.
func (n *Node) shutdown(err error, started bool) int {
	close(n.ending)
	if n.http != nil {
		n.http.close()
	}
	if n.net != nil {
		n.net.close()
	}
	clean := started
	if n.failure != nil || err == nil {
		n.closeChain(clean)
		n.versionLine(mainSite(163, "operator()"))
		n.optionsLine()
	} else {
		n.versionLine(mainSite(163, "operator()"))
		n.optionsLine()
		n.closeChain(clean)
	}
	if err == nil {
		n.logInfo(mainSite(253, "main"), "nodeos successfully exiting")
		return 0
	}
	var e *chainError
	var o *optionError
	var code exitCode
	switch {
	case errors.As(err, &code):
		return int(code)
	case errors.As(err, &e) && e.exit == 2:
		n.log.log(logDefault, levelError, mainSite(222, "main"), "database dirty flag set (likely due to unclean shutdown): replay required")
		return 2
	case e != nil && e.exit == 1:
		n.log.log(logDefault, levelError, mainSite(232, "main"), "bad alloc")
		return 1
	case e != nil:
		n.log.log(logDefault, levelError, mainSite(229, "main"), "%s", e.detail())
	case errors.As(err, &o):
		n.log.log(logDefault, levelError, mainSite(235, "main"), "%s", o.detail())
	default:
		text := err.Error()
		if errors.Is(err, unix.EADDRINUSE) || errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.EACCES) {
			text = "Bad address"
		}
		n.log.log(logDefault, levelError, mainSite(242, "main"), "%s", text)
	}
	return 254
}

func (n *Node) closeChain(started bool) {
	if n.state == nil {
		return
	}
	var err error
	var head Hash
	if started {
		head = n.chain.head.id
		err = n.chain.close()
	} else {
		n.logInfo(site{"fork_database.cpp", 668, "close"}, "No fork_database to persist")
	}
	n.writeState()
	if err = errors.Join(err, n.chain.disk.close(), n.state.close(head)); err != nil {
		n.log.raw(err.Error() + "\n")
	}
	n.state = nil
}

// snapshotPath returns the path of a block's snapshot. prefix is "", or ".pending-" or ".incomplete-" if unfinished.
func (n *Node) snapshotPath(id Hash, prefix string) string {
	return filepath.Join(n.dirs.snapshots, prefix+"snapshot-"+id.String()+".bin")
}
