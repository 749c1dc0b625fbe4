package jobs

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"

	"roundtable/chain/k1"
	"roundtable/node/nodeapi"
)

// outside is a public API. Its blocks and schedule are those of a node outside the cluster. It plays the system
// contract itself, which simnodeos lacks.
type outside struct {
	*httptest.Server
	t                 *testing.T
	producer, chainID string
	key               k1.PublicKey
	unregistered      atomic.Bool
	received          atomic.Int32
}

func newOutside(t *testing.T, nodeAddr, producer, chainID string, key k1.PublicKey) *outside {
	o := &outside{t: t, producer: producer, chainID: chainID, key: key}
	mux := http.NewServeMux()
	mux.Handle("/", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: nodeAddr})
	}})
	mux.HandleFunc("/v1/chain/get_account", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"account_name":%q,"permissions":[{"perm_name":"unreg","parent":"active",
			"required_auth":{"threshold":1,"keys":[{"key":%q,"weight":1}]},
			"linked_actions":[{"account":"eosio","action":"unregprod"}]}]}`, producer, key)
	})
	mux.HandleFunc("/v1/chain/get_table_rows", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"rows":[{"owner":%q,"is_active":%v}]}`, producer, !o.unregistered.Load())
	})
	mux.HandleFunc("/v1/chain/send_transaction2", o.receive)
	o.Server = httptest.NewServer(mux)
	t.Cleanup(o.Close)
	return o
}

// receive accepts exactly one action, unregprod, signed with the key.
func (o *outside) receive(w http.ResponseWriter, r *http.Request) {
	o.received.Add(1)
	var in struct{ Transaction nodeapi.Transaction }
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil || len(in.Transaction.Signatures) != 1 {
		o.t.Errorf("not a signed transaction: %+v, %v", in, err)
		return
	}
	var p nodeapi.Packer
	p.Len(1)
	p.Name("eosio")
	p.Name("unregprod")
	p.Len(1)
	p.Name(nodeapi.Name(o.producer))
	p.Name("unreg")
	p.Len(8)
	p.Name(nodeapi.Name(o.producer))
	p.Len(0)
	actions, _ := p.Bytes()
	chainID, _ := hex.DecodeString(o.chainID)
	packed, _ := hex.DecodeString(in.Transaction.Packed)
	signature, _ := k1.ParseSignature(in.Transaction.Signatures[0])
	signer, err := k1.Recover(sha256.Sum256(slices.Concat(chainID, packed, make([]byte, sha256.Size))), signature)
	if err != nil || signer != o.key || !bytes.HasSuffix(packed, actions) {
		o.t.Errorf("%x, signed by %s: %v", packed, signer, err)
		return
	}
	o.unregistered.Store(true)
	fmt.Fprint(w, "{}")
}
