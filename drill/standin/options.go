package standin

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/fsutil"
	"roundtable/internal/netutil"
)

//go:embed embed/options.tsv
var optionsTable string

// simHelp describes the stand-in's own options.
const simHelp = `  --sim-ledger FILE          append one JSON line per block signed: slot, num, id, digest, node,
                             signed_at, took_us
  --sim-schedule N|A,B,...   the schedule, 1 to 21 producers: a number gives eosio (1) or prodaaaa, prodbbbb, ...;
                             must be the same on all nodes (default: eosio)
  --sim-schedule-file FILE   changes of the schedule, the same file on all nodes: lines "SLOT A,B,...", from that slot on
  --sim-keys NAME=PUB[+PUB]  block signing keys of a producer (default: the genesis key), may be repeated; any one suffices
  --sim-lib-lag N            with one producer: irreversible is head - N, not head - 1, so that forks can heal
  --sim-savanna              digests are block ids, irreversible is head - 2
  --sim-trx-rate N           made-up transactions per second in the blocks of this node (default 20)
  --sim-full-blocks          blocks fill in 20 ms: up to 12 slots are produced ahead of the clock inside a window
  --sim-p2p-latency D        delay of every p2p message sent, one way (default 0s)
  --sim-p2p-loss P           probability in 0..1 that a block broadcast is lost (default 0)
  --sim-p2p-reconnect D      interval for redialing lost peers (default 30s, as in nodeos)
  --sim-partition-file FILE  cut links, read every 50 ms: lines "AGENT [in|out]" ("*" means all peers)
  --sim-control              serve /sim/... on the HTTP address: cut, heal, hang, exit, tear (see the package comment)
  --sim-clock-offset D       shift this node's clock
  --sim-clock-file FILE      shift it at run time, through a file of package clock
  --sim-slow-start D         extra time before HTTP comes up, spent busy and without logging
  --sim-slow-stop D          time to write the state on shutdown
  --sim-profile NAME         mainnet or bad-day: as large and slow as a main-net node, scaled down
  --sim-feature-file FILE    protocol features that are active, read at each request: lines "CODENAME [BLOCK]", from that height on
  --sim-table FILE           rows of get_table_rows, read at each request: lines {"code","scope","table","key","row"}
  --sim-space-file FILE      simulated space, reread continually: lines "disk|state SIZE FREE", in MiB
  --sim-block-bytes N        random bytes in each block of this node, so that blocks.log grows (default 0)
  --sim-state-mb N           MiB of data in the state, spread over its file (default 1)
  --sim-state-churn N        KiB of it that each block changes in place (default 32)
  --sim-finalizer            record a vote for each block in finalizers/safety.dat
  --sim-finalizers FILE      under --sim-savanna: finalizers of the chain, lines "NAME PUB_BLS_...", reread continually; the same on all nodes
  --sim-deep-mind FILE       under deep-mind: play this recording (may be gzipped), one block per block of the chain
  --sim-exit-at-start CODE   exit at once; 254 imitates a wrong option, 1 a full state database and 2 a dirty one
  --sim-exit-after D         exit D after HTTP came up, as after an exception: exit code 254, the state is written
  --sim-never-sync           respond, but accept no blocks from peers
  --sim-version V            what --version, get_info and the log show (default: the build's)
  --sim-leap                 behave as Leap v5.0.3: its log, its retry after a refusal, its state files
  --sim-start-line FORM      the log line that announces a block: leap5 (without the slot) or none (default: Spring's)
  --sim-one-write            write a log line and its newline to stdout at once (default: from version v1.3 on)
  --sim-mute TEXT            leave out the log messages that begin with TEXT
  --sim-build NAME           identifies the compiler and Boost: a state written by another build is rejected
  --sim-calibration D        the fixed CPU timer calibration at start (default 550ms, as nodeos)
`

var simOptions = map[string]string{
	"sim-profile": "",
	"sim-ledger":  "", "sim-schedule": "eosio", "sim-schedule-file": "", "sim-keys": "", "sim-lib-lag": "0", "sim-savanna": "flag", "sim-trx-rate": "20",
	"sim-full-blocks": "flag", "sim-p2p-latency": "0s", "sim-p2p-loss": "0", "sim-p2p-reconnect": "30s",
	"sim-partition-file": "", "sim-control": "flag", "sim-clock-offset": "0s", "sim-clock-file": "", "sim-slow-start": "0s", "sim-slow-stop": "0s", "sim-calibration": "550ms", "sim-version": "", "sim-build": "",
	"sim-start-line": "", "sim-leap": "flag", "sim-one-write": "flag", "sim-mute": "", "sim-deep-mind": "",
	"sim-feature-file": "", "sim-table": "", "sim-exit-at-start": "", "sim-finalizer": "flag", "sim-finalizers": "", "sim-space-file": "", "sim-block-bytes": "0", "sim-state-mb": "1", "sim-state-churn": "32", "sim-exit-after": "0s", "sim-never-sync": "flag",
}

