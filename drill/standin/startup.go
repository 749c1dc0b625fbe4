package standin

import (
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

//go:embed embed/endpoints.tsv
var endpointsTable string

const devKey = "EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV=KEY:5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"

func mainSite(line int, fn string) site { return site{"main.cpp", line, cut(fn, 20)} }

func prodSite(line int, fn string) site { return site{"producer_plugin.cpp", line, cut(fn, 20)} }

func chainSite(line int) site { return site{"chain_plugin.cpp", line, "plugin_initialize"} }

func (n *Node) logInfo(at site, format string, args ...any) {
	n.log.log(logDefault, levelInfo, at, format, args...)
}

// knownPlugins lists nodeos 1.2.2's plugins.
var knownPlugins = strings.Fields("chain_plugin chain_api_plugin producer_plugin producer_api_plugin net_plugin net_api_plugin http_plugin " +
	"db_size_api_plugin prometheus_plugin resource_monitor_plugin signature_provider_plugin state_history_plugin trace_api_plugin test_control_plugin test_control_api_plugin")

// initialize checks the options and opens the data, logging the same lines as a real nodeos.
func (n *Node) initialize() error {
	if len(n.opts.redundant) > 0 {
		n.log.raw("APPBASE: Warning: The following configuration items in the config.ini file are redundantly set to\n" +
			"         their default value:\n             " + strings.Join(n.opts.redundant, ", ") + "\n" +
			"         Explicit values will override future changes to application defaults. Consider commenting out or\n         removing these items.\n")
	}
	n.logInfo(chainSite(493), "initializing chain plugin")
	if err := n.openData(); err != nil {
		return n.pluginFailed("chain_plugin", err, chainSite(1130))
	}
	if err := n.initDeepMind(); err != nil {
		return n.pluginFailed("chain_plugin", err, chainSite(1130))
	}
	n.calibrate()
	if err := n.initProducer(); err != nil {
		return err
	}
	if n.interrupted() {
		return nil
	}
	n.log.log(logProducer, levelInfo, prodSite(1439, "plugin_initialize"), "Subjective CPU billing disabled")
	if err := n.checkHTTP(); err != nil {
		return err
	}
	n.log.log(logNet, levelInfo, netSite(4372, "plugin_initialize"), "Initialize net plugin")
	if len(n.opts.all("p2p-server-address")) > len(n.opts.endpoints()) {
		return n.pluginFailed("net_plugin", configError("p2p-server-address occurs more often than p2p-listen-endpoint", "", netSite(4429, "plugin_initialize")), netSite(4538, "plugin_initialize"))
	}
	for _, p := range n.opts.all("plugin") {
		if !contains(knownPlugins, strings.TrimPrefix(p, "eosio::")) {
			e := &optionError{dynamic: "std::runtime_error", message: "unable to find plugin: " + p,
				thrown: "/src/spring/libraries/appbase/application_base.cpp(568): Throw in function appbase::abstract_plugin& appbase::application_base::get_plugin(const std::string&) const"}
			n.log.raw(fmt.Sprintf("appbase: exception thrown during plugin %q initialization.\n%s\n", p, e.detail()))
			return e
		}
	}
	if err := n.initHistory(); err != nil {
		return err
	}
	if n.hasPlugin("prometheus") {
		n.handlerLine("prometheus", "/v1/prometheus/metrics")
	}
	n.resourceMonitorLines()
	n.versionLine(mainSite(203, "main"))
	n.logInfo(mainSite(206, "main"), "nodeos using configuration file %s", n.opts.configFile)
	n.logInfo(mainSite(207, "main"), "nodeos data directory is %s", n.opts.dataDir)
	n.optionsLine()
	return nil
}

// checkHTTP applies nodeos' rule for http-category-address.
func (n *Node) checkHTTP() error {
	o := n.opts
	if !o.isSet("http-category-address") || (o.get("http-server-address") == "http-category-address" && !o.isSet("unix-socket-path")) {
		return nil
	}
	at := site{"http_plugin.cpp", 438, "plugin_initialize"}
	return n.pluginFailed("http_plugin", configError("categories need http-server-address = http-category-address, and no unix-socket-path", "", at), at)
}

func (n *Node) versionLine(at site) { n.logInfo(at, "nodeos version %s %s", Version, fullVersion()) }

func (n *Node) optionsLine() {
	n.logInfo(mainSite(69, "log_non_default_options"), "Non-default options: %s", n.opts.nonDefault())
}

// calibrate imitates nodeos' CPU timer calibration, which takes about 0.55 s at every startup.
func (n *Node) calibrate() {
	select {
	case <-time.After(n.opts.duration("sim-calibration")):
	case <-n.term:
	}
	simulateWork(n.opts.duration("sim-slow-start"), n.term)
	n.logInfo(site{"platform_timer_accurac", 63, "compute_and_print_timer_accuracy"[:20]}, "Checktime timer accuracy: min:10us max:2953us mean:31us stddev:59us")
}

// pluginFailed logs an exception as nodeos does when it fails to start, and adds the rethrow entry.
func (n *Node) pluginFailed(plugin string, err error, at site) error {
	e, ok := errors.AsType[*chainError](err)
	if !ok {
		return err
	}
	n.log.log(logDefault, levelWarn, at, "%s", e.detail())
	n.log.raw(fmt.Sprintf("appbase: exception thrown during plugin %q initialization.\n%s\n", "eosio::"+plugin, e.what))
	if e.code == 13 {
		return e // Boost's own exception is logged, but gets no rethrow entry
	}
	return e.with("rethrow", "", at)
}

func (n *Node) hasPlugin(name string) bool {
	for _, p := range n.opts.all("plugin") {
		if strings.TrimPrefix(p, "eosio::") == name+"_plugin" {
			return true
		}
	}
	return false
}

func (n *Node) resourceMonitorLines() {
	line := func(no int, format string, args ...any) {
		n.logInfo(site{"resource_monitor_plugi", no, "plugin_initialize"}, format, args...)
	}
	line(70, "Monitoring interval set to %s", n.opts.get("resource-monitor-interval-seconds"))
	line(86, "Space usage threshold set to %s%%", n.opts.get("resource-monitor-space-threshold"))
	if n.opts.flag("resource-monitor-not-shutdown-on-threshold-exceeded") {
		line(92, "Shutdown flag when threshold exceeded set to false")
	} else {
		line(96, "Shutdown flag when threshold exceeded set to true")
	}
	line(103, "Warning interval set to %s", n.opts.get("resource-monitor-warning-interval"))
}

func (n *Node) initProducer() error {
	o := n.opts
	specs := o.all("signature-provider")
	if len(specs) == 0 {
		specs = []string{devKey}
	}
	provs, bad, err := newSigners(specs, o.num("keosd-provider-timeout"))
	if err != nil {
		e := err.entries[0]
		n.log.log(logProducer, levelError, prodSite(1383, "plugin_initialize"),
			`Malformed signature provider: "%s": {"code":%d,"name":"%s","message":"%s","stack":[{"context":{"level":"error","file":"%s","line":%d,"method":"%s","hostname":"","thread_name":"%s","timestamp":"%s"},"format":%s,"data":{}}]}, ignoring!`,
			bad, err.code, err.name, err.what, e.at.file, e.at.line, e.at.fn, mainThread, formatTime(n.clock.now()), quoteJSON(e.message))
		return n.pluginFailed("producer_api_plugin", err, prodSite(1572, "plugin_initialize"))
	}
	led, lerr := openLedger(o.get("sim-ledger"))
	if lerr != nil {
		return lerr
	}
	n.production = newProduction(n, provs, led)
	n.chain.accepted = n.production.remember
	return nil
}

func cleanNames(names []string) []string {
	var out []string
	for _, n := range names {
		n = strings.TrimSpace(n)
		if n != "" && !slices.Contains(out, n) {
			out = append(out, n)
		}
	}
	return out
}

func contains(list []string, s string) bool {
	for _, v := range list {
		if v == s {
			return true
		}
	}
	return false
}
