package local

import (
	"crypto/rand"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/chain/k1"
	"roundtable/config"
	"roundtable/node/nodeapi"
)

// A job refuses a key that also controls the account, and [finalizer] reports it.
func TestFinalizerReportsAKeyThatControlsTheAccount(t *testing.T) {
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(key.Export()), 0o600); err != nil {
		t.Fatal(err)
	}
	permission := func(name string) string {
		return fmt.Sprintf(`{"perm_name":%q,"required_auth":{"threshold":1,"keys":[{"key":%q,"weight":1}]}}`,
			name, key.Public().Modern())
	}
	activeDelegatesTo := func(actor string) string {
		return fmt.Sprintf(`{"perm_name":"active","required_auth":{"threshold":1,`+
			`"accounts":[{"permission":{"actor":%q,"permission":"finkey"},"weight":1}]}}`, actor)
	}
	for name, permissions := range map[string]string{
		"control": permission("finkey"),
		"active":  permission("finkey") + "," + permission("active"),
		"owner":   permission("finkey") + "," + permission("owner"),

		"active, through finkey": permission("finkey") + "," + activeDelegatesTo("alice"),
		"active, through bob":    permission("finkey") + "," + activeDelegatesTo("bob"),
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(&finkeyChain{
				rows:     [][2]string{{"alice", "PUB_BLS_1"}, {"alice", "PUB_BLS_2"}},
				accounts: map[string]string{"alice": permissions, "bob": permission("finkey")},
			})
			defer server.Close()
			client, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(server.URL, "http://")})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			f := &keyActivator{client: client, cfg: config.Finalizer{Account: "alice", Permission: "finkey", KeyFile: file}}
			_, problem, err := f.Check(t.Context(), []string{"PUB_BLS_1", "PUB_BLS_2"})
			if err != nil || (problem == "") != (name == "control") {
				t.Errorf("problem %q, error %v", problem, err)
			}
		})
	}
}
