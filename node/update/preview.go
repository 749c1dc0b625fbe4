package update

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"roundtable/chain"
	"roundtable/config"
	"roundtable/node"
	"roundtable/node/finalizer"
	"roundtable/node/local"
	"roundtable/node/nodeapi"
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

// openPreview returns an Updater that only reads a home, and the home's current version.
func openPreview(c *config.Config) (u *Updater, v version, err error) {
	u = &Updater{Options: Options{Node: new(local.Node), Settings: local.SettingsOf(c)}}
	u.conf.Store(c)
	if c.Manager.Reader {
		u.Settings.DeepMind = &node.DeepMind{File: os.DevNull, NoConsole: !c.Reader.Console} // any file will do
	}
	if u.configs, err = openConfigs(filepath.Join(c.Manager.Home, configsFolder)); err != nil {
		return nil, v, err
	}
	v, err = u.previewVersion()
	return u, v, err
}

// PreviewStart builds the node's configuration as a starting manager would, without writing anything.
func PreviewStart(c *config.Config) (Preview, error) {
	u, v, err := openPreview(c)
	if err != nil {
		return Preview{}, err
	}
	var b builtFiles
	u.adopted, b, err = u.read(u.configs.Overlay, configuration{}, v)
	if _, unread := errors.AsType[*unreadError](err); unread {
		return Preview{}, ErrNoPreview
	} else if err != nil {
		return Preview{}, err
	}
	if err := u.checkFolders(u.adopted, v); err != nil {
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

// CheckFolders returns an error if the node would leave its data behind under this config.toml, as after a change of
// node.data_dir, even without the edits that wait for a rollout. It writes nothing.
func CheckFolders(c *config.Config) error {
	u, v, err := openPreview(c)
	if err != nil {
		return nil //nolint:nilerr // the manager reports a broken home
	}
	adopted, err := u.configs.get(u.configs.Adopted)
	if err != nil {
		return nil //nolint:nilerr // the node has no configuration yet
	}
	return u.checkFolders(adopted, v)
}

// CheckTemplate returns the *node.ConfigError with which a manager would reject the edits of the node's template, such
// as the removal of a finalizer key; otherwise nil. It asks the member's node about such a key, and writes nothing.
// certain is false if the node could not tell, so that the manager may yet accept the edits.
func CheckTemplate(ctx context.Context, c *config.Config, now time.Time) (certain bool, err error) {
	u, v, err := openPreview(c)
	if err == nil {
		u.adopted, err = u.configs.get(u.configs.Adopted)
	}
	if err == nil {
		u.votes, err = openVotes(c.Manager.Home)
	}
	if err != nil {
		return false, nil //nolint:nilerr // the node has no configuration yet, or the manager reports a broken home
	}
	next, _, err := u.read(u.configs.Overlay, u.adopted, v)
	if _, rejected := errors.AsType[*node.ConfigError](err); rejected {
		return true, err
	} else if err != nil {
		return false, nil //nolint:nilerr // config.Load reports a file that cannot be read
	}
	if written, err := os.ReadFile(filepath.Join(c.Node.ConfigDir, "config.ini")); err == nil {
		u.supplied.written = finalizer.Keys(string(written))
	}
	if line := finalizer.Dropped(c.Manager.Home, u.adopted.Template, next.Template); line != "" {
		next.Template = finalizer.Append(next.Template, line) // as rescueGeneratedKey will
	}
	if u.checkRemovedKeys(next) == nil {
		return true, nil
	}
	u.removed.registered, u.removed.active = askNodeAbout(ctx, c.Node.HTTP, u.removed.missing, now)
	certain = len(u.removed.registered) == len(u.removed.missing)
	return certain, u.checkRemovedKeys(next)
}

// askNodeAbout is queryRegistered for a node that this process does not monitor.
func askNodeAbout(ctx context.Context, address string, keys []string, now time.Time) (registered, active map[string]bool) {
	client, err := nodeapi.New(nodeapi.Config{Addr: address, Timeout: chainTimeout})
	if err != nil {
		return nil, nil
	}
	defer client.Close()
	info, err := client.Info(ctx)
	if err != nil {
		return nil, nil
	}
	finalizers, err := client.FinalizerInfo(ctx)
	if err != nil {
		return nil, nil
	}
	sample := finalizer.Sample{Finalizers: finalizers, Now: chain.SlotAt(now.UnixMilli()), Head: info.Head().Slot}
	return standingOnChain(ctx, client, sample, keys)
}
