package jobs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
)

// permit creates the producer's permission unreg, and links it to unregprod.
func permit(b *box.Box, key k1.PublicKey) {
	b.T.Helper()
	producer := nodeapi.Name(b.Producer)
	var update, link nodeapi.Packer
	for _, name := range []nodeapi.Name{producer, "unreg", "active"} {
		update.Name(name)
	}
	update.Uint32(1) // the threshold
	update.Len(1)
	update.Key(key)
	update.Uint16(1) // its weight
	update.Len(0)    // no accounts
	update.Len(0)    // no waits
	for _, name := range []nodeapi.Name{producer, "eosio", "unregprod", "unreg"} {
		link.Name(name)
	}
	action := func(name nodeapi.Name, p *nodeapi.Packer) nodeapi.Action {
		data, err := p.Bytes()
		box.Must(b.T, err)
		return nodeapi.Action{Account: "eosio", Name: name, Auth: []nodeapi.Permission{{Actor: producer, Name: "active"}}, Data: data}
	}
	ctx, cancel := context.WithTimeout(b.T.Context(), lastresortPatience)
	defer cancel()
	box.Must(b.T, b.Transact(ctx, action("updateauth", &update), action("linkauth", &link)))
}

// The outside API is a real nodeos with the other producers. There are four in all, so that finality survives ours.
func TestUnregprodOnTheSystemContract(t *testing.T) {
	nodeos, contracts := os.Getenv("ROUNDTABLE_TEST_NODEOS"), os.Getenv("ROUNDTABLE_TEST_CONTRACTS")
	if nodeos == "" || contracts == "" {
		t.Skip("needs ROUNDTABLE_TEST_NODEOS and ROUNDTABLE_TEST_CONTRACTS")
	}
	b := box.New(t, built, drill.Options{Nodeos: nodeos, Contracts: contracts, Producers: 4})
	box.Must(t, b.Start())
	outside, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(b.Rest().NodeHTTP(), "http://")})
	box.Must(t, err)
	defer outside.Close()
	b.Eventually(5*time.Minute, "instant finality", func(ctx context.Context) error {
		f, err := outside.FinalizerInfo(ctx)
		if err == nil && (f.Active == nil || len(f.Active.Finalizers) != 4) {
			err = fmt.Errorf("the policy is %+v", f.Active)
		}
		return err
	})
	info, err := outside.Info(t.Context())
	box.Must(t, err)
	key, err := k1.Generate(rand.Reader)
	box.Must(t, err)
	permit(b, key.Public())

	survivor := b.Members[0]
	for _, m := range b.Members {
		box.Must(t, b.KillMember(t.Context(), m))
	}
	configure(b, survivor, b.Rest().NodeHTTP(), info.ChainID, key)
	box.Must(t, b.StartMember(survivor))
	awaitMetric(b, survivor, "roundtable_last_resort_ready", 1)
	awaitMetric(b, survivor, "roundtable_last_resort_sent_total", 1)
	b.Eventually(lastresortPatience, "the end of the registration", func(ctx context.Context) error {
		_, registered, err := outside.Registration(ctx, b.Producer)
		if registered {
			return errors.New("the producer is still registered")
		}
		return err
	})
}