type optionSpec struct {
	name, short, def string
	flag             bool // takes no value on the command line
	config           bool // allowed in config.ini
}

var optionSpecs = func() map[string]optionSpec {
	specs := map[string]optionSpec{}
	for line := range strings.Lines(optionsTable) {
		f := strings.Split(strings.TrimRight(line, "\n"), "\t")
		specs[f[1]] = optionSpec{name: f[1], short: f[2], def: strings.Trim(f[4], `"`), flag: f[3] == "flag", config: f[0] == "c"}
	}
	wasm := specs["wasm-runtime"]
	wasm.flag = false
	wasm.def = "eos-vm-jit"
	specs["wasm-runtime"] = wasm
	for name, def := range simOptions {
		specs[name] = optionSpec{name: name, short: "-", def: strings.TrimPrefix(def, "flag"), flag: def == "flag", config: true}
	}
	return specs
}()

// additiveOptions lists the options whose values from the command line and config.ini are combined.
var additiveOptions = []string{"plugin", "p2p-peer-address", "producer-name", "signature-provider"}

// intOptions must hold whole numbers, or nodeos refuses to start. Only their syntax is checked.
var intOptions = []string{
	"abi-serializer-max-time-ms", "chain-state-db-size-mb", "chain-state-db-guard-size-mb", "chain-threads", "vote-threads",
	"terminate-at-block", "truncate-at-block", "max-body-size", "http-max-response-time-ms", "http-threads", "p2p-max-nodes-per-host",
	"max-clients", "connection-cleanup-period", "net-threads", "sync-fetch-span", "p2p-keepalive-interval-ms",
	"production-pause-vote-timeout-ms", "max-transaction-time", "max-irreversible-block-age", "greylist-limit",
	"produce-block-offset-ms", "keosd-provider-timeout", "resource-monitor-interval-seconds", "resource-monitor-space-threshold",
	"resource-monitor-space-absolute-gb", "resource-monitor-warning-interval", "blocks-log-stride", "max-retained-block-files",
	"block-log-retain-blocks", "sim-block-bytes", "sim-state-mb", "sim-state-churn",
}

// optionError is a rejected option. thrown and dynamic are the location and type that Boost prints.
type optionError struct{ thrown, dynamic, message string }

func (e *optionError) Error() string { return e.message }

func (e *optionError) detail() string {
	return fmt.Sprintf("%s\nDynamic exception type: boost::wrapexcept<%s>\nstd::exception::what: %s\n", e.thrown, e.dynamic, e.message)
}

func initializeError(line int, format string, args ...any) *optionError {
	return &optionError{
		thrown: fmt.Sprintf("/src/spring/libraries/appbase/application_base.cpp(%d): Throw in function bool appbase::application_base::"+
			"initialize_impl(int, char**, std::vector<appbase::abstract_plugin*>, std::function<void()>)", line),
		dynamic: "std::runtime_error", message: fmt.Sprintf(format, args...),
	}
}

func valueError(name, value string) *optionError {
	return &optionError{
		thrown: "Throw location unknown (consider using BOOST_THROW_EXCEPTION)", dynamic: "boost::program_options::invalid_option_value",
		message: fmt.Sprintf("the argument ('%s') for option '%s' is invalid", value, name),
	}
}

func repeatedError(name string) *optionError {
	return &optionError{
		thrown:  "Throw location unknown (consider using BOOST_THROW_EXCEPTION)",
		dynamic: "boost::program_options::multiple_occurrences",
		message: fmt.Sprintf("option '--%s' cannot be specified more than once", name),
	}
}

type setting struct {
	name, value string
	cli         bool
}

// options holds the settings from the command line and config.ini. The command line wins, as in nodeos.
type options struct {
	settings   []setting
	configDir  string
	dataDir    string
	configFile string
	redundant  []string // config.ini items that only repeat a default
}

