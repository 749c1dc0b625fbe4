package cluster

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// TestGossipKeyRotation changes the key in three steps, each of them member by member, and all members stay visible
// throughout.
func TestGossipKeyRotation(t *testing.T) {
	before, after := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	steps := [][][]byte{{before}, {before, after}, {after, before}, {after}}
	for i := range len(steps) - 1 {
		t.Run(fmt.Sprint("step ", i+1), func(t *testing.T) {
			g := &group{t: t, ca: newCA(t), members: map[string]*Cluster{}, configs: map[string]Config{}}
			t.TempDir() // before the cleanup below, so that the members stop before their folders are removed
			t.Cleanup(func() {
				for id := range g.members {
					g.stop(id)
				}
			})
			done, not := g.config("m1"), g.config("m2")
			done.GossipKeys, not.GossipKeys = steps[i+1], steps[i]
			done.Found = true
			m1 := g.start(done)
			not.Join = []string{m1.GossipAddress()}
			m2 := g.start(not)
			eventually(t, "both hear each other by UDP", func() bool {
				return !m1.Nodes()["m2"].packetAt.IsZero() && !m2.Nodes()["m1"].packetAt.IsZero()
			})
		})
	}
}

// keyring returns a list with the key, or none.
func keyring(key []byte) [][]byte {
	if key == nil {
		return nil
	}
	return [][]byte{key}
}

func TestARejectedJoinNamesItsCause(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"another gossip key":   func(c *Config) { c.GossipKeys = [][]byte{bytes.Repeat([]byte{2}, 32)} },
		"another cluster.name": func(c *Config) { c.Name = "other" },
	} {
		t.Run(want, func(t *testing.T) {
			g := &group{t: t, ca: newCA(t), key: make([]byte, 32), members: map[string]*Cluster{}, configs: map[string]Config{}}
			founder, stranger := g.config("m1"), g.config("m2")
			founder.Found = true
			address := g.start(founder).GossipAddress()
			defer g.stop("m1")
			change(&stranger)
			stranger.Join = []string{address}
			m2 := g.start(stranger).gossip
			defer g.stop("m2")
			m2.mu.Lock()
			m2.savedAddresses["m1"] = address
			m2.mu.Unlock()
			eventually(t, "the cause is known", func() bool {
				return m2.isRejectedBy("m1") && strings.Contains(m2.joinError("m1"), want)
			})
		})
	}
}
