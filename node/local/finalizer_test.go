package local

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/chain/k1"
	"roundtable/cluster/control"
	"roundtable/config"
	"roundtable/node/nodeapi"
)

// TestActivate sends actfinkey to a fake nodeos that returns the errors of the chain and of the public system contract.
func TestActivate(t *testing.T) {
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "actfinkey.key")
	if err := os.WriteFile(file, []byte(key.Export()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	refusal, packed := "", ""
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/chain/get_info" {
			id := strings.Repeat("ab", 32)
			_, _ = fmt.Fprintf(w, `{"chain_id":%q,"head_block_time":"2026-12-20T17:00:00.000","last_irreversible_block_id":%q}`, id, id)
			return
		}
		var in struct {
			Transaction struct {
				Packed string `json:"packed_trx"`
			}
		}
		body, _ := io.ReadAll(r.Body)
		_ = json.Unmarshal(body, &in)
		packed = in.Transaction.Packed
		if refusal != "" {
			w.WriteHeader(http.StatusInternalServerError)
			_, _ = fmt.Fprintf(w, `{"code":500,"error":{"code":3050003,"name":"eosio_assert_message_exception","details":[{"message":%q}]}}`, refusal)
			return
		}
		w.WriteHeader(http.StatusAccepted)
		_, _ = io.WriteString(w, `{"transaction_id":"ab","processed":{"block_num":77}}`)
	}))
	defer srv.Close()
	client, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(srv.URL, "http://")})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	f, err := OpenFinalizer(config.Finalizer{Account: "alice", Permission: "finkey", KeyFile: file}, client)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Activate(t.Context(), "PUB_BLS_x"); err != nil {
		t.Fatal(err)
	}
	// eosio, actfinkey, alice@finkey; then 18 bytes: alice, and the key as text.
	const want = "0000000000ea3055" + "0000f00a4eb73232" + "01" + "0000000000855c34" + "000000007805a75b"
	if data := "12" + "0000000000855c34" + "09" + fmt.Sprintf("%x", "PUB_BLS_x"); !strings.Contains(packed, want+data) {
		t.Errorf("packed %s, want %s in it", packed, want+data)
	}
	for text, meaning := range map[string]string{
		"assertion failure with message: finalizer key was not registered: PUB_BLS_x":                                    "register it with regfinkey",
		"assertion failure with message: finalizer has not registered any finalizer keys":                                "register it with regfinkey",
		`action declares irrelevant authority '{"actor":"alice","permission":"finkey"}'; minimum authority is x`:         "alice@finkey is not linked",
		`transaction declares authority '{"actor":"alice","permission":"finkey"}', but does not have signatures for it.`: "does not have the key of alice@finkey",

		"action's authorizations include a non-existent permission: x":               "no permission alice@finkey",
		"billed CPU time (180 us) is greater than ... reached account cpu limit 0us": "too little CPU",
		"something else": "refuses actfinkey: something else",
	} {
		refusal = text
		if err := f.Activate(t.Context(), "PUB_BLS_x"); err == nil || !strings.Contains(err.Error(), meaning) ||
			strings.Contains(err.Error(), key.Export()) {
			t.Errorf("%s: %v", text, err)
		}
	}
	refusal = "assertion failure with message: finalizer key was already active: PUB_BLS_x"
	if err := f.Activate(t.Context(), "PUB_BLS_x"); !errors.Is(err, control.ErrActive) {
		t.Error(err)
	}

	if f, err := OpenFinalizer(config.Finalizer{Permission: "actfinkey"}, client); f != nil || err != nil {
		t.Errorf("without a key: %v, %v", f, err)
	}
	if err := os.WriteFile(file, []byte(key.Export()+"\n"+key.Export()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenFinalizer(config.Finalizer{Account: "alice", Permission: "finkey", KeyFile: file}, client); err == nil || !strings.Contains(err.Error(), "has 2 keys") || strings.Contains(err.Error(), key.Export()) {
		t.Errorf("two keys: %v", err)
	}
}
