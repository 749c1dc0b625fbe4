package drill

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/node/nodeapi"
)

// The assembled contracts must match their sources.
func TestContractsAreAssembled(t *testing.T) {
	assembler, err := exec.LookPath("wat2wasm")
	if err != nil {
		t.Skip("no wat2wasm here (it comes with wabt)")
	}
	for name, code := range map[string][]byte{"boot": bootCode, "system": systemCode} {
		out := filepath.Join(t.TempDir(), name)
		if text, err := exec.Command(assembler, "contract/"+name+".wat", "-o", out).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		fresh, err := os.ReadFile(out)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(fresh, code) {
			t.Errorf("%s.wasm is not what %s.wat says; run: go generate ./drill", name, name)
		}
	}
}

// TestNewAccountAsRecorded compares with an action that a real nodeos accepted.
func TestNewAccountAsRecorded(t *testing.T) {
	const recorded = "0000000000ea3055000000008048af4101000000010002c0ded2bc1f1305fb0faac5e6c03ee3a1924234985427b6167ca569d13df435cf0100000001000000010002c0ded2bc1f1305fb0faac5e6c03ee3a1924234985427b6167ca569d13df435cf01000000"
	key, err := k1.ParsePublic("EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV")
	if err != nil {
		t.Fatal(err)
	}
	a, err := newAccount("carol", key)
	if err != nil || hex.EncodeToString(a.Data) != recorded {
		t.Errorf("%x, %v; recorded %s", a.Data, err, recorded)
	}
}

// TestBootstrap checks the requests sent to a node on which no change takes effect at once.
func TestBootstrap(t *testing.T) {
	s := realSandbox(t, Options{Producers: 3})
	var activated string
	var sent []string
	refuse, looks := true, 0
	fake := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch r.URL.Path {
		case "/v1/producer/get_supported_protocol_features":
			_, _ = io.WriteString(w, `[{"feature_digest":"aa01","specification":[{"name":"builtin_feature_codename","value":"GET_SENDER"}]},
				{"feature_digest":"aa00","specification":[{"name":"builtin_feature_codename","value":"PREACTIVATE_FEATURE"}]},
				{"feature_digest":"aa02","specification":[{"name":"builtin_feature_codename","value":"SAVANNA"}]}]`)
		case "/v1/producer/schedule_protocol_feature_activations":
			activated = string(body)
			_, _ = io.WriteString(w, `{"result":"ok"}`)
		case "/v1/chain/get_activated_protocol_features":
			name := "PREACTIVATE_FEATURE"
			if len(sent) > 0 {
				name = "SAVANNA"
			}
			_, _ = fmt.Fprintf(w, `{"activated_protocol_features":[{"specification":[{"name":"builtin_feature_codename","value":%q}]}]}`, name)
		case "/v1/chain/get_info":
			id := strings.Repeat("ab", 32)
			_, _ = fmt.Fprintf(w, `{"chain_id":%q,"last_irreversible_block_id":%q,"head_block_time":"2026-11-21T00:39:00.000"}`, id, id)
		case "/v1/chain/send_transaction2":
			if refuse = !refuse; !refuse { // it ran out of time
				http.Error(w, `{"code":500}`, http.StatusInternalServerError)
				return
			}
			var in struct {
				Transaction struct {
					Packed string `json:"packed_trx"`
				} `json:"transaction"`
			}
			_ = json.Unmarshal(body, &in)
			sent = append(sent, in.Transaction.Packed)
			w.WriteHeader(http.StatusAccepted)
			_, _ = io.WriteString(w, "{}")
		case "/v1/chain/get_finalizer_info":
			if looks++; looks < 3 {
				_, _ = io.WriteString(w, `{"active_finalizer_policy":null}`)
				return
			}
			_, _ = io.WriteString(w, `{"active_finalizer_policy":{"threshold":2}}`)
		case "/v1/chain/get_producer_schedule":
			_, _ = io.WriteString(w, `{"active":{"version":1,"producers":[{"producer_name":"mybp"},{"producer_name":"alder"},{"producer_name":"aspen"}]}}`)
		}
	}))
	defer fake.Close()
	s.others.http = fake.Listener.Addr().(*net.TCPAddr).Port
	if err := s.bootstrap(t.Context()); err != nil {
		t.Fatal(err)
	}
	if activated != `{"protocol_features_to_activate":["aa00"]}` {
		t.Errorf("activated %s", activated)
	}
	if len(sent) != 3 {
		t.Fatalf("%d transactions", len(sent))
	}
	// Each policy has the member's own key and the rest's two, of which two are enough.
	for i, m := range s.Members {
		want, err := packPolicy([]policyEntry{{"mybp", m.finalizer}, s.others.finalizers[0], s.others.finalizers[1]})
		if err != nil || want[0] != 2 {
			t.Fatal(want[0], err)
		}
		if n := strings.Count(sent[1], hex.EncodeToString(want)); i == 0 && n != 2 || i > 0 && n != 1 {
			t.Errorf("the policy of %s was sent %d times", m.ID, n)
		}
	}
	for i, part := range []string{hex.EncodeToString(bootCode), hex.EncodeToString(systemCode)} {
		if !strings.Contains(sent[i], part) {
			t.Errorf("transaction %d lacks its contract", i+1)
		}
	}
	if !strings.Contains(sent[0], "aa01aa02") {
		t.Error("the other protocol features are not activated")
	}
	if prods, _ := s.producersAction(s.Schedule()); !strings.Contains(sent[2], hex.EncodeToString(prods.Data)) {
		t.Error("the last transaction does not set the producers")
	}
}

