package local

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/chain/k1"
	"roundtable/config"
	"roundtable/node/nodeapi"
)

// finkeyChain answers the requests of a check as nodeos does. It serves one row of finkeys a page.
type finkeyChain struct {
	rows     [][2]string       // account and key; the first is alice's active one
	accounts map[string]string // their permissions, as JSON
	noTable  bool
	noAction bool
	except   [2]string // name and message of an exception that ends every dry run
}

func (c *finkeyChain) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Account     string `json:"account_name"`
		Lower       int    `json:"lower_bound,string"`
		Transaction struct {
			Packed string `json:"packed_trx"`
		}
	}
	body, _ := io.ReadAll(r.Body)
	_ = json.Unmarshal(body, &in) // an empty lower_bound is not a number
	fail := func(name string) {
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = fmt.Fprintf(w, `{"error":{"name":%q,"details":[{"message":"refused"}]}}`, name)
	}
	switch path := strings.TrimPrefix(r.URL.Path, "/v1/chain/"); {
	case path == "get_info":
		_, _ = fmt.Fprintf(w, `{"chain_id":%q,"head_block_time":"2026-12-20T17:00:00.000","last_irreversible_block_id":%[1]q}`,
			strings.Repeat("ab", 32))
	case path == "get_account" && c.accounts[in.Account] == "":
		fail("account_query_exception")
	case path == "get_account":
		_, _ = fmt.Fprintf(w, `{"permissions":[%s]}`, c.accounts[in.Account])
	case path == "get_table_rows" && c.noTable:
		fail("contract_table_query_exception")
	case path == "get_table_rows":
		row := c.rows[in.Lower]
		_, _ = fmt.Fprintf(w, `{"rows":[{"finalizer_name":%q,"finalizer_key":%q}],"more":%v,"next_key":"%d"}`,
			row[0], row[1], in.Lower+1 < len(c.rows), in.Lower+1)
	case path == "compute_transaction":
		except := "null"
		if e := c.execute(in.Transaction.Packed); e[0] != "" {
			except = fmt.Sprintf(`{"name":%q,"stack":[{"format":"${s} (${n})","data":{"s":%q,"n":7}}]}`, e[0], e[1])
		}
		_, _ = fmt.Fprintf(w, `{"processed":{"except":%s}}`, except)
	default:
		fail("a check must not call " + path)
	}
}

func (c *finkeyChain) execute(packed string) [2]string {
	const assertion = "eosio_assert_message_exception"
	i := slices.IndexFunc(c.rows, func(row [2]string) bool {
		return row[0] == "alice" && strings.Contains(packed, hex.EncodeToString([]byte(row[1])))
	})
	switch {
	case c.noAction:
		return [2]string{}
	case i < 0:
		return [2]string{assertion, "finalizer key was not registered"}
	case i == 0:
		return [2]string{assertion, "finalizer key was already active"}
	}
	return c.except
}

func TestCheckFinalizer(t *testing.T) {
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	permission := func(name string, threshold int, members string) string {
		return fmt.Sprintf(`{"perm_name":%q,"required_auth":{"threshold":%d,%s}}`, name, threshold, members)
	}
	ours := fmt.Sprintf(`"keys":[{"key":%q,"weight":1}]`, key.Public().Modern())
	refuse := func(name, message string) func(*finkeyChain, string) {
		return func(c *finkeyChain, _ string) { c.except = [2]string{name, message} }
	}
	for _, c := range []struct {
		name, problem, unknown string
		change                 func(c *finkeyChain, keyFile string)
	}{
		{name: "all is well"},
		{name: "no table", change: func(c *finkeyChain, _ string) { c.noTable = true }},
		{name: "delegated", change: func(c *finkeyChain, _ string) {
			const bob = `"accounts":[{"permission":{"actor":"bob","permission":"ops"},"weight":1}]`
			c.accounts["alice"] = permission("finkey", 1, bob)
			c.accounts["bob"] = permission("ops", 1, ours)
		}},
		{name: "no account", problem: "no account", change: func(c *finkeyChain, _ string) { c.accounts = nil }},
		{name: "no permission", problem: "no permission alice@finkey", change: func(c *finkeyChain, _ string) {
			c.accounts["alice"] = permission("active", 1, ours)
		}},
		{name: "one key is not enough", problem: "does not have the key", change: func(c *finkeyChain, _ string) {
			c.accounts["alice"] = permission("finkey", 2, ours)
		}},
		{name: "another key", problem: "does not have the key", change: func(_ *finkeyChain, file string) {
			other, _ := k1.Generate(rand.Reader)
			_ = os.WriteFile(file, []byte(other.Export()), 0o600)
		}},
		{name: "no key file", problem: "finalizer.key_file", change: func(_ *finkeyChain, file string) { _ = os.Remove(file) }},
		{name: "no action", problem: "no actfinkey action", change: func(c *finkeyChain, _ string) {
			c.noTable, c.noAction = true, true
		}},
		{name: "no link", change: refuse("irrelevant_auth_exception", "irrelevant authority"),
			problem: "actfinkey: cleos set action permission alice eosio actfinkey finkey -p alice@active"},
		{name: "no CPU", problem: "too little CPU", change: refuse("tx_cpu_usage_exceeded", "reached account cpu limit")},
		{name: "no NET", problem: "too little NET", change: refuse("tx_net_usage_exceeded", "net usage is too high")},
		{name: "assertion", problem: "actfinkey: closed (7)", change: refuse("eosio_assert_message_exception", "closed")},
		{name: "a busy node", unknown: "too long", change: refuse("tx_cpu_usage_exceeded", "executing for too long")},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "key")
			if err := os.WriteFile(file, []byte(key.Export()), 0o600); err != nil {
				t.Fatal(err)
			}
			chain := &finkeyChain{
				rows:     [][2]string{{"alice", "PUB_BLS_1"}, {"bob", "PUB_BLS_2"}, {"alice", "PUB_BLS_3"}},
				accounts: map[string]string{"alice": permission("finkey", 1, ours)},
			}
			srv := httptest.NewServer(chain)
			defer srv.Close()
			client, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(srv.URL, "http://")})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			f := &keyActivator{client: client, cfg: config.Finalizer{Account: "alice", Permission: "finkey", KeyFile: file}}
			if c.change != nil {
				c.change(chain, file)
			}
			unregistered, problem, err := f.Check(t.Context(), []string{"PUB_BLS_1", "PUB_BLS_2", "PUB_BLS_3", "PUB_BLS_4"})
			if (err == nil) != (c.unknown == "") || err != nil && !strings.Contains(err.Error(), c.unknown) {
				t.Fatalf("error %v, want %q", err, c.unknown)
			}
			if (problem == "") != (c.problem == "") || !strings.Contains(problem, c.problem) {
				t.Errorf("problem %q, want %q", problem, c.problem)
			}
			if !chain.noAction && !slices.Equal(unregistered, []string{"PUB_BLS_2", "PUB_BLS_4"}) {
				t.Errorf("unregistered: %q", unregistered)
			}
		})
	}
}
