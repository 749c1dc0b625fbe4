package standin

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"roundtable/chain/k1"
)

// account is an entry of "sim_accounts" in genesis.json. A producer's owner and active keys are its block signing keys;
// other accounts use the genesis key.
type account struct {
	Name        string       `json:"name"`
	Balance     int64        `json:"balance"` // in 0.0001 SYS
	Permissions []permission `json:"permissions"`
}

// permission is a single-key child of the active permission.
type permission struct {
	Name  string   `json:"name"`
	Key   string   `json:"key"`
	Links []string `json:"links"` // CONTRACT::ACTION
}

// permissionLevel is a permission that an action declares.
type permissionLevel struct{ actor, permission string }

// account looks up a genesis account, a producer or a contract.
func (c *controller) account(name string) (account, bool) {
	if i := slices.IndexFunc(c.genesis.accounts, func(a account) bool { return a.Name == name }); i >= 0 {
		return c.genesis.accounts[i], true
	}
	_, producer := c.sched.auths[name]
	return account{Name: name}, (producer && name != "") || contracts[name] != nil
}

// permissionsJSON returns the extra permissions for get_account, each preceded by a comma.
func (a account) permissionsJSON() string {
	var text strings.Builder
	for _, p := range a.Permissions {
		var links []string
		for _, l := range p.Links {
			contract, action, _ := strings.Cut(l, "::")
			links = append(links, fmt.Sprintf(`{"account":%s,"action":%s}`, quoteJSON(contract), quoteJSON(action)))
		}
		fmt.Fprintf(&text, `,{"perm_name":%s,"parent":"active","required_auth":{"threshold":1,`+
			`"keys":[{"key":%s,"weight":1}],"accounts":[],"waits":[]},"linked_actions":[%s]}`,
			quoteJSON(p.Name), quoteJSON(p.Key), strings.Join(links, ","))
	}
	return text.String()
}

// authorize checks that each declared permission is linked to its action. Except in a dry run, it also requires a
// signature for each permission and rejects extra signatures.
func (c *controller) authorize(t transaction, dry bool) *chainRefusal {
	signers := c.signers(t)
	used := map[k1.PublicKey]bool{}
	for _, a := range t.actions {
		if r := c.authorizeAction(a, signers, used, dry); r != nil {
			return r
		}
	}
	if !dry && len(used) < len(signers) {
		return &chainRefusal{3090002, "tx_irrelevant_sig", "Irrelevant signature included",
			"transaction bears irrelevant or duplicate signatures"}
	}
	return nil
}

// authorizeAction authorizes one action, and records the keys it needed in the used map.
func (c *controller) authorizeAction(a action, signers []k1.PublicKey, used map[k1.PublicKey]bool, dry bool) *chainRefusal {
	for _, l := range a.auth {
		actor, exists := c.account(l.actor)
		i := slices.IndexFunc(actor.Permissions, func(p permission) bool { return p.Name == l.permission })
		declared := fmt.Sprintf(`{"actor":%q,"permission":%q}`, l.actor, l.permission)
		keys := c.sched.auth(l.actor).keys
		switch {
		case !exists || (i < 0 && l.permission != "active" && l.permission != "owner"):
			return &chainRefusal{3040000, "transaction_exception", "Transaction exception",
				"action's authorizations include a non-existent permission: " + declared}
		case i < 0:
		case !slices.Contains(actor.Permissions[i].Links, a.account+"::"+a.name):
			return &chainRefusal{3090005, "irrelevant_auth_exception", "Irrelevant authority included",
				"action declares irrelevant authority '" + declared + "'"}
		default:
			key, _ := k1.ParsePublic(actor.Permissions[i].Key) // an invalid key matches no signature
			keys = []k1.PublicKey{key}
		}
		if signed := slices.IndexFunc(keys, func(key k1.PublicKey) bool { return slices.Contains(signers, key) }); signed >= 0 {
			used[keys[signed]] = true
		} else if !dry {
			return &chainRefusal{3090003, "unsatisfied_authorization",
				"The signatures fall short of the declared authority",
				"transaction declares authority '" + declared + "', but does not have signatures for it"}
		}
	}
	return nil
}

func unknownAccount(name, method string) response {
	return failure(400, "Account lookup", 3060002, "account_query_exception", "Account Query Exception",
		httpDetail{"unable to retrieve account info (unknown key: (0 " + name + "))", "chain_plugin.cpp", 2579, method})
}

// getCurrencyBalance supports only eosio.token's SYS token.
func (n *Node) getCurrencyBalance(body []byte) response {
	var q struct {
		Code    string `json:"code"`
		Account string `json:"account"`
	}
	if json.Unmarshal(body, &q) != nil || q.Code != tokenAccount {
		return unknownAccount(q.Code, "get_currency_balance")
	}
	a, _ := n.chain.account(q.Account)
	change, changed := n.chain.head.effects.Balances[q.Account]
	if !changed && a.Balance == 0 {
		return ok200(`[]`)
	}
	balance := a.Balance + change
	return ok200(fmt.Sprintf(`["%d.%04d SYS"]`, balance/tokenUnit, balance%tokenUnit))
}
