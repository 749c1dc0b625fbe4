package update

import (
	"regexp"
	"strings"
	"testing"

	"roundtable/node"
)

func TestARelayHasRoomUnlessTheOperatorSetsALimit(t *testing.T) {
	const own = "max-clients = 7"
	for name, c := range map[string]struct {
		settings node.Settings
		conf     configuration
		version  version
		want     string
	}{
		"no limit":        {conf: configuration{Template: "net-threads = 2\n# " + own}, want: "max-clients = 0"},
		"in the template": {conf: configuration{Template: own}, want: own},
		"in the overlay":  {conf: configuration{Overlay: own}, want: own},
		"in a version":    {version: version{Overlay: own}, want: own},
		"an argument":     {conf: configuration{Args: []string{"--max-cli=7"}}},
		"a reader":        {settings: node.Settings{DeepMind: &node.DeepMind{File: "/r/current"}}},
		"a producer": {settings: node.Settings{
			Producers: []string{"bp"}, Socket: "/gate", Keys: []string{"EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"},
		}},
	} {
		c.settings.HTTP = "127.0.0.1:1"
		b, err := c.conf.build(c.settings, c.version)
		lines := regexp.MustCompile(`(?m)^max-clients.*`).FindAllString(string(b.Text), -1)
		if got := strings.Join(lines, "; "); err != nil || got != c.want {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}

func TestARelayNeedsNoDebugLinesAndNoRestartToLoseThem(t *testing.T) {
	b, err := configuration{}.build(node.Settings{HTTP: "127.0.0.1:1"}, version{})
	if err != nil || strings.Contains(string(b.logging), "debug") {
		t.Fatalf("got %s and %v, want no debug level", b.logging, err)
	}
	older := node.Kept{StartedWith: func(ini, logging []byte) bool {
		return !strings.Contains(string(ini), noClientLimit) && strings.Contains(string(logging), "debug")
	}}
	if got := withLegacyDefaults(older, b, ""); !older.StartedWith(got.Text, got.logging) {
		t.Errorf("got %s and %s, want the files that the node runs with", got.Text, got.logging)
	}
}
