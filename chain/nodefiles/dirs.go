// Package nodefiles knows what a nodeos keeps on disk. Start with dirs.go, which finds its folders: where its options
// put them, where symbolic links lead from there, and which mounts and devices they are on. The folders need not exist.
// history.go determines which history a node keeps, format.go which backups a version can read, and peer_logs.go how
// far back peers serve blocks.
//
// Except for DropBadIndexes, the package changes nothing.
package nodefiles

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"roundtable/chain/nodeargs"
	"roundtable/internal/stuck"
)

// Dirs are a node's folders as nodeos specifies them, without following links. They are absolute if Data and Config
// are.
type Dirs struct {
	Data, Config     string
	Blocks           string // blocks.log, blocks.index and reversible/
	RetainedBlocks   string // completed strides of the block log; Blocks by default
	ArchivedBlocks   string // strides that nodeos no longer reads; "" if the log has no strides or nodeos deletes them
	State            string
	Finalizers       string // safety.dat
	Snapshots        string
	StateHistory     string
	RetainedHistory  string // like RetainedBlocks, but a subfolder by default; "" if the logs have no strides
	ArchivedHistory  string // like ArchivedBlocks
	Traces           string
	ProtocolFeatures string // in Config by default

	optionFolders               []Folder
	writesHistory, writesTraces bool
}

// Folder is a folder whose location an option sets.
type Folder struct {
	Option string // such as "blocks-dir"
	Value  string // the option's value without quotes, or its default
	Base   string // the base of a relative Value: "data-dir", "config-dir" or an earlier Option
	Path   string
}

// The options that split a log into strides (fixed-size block ranges). Any one of them enables splitting and the
// default archive folder.
var (
	blockStrides   = []string{"blocks-log-stride", "max-retained-block-files", "blocks-retained-dir", "blocks-archive-dir"}
	historyStrides = []string{
		"state-history-stride", "max-retained-history-files", "state-history-retained-dir", "state-history-archive-dir",
	}
)

// DirsOf returns the folders of a node with these settings. The last value of an option wins: see [nodeargs.Merge]. A
// path that nodeos would reject is replaced by the default.
func DirsOf(configDir, dataDir string, settings []nodeargs.Setting) Dirs {
	d := Dirs{Data: dataDir, Config: configDir}
	paths := map[string]string{"data-dir": dataDir, "config-dir": configDir}
	value := func(option, fallback string) string {
		text, _ := nodeargs.Lookup(settings, option)
		if path, err := nodeargs.Path(text); err == nil {
			return path
		}
		return fallback
	}
	place := func(option, base, fallback string) string {
		f := Folder{Option: option, Value: value(option, fallback), Base: base}
		f.Path = Under(paths[base], f.Value)
		paths[option] = f.Path
		d.optionFolders = append(d.optionFolders, f)
		return f.Path
	}
	archive := func(option, base string) string {
		if value(option, "archive") == "" {
			return ""
		}
		return place(option, base, "archive")
	}
	hasAny := func(options []string) bool {
		return slices.ContainsFunc(settings, func(s nodeargs.Setting) bool { return slices.Contains(options, s.Key) })
	}
	d.Blocks = place("blocks-dir", "data-dir", "blocks")
	d.RetainedBlocks = d.Blocks
	if hasAny(blockStrides) {
		d.RetainedBlocks = place("blocks-retained-dir", "blocks-dir", "")
		d.ArchivedBlocks = archive("blocks-archive-dir", "blocks-dir")
	}
	d.State = place("state-dir", "data-dir", "state")
	d.Finalizers = place("finalizers-dir", "data-dir", "finalizers")
	d.Snapshots = place("snapshots-dir", "data-dir", "snapshots")
	d.StateHistory = place("state-history-dir", "data-dir", "state-history")
	if hasAny(historyStrides) {
		d.RetainedHistory = place("state-history-retained-dir", "state-history-dir", "retained")
		d.ArchivedHistory = archive("state-history-archive-dir", "state-history-dir")
	}
	d.Traces = place("trace-dir", "data-dir", "traces")
	d.ProtocolFeatures = place("protocol-features-dir", "config-dir", "protocol_features")
	d.writesHistory = nodeargs.HasPlugin(settings, "state_history_plugin")
	d.writesTraces = nodeargs.HasPlugin(settings, "trace_api_plugin")
	return d
}

// LoadDirs returns the folders of a node that starts with these arguments and the config.ini in configDir, if there is
// one.
// If that file cannot be read, LoadDirs returns an error and the folders based on the arguments alone.
func LoadDirs(configDir, dataDir string, args []string) (Dirs, error) {
	file, err := nodeargs.ReadINI(filepath.Join(configDir, "config.ini"))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return DirsOf(configDir, dataDir, nodeargs.Merge(file, nodeargs.Parse(args))), err
}

// Folders lists the folders set by options, each after its base. It omits Data and Config.
func (d Dirs) Folders() []Folder { return slices.Clone(d.optionFolders) }

// Monitored lists the folders that nodeos fills. nodeos shuts down when any of their disks is nearly full.
func (d Dirs) Monitored() []string {
	dirs := []string{d.Data, d.Blocks, d.State, d.Snapshots}
	if d.writesHistory {
		dirs = append(dirs, d.StateHistory)
	}
	if d.writesTraces {
		dirs = append(dirs, d.Traces)
	}
	return dirs
}

// Real returns every folder that holds chain data, sorted and with all links resolved: Data, the folders set by
// options, and the targets of links in any of them. Config and ProtocolFeatures are omitted. A folder that hangs has
// the targets that it had last, or else stands for itself.
func (d Dirs) Real() []string {
	dirs := []string{d.Data}
	for _, f := range d.optionFolders {
		if f.Base != "config-dir" {
			dirs = append(dirs, f.Path)
		}
	}
	var all []string
	for _, dir := range dirs {
		targets, known := lastTargets.Get(dir, func() []string { return targetsOf(dir) })
		if !known {
			targets = []string{dir}
		}
		all = append(all, targets...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

var lastTargets stuck.Cache[[]string]

func targetsOf(dir string) []string {
	all := []string{Resolve(dir)}
	for _, linked := range Linked(dir) {
		all = append(all, Resolve(linked))
	}
	return all
}

// Startup determines where a nodeos that Roundtable did not start looks for its configuration and data.
type Startup struct {
	Args    nodeargs.Line
	WorkDir string
	Home    string // its user's home folder
}

// ConfigDir returns the config directory.
func (s Startup) ConfigDir() string { return s.dir("config-dir", "config") }

// DataDir returns the data directory.
func (s Startup) DataDir() string { return s.dir("data-dir", "data") }

// ConfigFile returns the path of config.ini, or of the file that --config names instead.
func (s Startup) ConfigFile() string {
	if name := s.Args.Value("config"); name != "" {
		return Under(s.ConfigDir(), name)
	}
	return filepath.Join(s.ConfigDir(), "config.ini")
}

func (s Startup) dir(option, fallback string) string {
	if dir := s.Args.Value(option); dir != "" { // unlike the other paths, these are never quoted
		return Under(s.WorkDir, dir)
	}
	return filepath.Join(s.Home, ".local/share/eosio/nodeos", fallback)
}
