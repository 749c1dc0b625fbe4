package nodeapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

// Registration requests the signing keys that a producer has registered with the system contract (regproducer or
// regproducer2). The keys take effect in the next schedule that the contract proposes. found is false if the account is
// not an active candidate, or if the chain has no such contract. For an unregistered account (unregprod), p has only
// its name.
func (c *Client) Registration(ctx context.Context, name string) (p Producer, found bool, err error) {
	var answer struct {
		Rows []struct {
			Owner     string          `json:"owner"`
			Key       string          `json:"producer_key"`
			Authority json.RawMessage `json:"producer_authority"`
			Active    json.RawMessage `json:"is_active"` // nodeos prints a bool as 0 or 1
		} `json:"rows"`
	}
	err = c.read(ctx, "/v1/chain/get_table_rows", struct {
		JSON    bool   `json:"json"`
		KeyType string `json:"key_type"` // otherwise an all-digit name is read as a number
		TableQuery
	}{true, "name", TableQuery{Code: "eosio", Scope: "eosio", Table: "producers", Lower: name, Upper: name, Limit: 1}}, &answer)
	if errors.Is(err, ErrNoTable) {
		return Producer{}, false, nil
	}
	if err != nil || len(answer.Rows) == 0 {
		return Producer{}, false, err
	}
	row := answer.Rows[0]
	switch active := string(row.Active); {
	case row.Owner != name:
		return Producer{}, false, nil
	case active == "0" || active == "false":
		return Producer{Name: name}, false, nil
	}
	if len(row.Authority) > 0 {
		if err := json.Unmarshal(fmt.Appendf(nil, `{"authority":%s}`, row.Authority), &p); err != nil {
			return Producer{}, false, fmt.Errorf("nodeos: parse the registration of %s: %w", name, err)
		}
	}
	if len(p.Keys) == 0 { // older rows have only a key
		p = Producer{Threshold: 1, Keys: []string{row.Key}}
	}
	p.Name = name
	return p, true, nil
}
