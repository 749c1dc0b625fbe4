package reader

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// The key of the only finalizer: the number 1, and so the curve's generator.
const (
	finalizerSecret = "AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAABtas2"
	finalizerPublic = "u8Yi2wrwOvvvGnr5P-hVbFisGxc_Ok6hBbl0l0-MaMMPrKlPjGOVJpTXlzGn0_EX4ef" +
		"FRikjqgzkioiiRMc80O2zBCzLGNsA9grQ1ZXg9fzkih107TCeoPGgquOB9LMI5cHh5w"
)

var asSystem = []nodeapi.Permission{{Actor: "eosio", Name: "active"}}

// realChain is a cluster of real nodes with readers.
type realChain struct {
	*box.Box
	nodeos   string
	readers  []*rig
	producer *nodeapi.Client
	key      *k1.PrivateKey
}

// newRealChain starts a chain with one producing node and eosio.token. It is without Savanna, so that the readers can
// watch the transition. Each section has more keys for one reader's [reader].
func newRealChain(t *testing.T, sections ...string) *realChain {
	t.Helper()
	nodeos, contracts := realNodeos(t)
	b := box.New(t, built, drill.Options{Managers: 1, Readers: len(sections), Nodeos: nodeos})
	key, err := k1.ParsePrivate(strings.TrimSpace(setup.Load(t, b.KeyFile())))
	box.Must(t, err)
	c := &realChain{Box: b, nodeos: nodeos, producer: nodeClient(t, b.Members[0]), key: key}

	template := filepath.Join(b.Members[0].Home, "template.ini")
	kit.WriteFile(t, template, "signature-provider = PUB_BLS_"+finalizerPublic+"=KEY:PVT_BLS_"+finalizerSecret+"\n")
	box.EditConfig(t, b.Members[0], map[string]string{`\[node\]\n`: fmt.Sprintf("[node]\nconfig_template = %q\n", template)})
	for _, m := range b.Managers() {
		box.EditConfig(t, m, map[string]string{`producers = .*`: `producers = ["alice", "eosio"]`})
	}
	for i, m := range b.Readers {
		box.EditConfig(t, m, map[string]string{`\[reader\]\n`: "[reader]\n" + sections[i]})
		c.readers = append(c.readers, &rig{Box: b, reader: m, url: "http://" + m.Firehose(), client: h2Client(t, nil)})
	}
	b.Up()
	box.Must(t, b.SettleReaders(t.Context()))
	box.Must(t, b.DeployToken(t.Context(), contracts))
	return c
}

func realNodeos(t *testing.T) (nodeos, contracts string) {
	t.Helper()
	nodeos, contracts = os.Getenv("ROUNDTABLE_TEST_NODEOS"), os.Getenv("ROUNDTABLE_TEST_CONTRACTS")
	if nodeos == "" || contracts == "" {
		t.Skip("needs ROUNDTABLE_TEST_NODEOS and ROUNDTABLE_TEST_CONTRACTS")
	}
	return nodeos, contracts
}

func nodeClient(t *testing.T, m *drill.Member) *nodeapi.Client {
	t.Helper()
	client, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(m.NodeHTTP(), "http://")})
	box.Must(t, err)
	t.Cleanup(client.Close)
	return client
}

func (c *realChain) send(ctx context.Context, at nodeapi.Info, actions ...nodeapi.Action) error {
	signed, err := nodeapi.Sign(at, time.Minute, c.key, actions...)
	if err == nil {
		_, err = c.producer.SendTransaction(ctx, signed)
	}
	return err
}

// transact sends a transaction until it is accepted: on a busy machine, transactions run out of time.
func (c *realChain) transact(actions ...nodeapi.Action) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), patience)
	defer cancel()
	box.Must(c.T, drill.Poll(ctx, time.Second, func(ctx context.Context) error {
		info, err := c.producer.Info(ctx)
		if err != nil {
			return err
		}
		return c.send(ctx, info, actions...)
	}))
}

// pay sends up to perSecond token transfers until the test ends. Those that the producer refuses are dropped.
func (c *realChain) pay(perSecond int) {
	const senders = 16
	ctx, tick := c.T.Context(), time.NewTicker(time.Second/time.Duration(perSecond))
	var (
		wg    sync.WaitGroup
		count atomic.Int64
	)
	c.T.Cleanup(func() { wg.Wait(); tick.Stop() })
	for range senders {
		wg.Go(func() {
			var info nodeapi.Info
			for {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
				if time.Since(info.HeadTime.Time) > 10*time.Second {
					info, _ = c.producer.Info(ctx)
				}
				_ = c.send(ctx, info, transfer(strconv.FormatInt(count.Add(1), 10)))
			}
		})
	}
}

