package relays

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestTheWholeLayout does planned work on two public relays, which are the producers' only way to the chain.
func TestTheWholeLayout(t *testing.T) {
	t.Parallel()
	const strangers = 40
	b := box.New(t, built, drill.Options{Nodeos: realNodeos, Producers: 3, Savanna: true})
	r1, r2 := putBehindRelays(b)
	r2.create(b, r1, fromGenesis(b), "--join", regexp.MustCompile(`rtj\S+`).FindString(r1.command("members add r2")))
	r2.start()
	r2.awaitHealth("ready")
	b.Up()
	relays, peers := []*relay{r1, r2}, map[string]int{strangerAgent: strangers}
	for _, m := range b.Members {
		peers[m.ID] = 1
	}
	settle := func() {
		t.Helper()
		r1.awaitPeers(peers)
		r2.awaitPeers(peers)
	}
	r1.addStrangers(strangers)
	r2.addStrangers(strangers)
	settle()

	b.First = drill.SlotNow() + 1
	addVersion(t, r1.home)
	for _, command := range []string{"restart --rolling", "upgrade --yes " + addVersion(t, r2.home)} {
		t.Log(r1.command(command + " --wait --queue 2m"))
		settle()
	}

	right, wrong := portOf(b.Rest().P2P()), portOf(box.FreeAddress(t)) // the setup may have given the host a name
	before := []int{r1.nodePID(), r2.nodePID()}
	for _, r := range relays {
		r.replaceSetting(right, wrong)
	}
	r1.awaitStatus(regexp.QuoteMeta(wrong) + ".*rolled back")
	if r1.nodePID() != before[0] && r2.nodePID() != before[1] {
		t.Error("got a restart of both relays, want one to stay untouched")
	}
	for _, r := range relays {
		if got := kit.ReadFile(t, filepath.Join(r.home, "node", "config", "config.ini")); !strings.Contains(got, right) {
			t.Errorf("%s has this config.ini, want the peer %s:\n%s", r.id, right, got)
		}
	}
	settle()
	report := b.CheckSlots(false)
	t.Logf("%d of %d slots were missed", len(report.MissedSlots), report.SlotsDue)
}

// portOf returns an address without its host, such as ":9876".
func portOf(address string) string { return address[strings.LastIndexByte(address, ':'):] }

func (r *relay) replaceSetting(from, to string) {
	r.t.Helper()
	file := filepath.Join(r.home, "nodeos.ini")
	kit.WriteFile(r.t, file, strings.ReplaceAll(kit.ReadFile(r.t, file), from, to))
}

// The relays still dial a peer after the change, so only the stop of the last one shows that it has no blocks to give.
func TestRelaysThatDialOnlyAConsumerGetTheChainBack(t *testing.T) {
	t.Parallel()
	c := startChain(t)
	consumer := c.newNode("consumer", "")
	consumer.start("--genesis-json", c.genesis)
	dial := "p2p-peer-address = " + consumer.p2p + "\n"
	r1 := c.addRelay("r1", nil, "", dial)
	r1.awaitHealth("ready")
	r2 := c.addRelay("r2", r1, "", dial)
	r2.awaitHealth("ready")
	r1.replaceSetting("p2p-peer-address = "+c.peer, "")
	r2.replaceSetting("p2p-peer-address = "+c.peer, "")
	r1.awaitStatus("no member has had a block since.*rolled back")
	consumer.awaitSynced()
}

func TestAFullRelayWarnsBeforeItsRestart(t *testing.T) {
	t.Parallel()
	r := startChain(t).addRelay("r1", nil, "", "max-clients = 3\n")
	r.awaitHealth("ready")
	r.addStrangers(4)
	r.awaitStatus("relay r1 is full, with 3")
	if got := r.command("restart r1 --yes --queue 1m"); !strings.Contains(got, "warning: relay r1 is full") {
		t.Errorf("got %q, want a warning", got)
	}
}

func TestARelayOfAnotherChainHarmsNoNeighbor(t *testing.T) {
	t.Parallel()
	other := startChain(t)
	other.snapshot() // which gives it the higher block numbers
	ours := startChain(t)
	good := ours.addRelay("r1", nil, "", "")
	good.awaitHealth("ready")
	stray := other.addRelay("r2", good, "", "")
	good.awaitStatus("relay r2 does not serve: its node is on another chain")
	var want nodeapi.Info
	box.Must(t, post(t.Context(), ours.producer.http, "chain/get_info", "", &want))
	expectRefusal := func() {
		t.Helper()
		(&plainNode{t: t, http: stray.http}).awaitSynced()
		box.Eventually(t, patience, "a failed check", func(ctx context.Context) error {
			got, err := try(ctx, stray.home, "healthcheck", "--role", "ready")
			if err == nil || !strings.Contains(got, "another chain") {
				return fmt.Errorf("got %q, want a failure that names the other chain", got)
			}
			return nil
		})
		var got nodeapi.Info
		if err := post(t.Context(), stray.public, "chain/get_info", "", &got); err == nil && got.ChainID != want.ChainID {
			t.Errorf("got the chain %s from r2, want %s or an error", got.ChainID, want.ChainID)
		}
	}
	expectRefusal()
	good.awaitHealth("synced")

	good.stop()
	expectRefusal()
	stray.stop()
	stray.start() // without a majority
	expectRefusal()
}
