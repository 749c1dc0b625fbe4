package term

import "testing"

// TestPrintable: names from a repository or another member cannot control the terminal.
func TestPrintable(t *testing.T) {
	if got := Printable("a\x1b[31mb\r\u009bc\u202ed\u2067é"); got != "a [31mb  c d é" {
		t.Errorf("%q", got)
	}
}
