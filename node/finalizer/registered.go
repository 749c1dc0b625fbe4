package finalizer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"roundtable/node/nodeapi"
)

// Registered reads an account's keys from the table finkeys, or all keys if account is "". It returns nil if the system
// contract's ABI has no such table.
func Registered(ctx context.Context, c *nodeapi.Client, account string) (map[string]bool, error) {
	keys := map[string]bool{}
	for q := (nodeapi.TableQuery{Code: "eosio", Scope: "eosio", Table: "finkeys", Limit: 200}); ; {
		page, err := c.TableRows(ctx, q)
		if errors.Is(err, nodeapi.ErrNoTable) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		for _, text := range page.Rows {
			var row struct {
				Account string `json:"finalizer_name"`
				Key     string `json:"finalizer_key"`
			}
			if err := json.Unmarshal(text, &row); err != nil {
				return nil, fmt.Errorf("a row of the table finkeys: %w", err)
			}
			if row.Key == "" {
				return nil, nil // another contract's table of that name
			}
			if account == "" || row.Account == account {
				keys[strings.TrimRight(row.Key, "=")] = true
			}
		}
		if !page.More {
			return keys, nil
		}
		if page.Next == q.Lower {
			return nil, fmt.Errorf("nodeos keeps returning the same page of the finkeys table, at row %q", q.Lower)
		}
		q.Lower = page.Next
	}
}
