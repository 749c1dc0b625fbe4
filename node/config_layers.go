package node

import (
	"errors"
	"slices"

	"roundtable/chain/nodeargs"
)

// Layer is a part of a config.ini; Name identifies it in messages.
type Layer struct{ Name, Text string }

// Lay merges layers of a config.ini: a later layer replaces all earlier settings with the same key, except plugin,
// p2p-peer-address and signature-provider, which accumulate. Comments are dropped. A *ConfigError names the layer.
func Lay(layers ...Layer) (string, error) {
	var all []Setting
	for _, l := range layers {
		overrides, err := ParseINI(l.Text)
		if err != nil {
			return "", &ConfigError{Key: l.Name, Text: errors.Unwrap(err).Error()}
		}
		all = slices.DeleteFunc(all, func(s Setting) bool {
			return !nodeargs.Accumulates(s.Key) &&
				slices.ContainsFunc(overrides, func(o Setting) bool { return o.Key == s.Key })
		})
		for _, s := range overrides {
			if !nodeargs.Accumulates(s.Key) || !slices.Contains(all, s) {
				all = append(all, s)
			}
		}
	}
	text, err := nodeargs.FormatINI(all)
	if err != nil {
		return "", &ConfigError{Key: "settings", Text: err.Error()}
	}
	return string(text), nil
}
