package node

import (
	"fmt"
	"strings"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/node/options"
)

// Setting is one `key = value` of a config.ini. Keys may repeat.
type Setting = options.Setting

// ParseINI parses a config.ini as nodeos does, but also accepts a leading byte order mark, which nodeos rejects
// (Roundtable never writes one). The wrapped error names the offending line.
func ParseINI(text string) ([]Setting, error) {
	all, err := nodeargs.ParseINI(strings.TrimPrefix(text, "\ufeff"))
	if err != nil {
		return nil, fmt.Errorf("node: config template, %w", err)
	}
	return all, nil
}
