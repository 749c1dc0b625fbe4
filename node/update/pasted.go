package update

import (
	"cmp"

	"roundtable/chain/nodeargs"
	"roundtable/node"
)

// A wrong character, such as a typographic dash, is refused in an edit and in a new version. It never prevents a start,
// since the node may have been running with it.

// checkEditedCharacters refuses an edited template that has such a character. The caller holds u.mu.
func (u *Updater) checkEditedCharacters(next configuration) error {
	if normalizeINI(next.Template) == normalizeINI(u.adopted.Template) {
		return nil
	}
	if err := nodeargs.CheckINI(next.Template); err != nil {
		return &node.ConfigError{Key: cmp.Or(next.from, "node.config_template"), Text: err.Error()}
	}
	return nil
}

// checkCharacters refuses such a character in the arguments and the config of a version's run.toml.
func (v version) checkCharacters() error {
	if err := nodeargs.CheckArgs(v.Args); err != nil {
		return &node.ConfigError{Key: "node.args of run.toml, version " + v.Tag, Text: err.Error()}
	}
	if err := nodeargs.CheckINI(v.Overlay); err != nil {
		return &node.ConfigError{Key: "config of run.toml, version " + v.Tag, Text: err.Error()}
	}
	return nil
}
