package setup

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/config"
)

// The tests of the command init cover the options one by one.

func TestAHomeIsCreatedOnce(t *testing.T) {
	var out strings.Builder
	host := Host{Stdout: &out, Now: time.Now}
	opts := Options{
		Home: t.TempDir(), ID: "w1", Cluster: "prod", Producers: []string{"bp"}, Witness: true, Advertise: "w1.example.org",
		API: "0.0.0.0:9080", Raft: "0.0.0.0:9070", Gossip: "0.0.0.0:9060",
	}
	if err := CheckUnused(opts.Home); err != nil || IsComplete(opts.Home) {
		t.Fatalf("an empty folder counts as a home: %v", err)
	}
	if err := Run(t.Context(), host, opts); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(filepath.Join(opts.Home, "config.toml"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if c.Manager.ID != "w1" || !c.Manager.Witness || !IsComplete(opts.Home) || !strings.Contains(out.String(), "Tokens") {
		t.Errorf("created %+v, and printed:\n%s", c.Manager, &out)
	}
	if err := Run(t.Context(), host, opts); err == nil || !strings.Contains(err.Error(), "nothing was changed") {
		t.Errorf("a second run: %v", err)
	}
}
