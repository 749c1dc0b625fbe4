package setup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/internal/fsutil"
	"roundtable/internal/security"
)

func TestARerunNeverCreatesASecondCA(t *testing.T) {
	for name, c := range map[string]struct {
		home    string // missing before the rerun
		members []string
		refused bool
	}{
		"a lost member":         {"m3", []string{"m1=h1", "m2=h2", "m3=h3"}, false},
		"a lost founder":        {"m1", []string{"m1=h1", "m2=h2", "m3=h3"}, true},
		"a member at the front": {"m0", []string{"m0=h0", "m1=h1", "m2=h2", "m3=h3"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			host := Host{Stdout: io.Discard, Now: time.Now}
			opts := Options{
				Dir: dir, Members: []string{"m1=h1", "m2=h2", "m3=h3"}, Cluster: "prod", Producers: []string{"bp"},
				Nodeos: "/nowhere/nodeos", API: "0.0.0.0:9080", Raft: "0.0.0.0:9070", Gossip: "0.0.0.0:9060",
				HTTP: "127.0.0.1:8888", P2P: "0.0.0.0:9876",
			}
			if err := Run(t.Context(), host, opts); err != nil {
				t.Fatal(err)
			}
			home := filepath.Join(dir, c.home)
			if err := os.RemoveAll(home); err != nil {
				t.Fatal(err)
			}
			opts.Members = c.members
			if err := Run(t.Context(), host, opts); (err != nil) != c.refused {
				t.Fatalf("got %v, want a refusal: %t", err, c.refused)
			}
			got, _ := os.ReadFile(security.InHome(home).CA)
			want, _ := os.ReadFile(security.InHome(filepath.Join(dir, "m2")).CA)
			if !c.refused && !bytes.Equal(got, want) {
				t.Error("the new home has a CA of its own")
			}
			if fsutil.IsPresent(filepath.Join(home, "found")) {
				t.Error("the new home may found a second cluster")
			}
		})
	}
}
