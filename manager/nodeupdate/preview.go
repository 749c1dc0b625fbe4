package nodeupdate

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"roundtable/config"
	"roundtable/manager/localnode"
	"roundtable/node"
	"roundtable/node/versions"
)

// Preview describes how the node would start, given the files in a home.
type Preview struct {
	node.Setup
	Template string   // the template plus the cluster and version overlays; may contain BLS keys
	BLSKeys  []string // public keys only
	Notes    []string // template lines that roundtable replaces
}

// ErrNoPreview means that the template is in a ConfigMap that no manager has read yet.
var ErrNoPreview = errors.New("node.config_map is read when the manager starts")

// PreviewStart builds the node's configuration as a starting manager would, without writing anything.
func PreviewStart(c *config.Config) (Preview, error) {
	u := &Updater{Options: Options{Node: new(localnode.Node), Settings: localnode.SettingsOf(c)}}
	u.conf.Store(c)
	if c.Manager.Reader {
		u.Settings.DeepMind = &node.DeepMind{File: os.DevNull, NoConsole: !c.Reader.Console} // any file will do
	}
	stored, err := openConfigs(filepath.Join(c.Manager.Home, configsFolder))
	if err != nil {
		return Preview{}, err
	}
	v, err := u.previewVersion()
	if err != nil {
		return Preview{}, err
	}
	var b builtFiles
	u.adopted, b, err = u.read(stored.Overlay, configuration{}, v)
	if _, unread := errors.AsType[*unreadError](err); unread {
		return Preview{}, ErrNoPreview
	} else if err != nil {
		return Preview{}, err
	}
	p := Preview{Setup: node.Setup{Program: u.programFor(v), DataDir: c.Node.DataDir}, BLSKeys: b.BLSKeys,
		Notes: b.Notes}
	if p.Config, err = node.ParseINI(string(b.Text)); err != nil {
		return Preview{}, err
	}
	p.Template, err = u.adopted.lines(v)
	return p, err
}

// previewVersion reads the version that `current` points to. A home without that symlink runs node.path; see LayOut.
func (u *Updater) previewVersion() (v version, err error) {
	if _, err := os.Lstat(filepath.Join(u.Config().Manager.Home, "current")); errors.Is(err, fs.ErrNotExist) {
		return version{Tag: versions.Genesis}, nil
	}
	u.versions, err = versions.Open(versions.Config{
		Dir:     u.Config().Manager.Home,
		Version: func(context.Context, string) (string, error) { return "", errors.ErrUnsupported }, // only for downloads
	})
	if err != nil {
		return version{}, withHint(err)
	}
	return u.version("")
}

// CheckFinalizerKeys rejects a BLS key that another member has. others maps public keys to member ids.
func (p Preview) CheckFinalizerKeys(others map[string]string) error {
	return configIndex{Others: others}.checkKeys(p.BLSKeys)
}