// realSandbox creates a sandbox for a program that is not the stand-in.
func realSandbox(t *testing.T, o Options) *Sandbox {
	t.Helper()
	o.Dir = t.TempDir()
	o.Nodeos = filepath.Join(o.Dir, "nodeos")
	if err := os.WriteFile(o.Nodeos, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := NewSandbox(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestChooseChain(t *testing.T) {
	if s := realSandbox(t, Options{}); s.Producer != "eosio" || s.others != nil || s.genesisKey() != s.key {
		t.Errorf("one producer: %s, and a rest: %v", s.Producer, s.others != nil)
	}
	for _, o := range []Options{{Savanna: true}, {Wire: true}, {Producers: 2}} {
		s := realSandbox(t, o)
		if s.Producer != "mybp" || len(s.others.finalizers) != 2 || s.genesisKey() == s.key ||
			s.Members[0].finalizer.Public == "" {
			t.Errorf("%+v: %s, %d finalizers", o, s.Producer, len(s.others.finalizers))
		}
		config := s.others.config(s)
		if strings.Contains(config, "producer-name = bp") || strings.Contains(config, s.key.Export()) {
			t.Error("the rest can sign for our producer")
		}
	}
	if _, err := NewSandbox(Options{Dir: t.TempDir(), Nodeos: os.Args[0], Baseline: Keepalived}); err == nil {
		t.Error("a baseline on a real nodeos")
	}
}

// envNodeos names the environment variable with the path of a real nodeos, for the tests that need one.
const envNodeos = "ROUNDTABLE_TEST_NODEOS"

// TestBootstrapNodeos bootstraps a chain on a real nodeos, and then activates another finalizer key as a manager would.
func TestBootstrapNodeos(t *testing.T) {
	path := os.Getenv(envNodeos)
	if path == "" {
		t.Skip(envNodeos + " names no real nodeos")
	}
	s, err := NewSandbox(Options{Dir: t.TempDir(), Nodeos: path, Producers: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Kill(); err != nil {
			t.Error(err)
		}
	}()
	if err := s.openOthers(); err != nil {
		t.Fatal(err)
	}
	active := func() string {
		var f nodeapi.Finalizers
		if err := s.get(t.Context(), s.others.NodeHTTP()+"/v1/chain/get_finalizer_info", &f); err != nil {
			t.Fatal(err)
		}
		if f.Active.Threshold != 2 || len(f.Active.Finalizers) != 3 || f.Active.Finalizers[0].Description != s.Producer {
			t.Fatalf("%+v", f.Active)
		}
		return f.Active.Finalizers[0].PublicKey
	}
	if key := active(); key != s.Members[0].finalizer.Public {
		t.Errorf("%s is active", key)
	}
	var data nodeapi.Packer
	data.Name(nodeapi.Name(s.Producer))
	data.String(s.Members[1].finalizer.Public)
	packed, err := data.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	act := nodeapi.Action{Account: systemAccount, Name: "actfinkey",
		Auth: []nodeapi.Permission{{Actor: nodeapi.Name(s.Producer), Name: activationPermission}}, Data: packed}
	if err := s.pushWithKey(t.Context(), s.others.activationKey, s.others.Member, act); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := Poll(ctx, 100*time.Millisecond, func(context.Context) error {
		if key := active(); key != s.Members[1].finalizer.Public {
			return errors.New(key + " is still active")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	act.Name = "setfinalizer"
	if err := s.pushWithKey(t.Context(), s.others.activationKey, s.others.Member, act); err == nil {
		t.Error("the permission allows more than actfinkey")
	}
}
