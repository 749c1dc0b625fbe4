package attach

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/node"
	"roundtable/node/options"
	"roundtable/node/running"
	"roundtable/textfile"
)

// dataFolders are the options that place a part of nodeos' data. A relative path starts at the folder of the option
// base, or at the data directory. nodeos renames files between a folder and its base.
var dataFolders = []struct{ key, standard, base string }{
	{"blocks-dir", "blocks", ""},
	{"blocks-retained-dir", "", "blocks-dir"},
	{"blocks-archive-dir", "", "blocks-dir"},
	{"state-dir", "state", ""},
	{"finalizers-dir", "finalizers", ""},
	{"snapshots-dir", "snapshots", ""},
	{"state-history-dir", "state-history", ""},
	{"state-history-retained-dir", "", "state-history-dir"},
	{"state-history-archive-dir", "", "state-history-dir"},
	{"trace-dir", "traces", ""},
}

// dataLayout holds the locations of a node's files on this host.
type dataLayout struct {
	writes  []string          // folders
	renames [][2]string       // pairs of folders that nodeos moves files between
	moved   map[string]string // by option: folders that the option's old value does not lead to on this host
}

func under(dir, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(dir, path)
}

// within reports whether a path is a folder or lies below it.
func within(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// resolved follows the links in a path, as far as it exists.
func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	} else if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolved(parent), filepath.Base(path))
	}
	return path
}

// locateData finds the folders that a node writes to.
func locateData(n *running.Node) (dataLayout, error) {
	_, data := n.Dirs()
	inner, outer := map[string]string{"": data}, map[string]string{"": n.DataDir}
	p := dataLayout{writes: []string{n.DataDir}, moved: map[string]string{}}
	for _, f := range dataFolders {
		path, err := options.Path(n.Get(f.key))
		if err != nil {
			path = f.standard
		}
		if path == "" {
			continue
		}
		inner[f.key] = under(inner[f.base], path)
		at := onHost(n, inner[f.key])
		if at == "" {
			return p, notOnHost(f.key, inner[f.key])
		}
		if outer[f.key] = at; at != under(outer[f.base], path) {
			p.moved[f.key] = at
		}
		p.writes = append(p.writes, at)
		if f.base != "" {
			p.renames = append(p.renames, [2]string{outer[f.base], at})
		}
	}
	for _, dir := range slices.Clone(p.writes) {
		p.writes = append(p.writes, linkedData(dir)...)
	}
	return p, nil
}

// onHost is running.Node.OnHost for a path that may be a link, whose target is a path of the process too.
func onHost(n *running.Node, path string) string {
	at := n.OnHost(path)
	if target, err := os.Readlink(at); err == nil {
		if to := n.OnHost(under(filepath.Dir(path), target)); to != under(filepath.Dir(at), target) {
			return to
		}
	}
	return at
}

func notOnHost(key, path string) error {
	return &Problem{
		fmt.Sprintf("%s: %s exists only inside the container or the unit of nodeos, and ends with it", key, path),
		"move it to a folder of the host first",
	}
}

// linkedData returns where the links in a folder lead: to other folders, or to the chain's files in other folders.
func linkedData(dir string) (all []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if e.Type()&fs.ModeSymlink == 0 {
			continue
		}
		switch info, err := os.Stat(path); {
		case err == nil && info.IsDir():
			all = append(all, path)
		case err == nil && chainFile(e.Name()):
			all = append(all, filepath.Dir(resolved(path)))
		}
	}
	return all
}

func chainFile(name string) bool {
	history := strings.HasPrefix(name, "blocks") || strings.Contains(name, "_history")
	return history || slices.Contains([]string{".bin", ".dat"}, filepath.Ext(name))
}

// quotedPath writes the value of a path option.
func quotedPath(path string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(path) + `"`
}

// featuresDir is nodeos' default for protocol-features-dir, in its config directory.
const featuresDir = "protocol_features"

// readFeatures reads the files that define which protocol features the node accepts. They are copied, because nodeos
// also writes there, and the old config directory may be hidden from the service.
func (p *Plan) readFeatures() error {
	config, _ := p.Node.Dirs()
	dir, err := options.Path(p.Node.Get("protocol-features-dir"))
	if err != nil {
		dir = featuresDir
	}
	dir = p.Node.Readable(under(config, dir))
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	p.features = map[string][]byte{}
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".json" || e.IsDir() {
			continue
		}
		if p.features[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	p.Settings.change("%s: copied into the home", dir)
	return nil
}

// readLogging reads the node's logging.json, which --logconf may name.
func (p *Plan) readLogging() {
	config, _ := p.Node.Dirs()
	name := p.Node.Get("logconf")
	if name == "" {
		name = "logging.json"
	}
	file := p.Node.Readable(under(config, name))
	text, err := textfile.Read(file)
	if err == nil {
		_, err = node.BuildLogging(text)
	}
	switch {
	case err == nil:
		p.Logging = text
		p.Settings.change("%s: copied to logging.json in the home; the manager sets the logger producer_plugin itself", file)
	case !errors.Is(err, fs.ErrNotExist) || p.Node.Get("logconf") != "":
		p.Settings.drop("the logging configuration %s (%v)", file, err)
	}
}
