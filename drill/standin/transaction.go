package standin

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
)

// sendTransaction answers send_transaction2. Actions of the built-in contracts go into a block. eosio::actfinkey
// imitates the system contract's change of the finalizer policy by writing the key to the sim-finalizers file, without
// checking signatures. Any other action does nothing.
func (n *Node) sendTransaction(body []byte) response {
	if !n.opts.flag("api-accept-transactions") {
		return failure(500, "Internal Service Error", 3110001, "missing_chain_api_plugin_exception",
			"Missing Chain API Plugin",
			httpDetail{"This node refuses transactions: api-accept-transactions = false", "chain_plugin.cpp", 1210, "validate"})
	}
	return n.transact(body, false)
}

// computeTransaction answers compute_transaction: nothing changes, and a rejection is reported inside a successful
// response.
func (n *Node) computeTransaction(body []byte) response { return n.transact(body, true) }

// chainRefusal is the exception that rejects a transaction.
type chainRefusal struct {
	code                int64
	name, what, message string
}

func contractRefusal(message string) *chainRefusal {
	return &chainRefusal{3050003, "eosio_assert_message_exception", "eosio_assert_message assertion failure",
		"assertion failure with message: " + message}
}

func (n *Node) transact(body []byte, dry bool) response {
	var in struct {
		Transaction signedTransaction `json:"transaction"`
	}
	var t transaction
	err := json.Unmarshal(body, &in)
	if err == nil {
		t, err = in.Transaction.unpack()
	}
	if err != nil {
		return failure(400, "Invalid Request", 3010010, "packed_transaction_type_exception", "Invalid packed transaction",
			httpDetail{err.Error(), "chain_plugin.cpp", 0, "send_transaction2"})
	}
	var r *chainRefusal
	if slices.ContainsFunc(t.actions, builtInAction) {
		r = n.admit(t, nil, dry)
	}
	for _, a := range t.actions {
		if r == nil && a.account == "eosio" && a.name == "actfinkey" {
			r = n.actfinkey(a.data, dry)
		}
	}
	status := 202
	except := "null"
	if dry {
		status = 200
	}
	switch {
	case r != nil && dry:
		except = fmt.Sprintf(`{"code":%d,"name":%q,"message":%q,"stack":[{"format":"${s}","data":{"s":%s}}]}`,
			r.code, r.name, r.what, quoteJSON(r.message))
	case r != nil:
		return failure(500, "Internal Service Error", r.code, r.name, r.what, httpDetail{r.message, "wasm_interface.cpp", 0, "apply"})
	}
	const answer = `{"transaction_id":"%s","processed":{"block_num":%d,"except":%s}}`
	return response{status: status, body: fmt.Sprintf(answer, t.id, n.chain.head.num+1, except)}
}

func (n *Node) actfinkey(data []byte, dry bool) *chainRefusal {
	const cutOff = "the actfinkey data is truncated"
	if len(data) < 9 {
		return contractRefusal(cutOff)
	}
	length, size := binary.Uvarint(data[8:])
	if size <= 0 || length != uint64(len(data)-8-size) {
		return contractRefusal(cutOff)
	}
	f := n.chain.finalizers
	key := string(data[8+size:])
	name := ""
	c := f.contract()
	for _, k := range c.policy() {
		if nameValue(k.name) == binary.LittleEndian.Uint64(data) {
			name = k.name
		}
	}
	if slices.ContainsFunc(c.lines("+unlinked", 1), func(args []string) bool { return args[0] == name }) {
		return &chainRefusal{3090005, "irrelevant_auth_exception", "Irrelevant authority included", "action declares irrelevant authority"}
	}
	if why := c.refusal(name, key); why != "" {
		return contractRefusal(why)
	}
	if dry {
		return nil
	}
	if err := f.propose(name, key, n.chain.head.num); err != nil {
		return contractRefusal(err.Error())
	}
	return nil
}
