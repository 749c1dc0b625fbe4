package update

import (
	"slices"
	"strings"

	"roundtable/node"
)

// checkEmptied rejects a template that has lost all of its text, as happens when the program that generates it fails.
// The caller holds u.mu, unless nothing is running yet.
func (u *Updater) checkEmptied(previous configuration) error {
	if file, _ := u.Config().Template(); file == "" {
		return nil
	}
	text, from, err := u.template()
	if err != nil || strings.TrimSpace(text) != "" {
		return err
	}
	before, _ := node.ParseINI(previous.Template) // it was adopted, so it is valid
	// Keys may come from a file of their own, and checkRemovedKeys guards them.
	hadSettings := slices.ContainsFunc(before, func(s node.Setting) bool { return s.Key != "signature-provider" })
	if !hadSettings {
		return nil
	}
	return &node.ConfigError{
		Key:  from,
		Text: "the file is empty now",
		Hint: "put its lines back; to do without any, leave a comment line in it",
	}
}
