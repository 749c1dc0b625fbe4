package node

import "roundtable/internal/lib/redact"

// Mask replaces private keys in nodeos' output, and its list of options, by ***.
func Mask(s string) string { return redact.NodeLine(s) }
