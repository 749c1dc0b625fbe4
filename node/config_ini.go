package node

import (
	"fmt"

	"roundtable/chain/nodeargs"
)

// Setting is one `key = value` of a config.ini. Keys may repeat.
type Setting = nodeargs.Setting

// ParseINI is nodeargs.ParseINI for a template. The wrapped error names the offending line.
func ParseINI(text string) ([]Setting, error) {
	all, err := nodeargs.ParseINI(text)
	if err != nil {
		return nil, fmt.Errorf("node: config template, %w", err)
	}
	return all, nil
}
