package cluster

import (
	"context"
	"math"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// system sends an action to the system contract. eosio pays for it, so it works for an account without CPU or NET.
func (b *sandbox) system(action, by nodeapi.Name, arguments func(*nodeapi.Packer)) {
	b.T.Helper()
	var p nodeapi.Packer
	arguments(&p)
	data, err := p.Bytes()
	box.Must(b.T, err)
	ctx, cancel := context.WithTimeout(b.T.Context(), time.Minute)
	defer cancel()
	pay := nodeapi.Action{Account: "eosio.null", Name: "nonce", Auth: []nodeapi.Permission{{Actor: "eosio", Name: "active"}}}
	call := nodeapi.Action{Account: "eosio", Name: action, Auth: []nodeapi.Permission{{Actor: by, Name: "active"}}, Data: data}
	if err := b.Transact(ctx, pay, call); err != nil {
		b.T.Fatalf("%s: %v", action, err)
	}
}

// TestFinalizerSetupOnTheSystemContract breaks everything that actfinkey needs, and repairs one thing after the other. Each
// must be named before any key is switched. Finally the active key passes over the holder's, which is not registered.
func TestFinalizerSetupOnTheSystemContract(t *testing.T) {
	b := systemChain(t)
	bp, m1, m2, m3 := nodeapi.Name(b.Producer), b.Get("m1"), b.Get("m2"), b.Get("m3")
	limit := func(action nodeapi.Name, weight uint64) {
		b.system(action, "eosio", func(p *nodeapi.Packer) { p.Name(bp); p.Uint8(1); p.Uint64(weight) })
	}
	const unlimited = math.MaxUint64
	key := regexp.MustCompile(`PUB_BLS_[^=]+`).FindString(kit.ReadFile(t, filepath.Join(m2.Home, "template.ini")))
	b.noAlert(m3, "finalizer")

	b.system("delfinkey", bp, func(p *nodeapi.Packer) { p.Name(bp); p.String(key) })
	b.system("unlinkauth", bp, func(p *nodeapi.Packer) { p.Name(bp); p.Name("eosio"); p.Name("actfinkey") })
	limit("setacctcpu", 0)
	b.Stop(m3) // a start checks at once
	b.startMember(m3)
	b.alarmed(m1, 2*time.Minute, "member m2 has no registered finalizer key")
	b.alarmed(m1, time.Minute, "mybp@finkey is not linked")
	b.system("linkauth", bp, func(p *nodeapi.Packer) { p.Name(bp); p.Name("eosio"); p.Name("actfinkey"); p.Name("finkey") })
	b.alarmed(m1, time.Minute, "too little CPU")
	limit("setacctnet", 0)
	limit("setacctcpu", unlimited)
	b.alarmed(m1, time.Minute, "too little NET")
	limit("setacctnet", unlimited)
	b.noAlert(m1, "cannot switch")
	if b.voter() != m1 {
		t.Fatal("a check changed the active key")
	}

	b.AwaitHealthy()
	b.holds(m2)
	b.Stop(m1)
	if got := b.voter(); got != m3 {
		t.Errorf("the key of %s is active, want that of m3", got.ID)
	}
	b.finalAgain()
}
