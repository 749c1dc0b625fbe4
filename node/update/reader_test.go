package update

import (
	"strings"
	"testing"

	"roundtable/node"
)

func TestAReaderIgnoresSharedLinesForProducers(t *testing.T) {
	settings := node.Settings{HTTP: "127.0.0.1:1", DeepMind: &node.DeepMind{File: "/r/current"}}
	const line = "api-accept-transactions = true\n"
	c := configuration{Overlay: line + "max-clients = 7\n"}
	b, err := c.build(settings, version{Overlay: "eos-vm-oc-enable = all"})
	if text := string(b.Text); err != nil || strings.Contains(text, line) || strings.Contains(text, "eos-vm-oc") ||
		!strings.Contains(text, "max-clients = 7") || !strings.Contains(string(b.logging), "/r/current") {
		t.Errorf("%v\n%s\n%s", err, b.Text, b.logging)
	}
	if _, err := (configuration{Template: line}).build(settings, version{}); !node.IsConfigError(err) {
		t.Errorf("in its own template: %v", err)
	}
}
