package nodelog

import "roundtable/internal/redact"

// Mask replaces private keys and the option list in nodeos' output with ***.
func Mask(s string) string { return redact.NodeLine(s) }
