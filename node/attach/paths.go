package attach

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"roundtable/chain/nodefiles"
	"roundtable/internal/textfile"
	"roundtable/node"
	"roundtable/node/attach/running"
)

// dataLayout holds the locations of a node's files on this host.
type dataLayout struct {
	writes  []string          // folders
	renames [][2]string       // pairs of folders that nodeos moves files between
	moved   map[string]string // option name to host path, if the configured path does not lead there on the host
}

// dirsOf returns a node's folders as its process sees them.
func dirsOf(n *running.Node) nodefiles.Dirs {
	config, data := n.Dirs()
	return nodefiles.DirsOf(config, data, n.Settings)
}

// locateData finds the folders that a node writes to.
func locateData(n *running.Node) (dataLayout, error) {
	hostPaths := map[string]string{"data-dir": n.DataDir}
	p := dataLayout{writes: []string{n.DataDir}, moved: map[string]string{}}
	for _, f := range dirsOf(n).Folders() {
		if f.Value == "" || f.Base == "config-dir" { // unset, or copied by readFeatures
			hostPaths[f.Option] = hostPaths[f.Base]
			continue
		}
		hostPath := onHost(n, f.Path)
		if hostPath == "" {
			return p, notOnHost(f.Option, f.Path)
		}
		hostPaths[f.Option] = hostPath
		if hostPath != nodefiles.Under(hostPaths[f.Base], f.Value) {
			p.moved[f.Option] = hostPath
		}
		p.writes = append(p.writes, hostPath)
		if f.Base != "data-dir" { // nodeos moves split log files between a folder and its base
			p.renames = append(p.renames, [2]string{hostPaths[f.Base], hostPath})
		}
	}
	for _, dir := range slices.Clone(p.writes) {
		p.writes = append(p.writes, nodefiles.Linked(dir)...)
	}
	return p, nil
}

// onHost is like running.Node.OnHost, but also resolves a symlink's target as the process sees it.
func onHost(n *running.Node, path string) string {
	hostPath := n.OnHost(path)
	if target, err := os.Readlink(hostPath); err == nil {
		if to := n.OnHost(nodefiles.Under(filepath.Dir(path), target)); to != nodefiles.Under(filepath.Dir(hostPath), target) {
			return to
		}
	}
	return hostPath
}

func notOnHost(key, path string) error {
	return &Problem{
		fmt.Sprintf("%s: %s exists only inside nodeos' container or unit, and disappears when it stops",
			key, path),
		"move it to a folder on the host first",
	}
}

// featuresDir is nodeos' default for protocol-features-dir, in its config directory.
const featuresDir = "protocol_features"

// readFeatures reads the files that define which protocol features the node accepts. They are copied, because nodeos
// also writes there, and the old config directory may be hidden from the service.
func (p *Plan) readFeatures() error {
	dir := p.Node.Readable(dirsOf(&p.Node).ProtocolFeatures)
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
		if p.features[e.Name()], err = textfile.ReadBytes(filepath.Join(dir, e.Name())); err != nil {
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
	file := p.Node.Readable(nodefiles.Under(config, name))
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