// parseArgs reads only the command line.
func parseArgs(args []string) (*options, error) {
	o := &options{}
	home, _ := os.UserHomeDir()
	base := filepath.Join(home, ".local/share/eosio/nodeos")
	o.configDir = filepath.Join(base, "config")
	o.dataDir = filepath.Join(base, "data")
	for i := 0; i < len(args); i++ {
		name := args[i]
		value := ""
		spec := optionSpec{}
		hasValue := false
		switch {
		case strings.HasPrefix(name, "--"):
			long := name[2:]
			if eq := strings.IndexByte(long, '='); eq >= 0 {
				value = long[eq+1:]
				hasValue = true
				long = long[:eq]
			}
			spec = optionSpecs[long]
		case strings.HasPrefix(name, "-") && len(name) >= 2:
			for _, s := range optionSpecs {
				if s.short == name[:2] {
					spec = s
				}
			}
			if len(name) > 2 {
				value = name[2:]
				hasValue = true
			}
		}
		if spec.name == "" {
			return o, initializeError(248, "Unknown option '%s' passed as command line argument", name)
		}
		if !spec.flag && !hasValue {
			i++
			if i >= len(args) {
				return o, &optionError{thrown: "Throw location unknown (consider using BOOST_THROW_EXCEPTION)",
					dynamic: "boost::program_options::invalid_command_line_syntax",
					message: fmt.Sprintf("the required argument for option '--%s' is missing", spec.name)}
			}
			value = args[i]
		}
		if spec.flag && o.isSet(spec.name) && !strings.HasPrefix(spec.name, "sim-") {
			return o, repeatedError(spec.name)
		}
		o.settings = append(o.settings, setting{spec.name, value, true})
		switch spec.name {
		case "config-dir":
			o.configDir, _ = filepath.Abs(fsutil.Under("", value))
		case "data-dir":
			o.dataDir, _ = filepath.Abs(fsutil.Under("", value))
		}
	}
	o.configFile = o.path(o.configDir, o.get("config"))
	return o, nil
}

