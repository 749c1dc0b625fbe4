package update

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"

	"roundtable/config"
	"roundtable/internal/child"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/node/versions"
)

// CheckVersion returns why the home's current version cannot be read, or names a wrong character in its run.toml. It
// writes and runs nothing.
func CheckVersion(c *config.Config) error {
	_, err := checkedVersion(c)
	return err
}

// CheckStart is like CheckVersion, and also examines the file of the program that the node would run.
func CheckStart(c *config.Config) error {
	v, err := checkedVersion(c)
	if err != nil {
		return err
	}
	return child.CheckProgramFile(cmp.Or(v.Binary, c.Node.Path))
}

func checkedVersion(c *config.Config) (version, error) {
	u := new(Updater)
	u.conf.Store(c)
	v, err := u.previewVersion()
	if u.versions == nil {
		return v, err
	}
	current, currentErr := u.versions.Current()
	if current.Tag == versions.Genesis && errors.Is(currentErr, fs.ErrNotExist) { // a start writes its run.toml again
		return v, nil
	}
	if currentErr != nil {
		return v, withHint(currentErr)
	}
	if wrong, found := errors.AsType[*node.ConfigError](v.checkCharacters()); found {
		err = errors.New(wrong.Key + ": " + wrong.Text)
	}
	if err = cmp.Or(err, current.CheckComments()); err != nil {
		return v, hint.With(err, "correct "+filepath.Join(current.Dir, "run.toml")+", or the file that it names")
	}
	return v, nil
}

// StartObstacle returns why the running node is known not to start again, or nil. It runs nothing.
func (u *Updater) StartObstacle() error {
	v, err := u.version("")
	if err != nil {
		return err
	}
	return child.CheckProgramFile(cmp.Or(v.Binary, u.nodeStatus().Path, u.Config().Node.Path))
}