func transfer(memo string) nodeapi.Action {
	return action("eosio.token", "transfer", func(p *nodeapi.Packer) {
		p.Name("eosio")
		p.Name("alice")
		p.Uint64(1)
		p.Raw([]byte("\x04SYS\x00\x00\x00\x00"))
		p.String(memo)
	})
}

func action(account, name nodeapi.Name, pack func(*nodeapi.Packer)) nodeapi.Action {
	var p nodeapi.Packer
	pack(&p)
	data, _ := p.Bytes() // all names are valid
	return nodeapi.Action{Account: account, Name: name, Auth: asSystem, Data: data}
}

// setCode gives the system account one of the drill's contracts.
func (c *realChain) setCode(name string) nodeapi.Action {
	code := kit.ReadFile(c.T, filepath.Join("..", "..", "drill", "contract", name+".wasm"))
	return action("eosio", "setcode", func(p *nodeapi.Packer) {
		p.Name("eosio")
		p.Uint16(0) // type and version of the virtual machine
		p.Blob([]byte(code))
	})
}

// prepareSavanna activates every protocol feature and makes alice a second producer. Finality then lags by dozens of
// blocks, and the transition takes as many.
func (c *realChain) prepareSavanna() {
	c.T.Helper()
	const preactivate = "PREACTIVATE_FEATURE"
	var features []nodeapi.Feature
	box.Must(c.T, c.producer.Call(c.T.Context(), "/v1/producer/get_supported_protocol_features", struct{}{}, &features))
	var others []byte
	for _, f := range features {
		if f.Name() == preactivate {
			request := map[string][]string{"protocol_features_to_activate": {f.Digest}}
			const path = "/v1/producer/schedule_protocol_feature_activations"
			box.Must(c.T, c.producer.Call(c.T.Context(), path, request, nil))
			continue
		}
		digest, err := hex.DecodeString(f.Digest)
		box.Must(c.T, err)
		others = append(others, digest...)
	}
	c.awaitFeature(preactivate)
	c.transact(c.setCode("boot"), action("eosio", "activate", func(p *nodeapi.Packer) { p.Raw(others) }))
	c.awaitFeature("SAVANNA")

	c.transact(c.setCode("system"), action("eosio", "setprods", func(p *nodeapi.Packer) {
		p.Len(2)
		for _, name := range []nodeapi.Name{"alice", "eosio"} {
			p.Name(name)
			p.Len(0)    // the only kind of authority
			p.Uint32(1) // its threshold
			p.Len(1)
			p.Key(c.key.Public())
			p.Uint16(1)
		}
	}))
	c.Eventually(patience, "two producers", func(ctx context.Context) error {
		s, err := c.producer.Schedule(ctx)
		if err == nil && len(s.Active.Names()) != 2 {
			err = fmt.Errorf("the producers are %v", s.Active.Names())
		}
		return err
	})
}

// setFinalizer begins the transition to Savanna.
func (c *realChain) setFinalizer() {
	c.T.Helper()
	const checksum = 4
	point, err := base64.RawURLEncoding.DecodeString(finalizerPublic)
	box.Must(c.T, err)
	c.transact(action("eosio", "setfinalizer", func(p *nodeapi.Packer) {
		p.Uint64(1) // the threshold
		p.Len(1)
		p.String("eosio")
		p.Uint64(1) // its weight
		p.Blob(point[:len(point)-checksum])
	}))
}

func (c *realChain) awaitFinalizers() {
	c.T.Helper()
	c.Eventually(2*patience, "a finalizer policy", func(ctx context.Context) error {
		var info struct {
			Policy struct{ Generation int } `json:"active_finalizer_policy"`
		}
		err := c.producer.Call(ctx, "/v1/chain/get_finalizer_info", struct{}{}, &info)
		if err == nil && info.Policy.Generation == 0 {
			err = errors.New("there is none")
		}
		return err
	})
}

func (c *realChain) awaitFeature(name string) {
	c.T.Helper()
	c.Eventually(patience, name, func(ctx context.Context) error {
		active, err := c.producer.ActivatedFeatures(ctx)
		if err == nil && !slices.ContainsFunc(active, func(f nodeapi.Feature) bool { return f.Name() == name }) {
			err = errors.New("it is not active")
		}
		return err
	})
}

func (c *realChain) snapshot() nodeapi.Snapshot {
	c.T.Helper()
	s, err := c.producer.CreateSnapshot(c.T.Context())
	box.Must(c.T, err)
	return s
}
