package nodeapi

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"time"

	"roundtable/chain/authority"
)

// Transaction is a signed transaction in nodeos' format; Sign creates one.
type Transaction struct {
	ID      string    `json:"-"` // 64 hex digits
	Expires time.Time `json:"-"` // no block with a later timestamp can contain it

	Signatures  []string `json:"signatures"`
	Compression string   `json:"compression"`
	Packed      string   `json:"packed_trx"` // hex
}

// SendTransaction submits a transaction, which the node executes immediately and then relays to its peers. It returns
// the number of the block in which it was executed. That block is unfinished and may be discarded, so success means
// "accepted", not "confirmed". To confirm a transaction, check its effect.
//
// The same transaction may be resent until it expires: ErrDuplicateTransaction means that this node already has it, in
// a block or pending. After ErrExpiredTransaction, sign a new one. Any other *APIError means that the chain rejected
// it, with the reason in Message.
func (c *Client) SendTransaction(ctx context.Context, t Transaction) (block uint32, err error) {
	in := struct {
		Trace       bool        `json:"return_failure_trace"` // if true, a failed transaction gets status 202
		Transaction Transaction `json:"transaction"`
	}{false, t}
	var answer struct {
		Processed struct {
			Block uint32 `json:"block_num"`
		} `json:"processed"`
	}
	err = c.read(ctx, "/v1/chain/send_transaction2", in, &answer)
	return answer.Processed.Block, err
}

// ComputeTransaction executes a transaction on the node and discards its effects. A rejection is an *APIError, as with
// SendTransaction. nodeos checks linkauth and bills CPU and NET, but does not require the signatures.
func (c *Client) ComputeTransaction(ctx context.Context, t Transaction) error {
	const path = "/v1/chain/compute_transaction"
	in := struct {
		Transaction Transaction `json:"transaction"`
	}{t}
	var answer struct {
		Processed struct {
			Except *exception `json:"except"`
		} `json:"processed"`
	}
	if err := c.read(ctx, path, in, &answer); err != nil {
		return err
	}
	if e := answer.Processed.Except; e != nil {
		return &APIError{Path: path, Status: http.StatusOK, Code: e.Code, Name: e.Name, What: e.Message, Message: e.detail()}
	}
	return nil
}

// exception is an error in a transaction's trace.
type exception struct {
	Code    int    `json:"code"`
	Name    string `json:"name"`
	Message string `json:"message"`
	Stack   []struct {
		Format string                     `json:"format"` // has ${name} placeholders for Data
		Data   map[string]json.RawMessage `json:"data"`
	} `json:"stack"`
}

func (e *exception) detail() string {
	for _, entry := range e.Stack {
		if entry.Format == "" {
			continue
		}
		return os.Expand(entry.Format, func(name string) (text string) {
			if json.Unmarshal(entry.Data[name], &text) != nil {
				return string(entry.Data[name])
			}
			return text
		})
	}
	return e.Message
}

// Authority lists the keys and accounts that may act for a permission if their combined weight reaches the threshold.
type Authority struct {
	Threshold int `json:"threshold"`
	Keys      []struct {
		Key    string `json:"key"`
		Weight int    `json:"weight"`
	} `json:"keys"`
	Accounts []struct {
		Permission struct {
			Actor string `json:"actor"`
			Name  string `json:"permission"`
		} `json:"permission"`
		Weight int `json:"weight"`
	} `json:"accounts"`
}

// Permissions returns the permissions of an account by name; ErrNoTable means that the account does not exist.
func (c *Client) Permissions(ctx context.Context, account string) (map[string]Authority, error) {
	answer, err := authority.Get(ctx, c, account)
	if err != nil {
		return nil, err
	}
	all := map[string]Authority{}
	for _, p := range answer.Permissions {
		all[p.Name] = Authority(p.Authority)
	}
	return all, nil
}