// readConfig adds the settings of config.ini, creating the file if it is missing.
func (o *options) readConfig() error {
	if _, err := os.Stat(o.configFile); errors.Is(err, os.ErrNotExist) {
		if err := os.MkdirAll(filepath.Dir(o.configFile), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(o.configFile, []byte(defaultConfig()), 0o644); err != nil {
			return err
		}
	}
	text, err := os.ReadFile(o.configFile)
	if err != nil {
		return err
	}
	lines, err := nodeargs.ParseINIExactly(string(text))
	if err != nil {
		return &optionError{thrown: "Throw location unknown (consider using BOOST_THROW_EXCEPTION)", dynamic: "boost::program_options::invalid_config_file_syntax",
			message: "the options configuration file contains an invalid line"}
	}
	given := map[string]bool{}
	for _, s := range o.settings {
		given[s.name] = true
	}
	atDefault := map[string]bool{}
	for _, line := range lines {
		name := line.Key
		value := line.Value
		spec, ok := optionSpecs[name]
		if !ok || !spec.config {
			return initializeError(324, "Unknown option '%s' inside the config file %s", name, o.configFile)
		}
		defaultAsWord := (spec.def == "1" && value == "true") || (spec.def == "0" && value == "false")
		if spec.def != "" && (value == spec.def || defaultAsWord) {
			atDefault[name] = true
		}
		if (spec.flag && !isTrue(value)) || (given[name] && !slices.Contains(additiveOptions, name)) {
			continue // a false flag counts as absent; the command line overrides
		}
		o.settings = append(o.settings, setting{name, value, false})
	}
	for name := range atDefault {
		o.redundant = append(o.redundant, name)
	}
	slices.Sort(o.redundant)
	return nil
}

// check rejects malformed values.
func (o *options) check() error {
	for i, s := range o.settings {
		if nodeargs.IsPath(s.name) {
			path, err := nodeargs.Path(s.value)
			if err != nil {
				return valueError(s.name, s.value)
			}
			o.settings[i].value = path // without its quotes
		}
		if slices.Contains(intOptions, s.name) {
			if _, err := strconv.ParseInt(s.value, 10, 64); err != nil {
				return valueError(s.name, s.value)
			}
		}
		if def := simOptions[s.name]; strings.HasSuffix(def, "s") {
			if _, err := time.ParseDuration(s.value); err != nil {
				return valueError(s.name, s.value)
			}
		}
		if s.name == "sim-exit-at-start" {
			if code, err := strconv.Atoi(s.value); err != nil || code < 0 || code > 255 {
				return valueError(s.name, s.value)
			}
		}
		if _, err := ScaledProfile(s.value); s.name == "sim-profile" && err != nil {
			return err
		}
		if s.name == "sim-trx-rate" || s.name == "sim-p2p-loss" {
			if _, err := strconv.ParseFloat(s.value, 64); err != nil {
				return valueError(s.name, s.value)
			}
		}
	}
	return nil
}

func (o *options) get(name string) string {
	if all := o.all(name); len(all) > 0 {
		return all[len(all)-1]
	}
	return optionSpecs[name].def
}

func (o *options) all(name string) []string {
	var out []string
	for _, s := range o.settings {
		if s.name == name {
			out = append(out, s.value)
		}
	}
	return out
}

// first returns the first value of a repeatable option, or "".
func (o *options) first(name string) string {
	if all := o.all(name); len(all) > 0 {
		return all[0]
	}
	return ""
}

// endpoints returns the distinct p2p listen addresses, in nodeos' order and without any suffix after the port. It
// returns nil if the first p2p-listen-endpoint is empty.
func (o *options) endpoints() []string {
	all := o.all("p2p-listen-endpoint")
	if len(all) == 0 {
		all = []string{o.get("p2p-listen-endpoint")}
	}
	if all[0] == "" {
		return nil
	}
	slices.Sort(all)
	all = slices.Compact(all)
	for i, e := range all {
		all[i] = netutil.HostPort(e)
	}
	return all
}

func (o *options) isSet(name string) bool { return len(o.all(name)) > 0 }

func (o *options) flag(name string) bool {
	if optionSpecs[name].flag {
		return o.isSet(name)
	}
	return isTrue(o.get(name))
}

func (o *options) num(name string) int64 {
	n, _ := strconv.ParseInt(o.get(name), 10, 64) // validated by check
	return n
}

func (o *options) float(name string) float64 {
	f, _ := strconv.ParseFloat(o.get(name), 64)
	return f
}

func (o *options) duration(name string) time.Duration {
	d, _ := time.ParseDuration(o.get(name))
	return d
}

func (o *options) profile() Profile {
	p, _ := ScaledProfile(o.get("sim-profile")) // validated by check
	return p
}

func (o *options) path(dir, name string) string { return fsutil.Under(dir, name) }

// nonDefault returns nodeos' "Non-default options" line, with private keys masked.
func (o *options) nonDefault() string {
	var parts []string
	for _, s := range o.settings {
		switch {
		case optionSpecs[s.name].flag:
			parts = append(parts, s.name)
		case s.name == "signature-provider":
			v := s.value
			if i := strings.Index(v, "=KEY:"); i >= 0 {
				v = v[:i] + "=KEY:***"
			}
			parts = append(parts, s.name+" = "+v)
		default:
			parts = append(parts, s.name+" = "+s.value)
		}
	}
	return strings.Join(parts, ", ")
}

func isTrue(s string) bool {
	switch strings.ToLower(s) {
	case "1", "true", "yes", "on":
		return true
	}
	return false
}

// defaultConfig returns the default config.ini, with every option commented out.
func defaultConfig() string {
	var b strings.Builder
	for line := range strings.Lines(optionsTable) {
		f := strings.Split(strings.TrimRight(line, "\n"), "\t")
		if f[0] == "c" {
			fmt.Fprintf(&b, "# %s = %s\n\n", f[1], strings.Trim(f[4], `"`))
		}
	}
	return b.String()
}

func helpText() string {
	var b strings.Builder
	b.WriteString("simnodeos: a TEST DOUBLE of nodeos (AntelopeIO Spring v1.2.2) and a demo chain. It holds no real chain, executes no\n" +
		"contracts and does not speak nodeos' p2p protocol. Never connect it to anything of value.\n\n" +
		"Options of the double:\n" + simHelp + "\nOptions of nodeos (also as config.ini keys; those without meaning here are accepted and ignored):\n")
	for line := range strings.Lines(optionsTable) {
		f := strings.Split(strings.TrimRight(line, "\n"), "\t")
		arg := ""
		if f[3] == "arg" {
			arg = " arg"
		}
		if f[2] != "-" {
			fmt.Fprintf(&b, "  %s [ --%s ]%s\n", f[2], f[1], arg)
		} else {
			fmt.Fprintf(&b, "  --%s%s\n", f[1], arg)
		}
	}
	return b.String()
}
