package standin

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/chain/abi"
	"roundtable/node/nodeapi"
)

// The built-in contracts imitate just enough of the real ones to test jobs: their actions' fields, and the errors that
// a job must handle.

const (
	tokenAccount = "eosio.token"
	tokenSymbol  = 4 | 'S'<<8 | 'Y'<<16 | 'S'<<24
	tokenUnit    = 10_000
	reward       = 100 * tokenUnit
)

// contracts maps each account to its ABI's structs, as "NAME FIELD:TYPE...". Every struct except "quote" is an action.
var contracts = map[string][]string{
	"eosio": {
		"claimrewards owner:name", "voteproducer voter:name proxy:name producers:name[]", "unregprod producer:name",
		"powerup payer:name receiver:name days:uint32 net_frac:int64 cpu_frac:int64 max_payment:asset",
	},
	tokenAccount:   {"transfer from:name to:name quantity:asset memo:string"},
	"delphioracle": {"write owner:name quotes:quote[]", "quote value:uint64 pair:name"},
	"eosmechanics": {"cpu"},
}

// cooldowns lists the actions that an account must not repeat too soon.
var cooldowns = map[string]struct {
	period  time.Duration
	refusal string
}{
	"claimrewards": {24 * time.Hour, "already claimed rewards within past day"},
	"write":        {55 * time.Second, "can only call every 55 seconds"},
}

func builtInAction(a action) bool {
	return a.name != "quote" &&
		slices.ContainsFunc(contracts[a.account], func(s string) bool { return strings.Fields(s)[0] == a.name })
}

// effects holds the state changes made by a branch's transactions since genesis. It is immutable once attached to a
// block, so blocks without transactions share their parent's value.
type effects struct {
	Balances map[string]int64  `json:"balances,omitempty"` // balance change, by account
	Called   map[string]uint32 `json:"called,omitempty"`   // by "ACTION ACCOUNT": the slot of the last call
	Recent   map[Hash]int64    `json:"recent,omitempty"`   // transactions that have not expired, with their expiry
}

// with returns the effects after applying transaction t in the given slot.
func (e effects) with(t transaction, slot uint32) effects {
	next := effects{map[string]int64{}, map[string]uint32{}, map[Hash]int64{t.id: t.expires.Unix()}}
	maps.Copy(next.Balances, e.Balances)
	maps.Copy(next.Called, e.Called)
	maps.Copy(next.Recent, e.Recent)
	maps.DeleteFunc(next.Recent, func(_ Hash, expires int64) bool { return expires < slotStart(slot).Unix() })
	for _, a := range t.actions {
		if !builtInAction(a) {
			continue
		}
		args := a.arguments()
		next.Called[a.name+" "+args.caller] = slot
		switch a.name {
		case "transfer":
			next.Balances[args.caller] -= args.amount
			next.Balances[args.to] += args.amount
		case "claimrewards":
			next.Balances[args.caller] += reward
		case "powerup":
			next.Called["powered "+args.to] = slot
		}
	}
	return next
}

// after returns the effects after applying block b. Its producer has already validated the transactions.
func (e effects) after(b *Block) effects {
	for _, s := range b.Sent {
		if t, err := s.unpack(); err == nil {
			e = e.with(t, b.Slot)
		}
	}
	return e
}

// arguments holds the relevant fields of a built-in action.
type arguments struct {
	caller string // the account that must authorize the action
	to     string
	amount int64
	symbol uint64
	err    error
}

func (a action) arguments() (args arguments) {
	r := unpacker{rest: a.data}
	args.caller = a.account
	if a.name != "cpu" {
		args.caller = r.name()
	}
	if a.name == "powerup" {
		args.to = r.name()
	}
	if a.name == "transfer" {
		args.to = r.name()
		args.amount = int64(r.uint64()) // an asset's amount is signed
		args.symbol = r.uint64()
		r.take(r.length())
	}
	args.err = r.err
	return args
}

// execute returns the effects after applying a transaction, or the reason for rejecting it in that slot.
func (c *controller) execute(e effects, t transaction, slot uint32) (effects, *chainRefusal) {
	switch _, duplicate := e.Recent[t.id]; {
	case t.expires.Before(slotStart(slot)):
		return e, &chainRefusal{3040005, "expired_tx_exception", "Expired Transaction",
			"expired transaction " + t.id.String()}
	case duplicate:
		return e, duplicateRefusal(t.id)
	}
	for _, a := range t.actions {
		if r := c.refusal(e, a, slot); r != nil {
			return e, r
		}
		e = e.with(transaction{id: t.id, expires: t.expires, actions: []action{a}}, slot)
	}
	return e, nil
}

// refusal returns the error with which the contract rejects an action, or nil.
func (c *controller) refusal(e effects, a action, slot uint32) *chainRefusal {
	if !builtInAction(a) {
		return nil
	}
	args := a.arguments()
	last, called := e.Called[a.name+" "+args.caller]
	cooldown, hasCooldown := cooldowns[a.name]
	from, _ := c.account(args.caller)
	_, receiverExists := c.account(args.to)
	byCaller := slices.ContainsFunc(a.auth, func(l permissionLevel) bool { return l.actor == args.caller })
	switch {
	case args.err != nil:
		return contractRefusal("datastream attempted to read past the end")
	case !byCaller:
		return &chainRefusal{3090004, "missing_auth_exception", "Missing required authority",
			"missing authority of " + args.caller}
	case hasCooldown && called && slotStart(slot).Sub(slotStart(last)) <= cooldown.period:
		return contractRefusal(cooldown.refusal)
	case a.name != "transfer":
		return nil
	case args.to == args.caller:
		return contractRefusal("cannot transfer to self")
	case !receiverExists:
		return contractRefusal("to account does not exist")
	case args.amount <= 0:
		return contractRefusal("must transfer positive quantity")
	case args.symbol != tokenSymbol:
		return contractRefusal("symbol precision mismatch")
	case from.Balance+e.Balances[args.caller] < args.amount:
		return contractRefusal("overdrawn balance")
	}
	return nil
}

func (n *Node) getRawABI(body []byte) response {
	var q struct {
		Name string `json:"account_name"`
	}
	_ = json.Unmarshal(body, &q) // an absent name is an unknown account
	if _, ok := n.chain.account(q.Name); !ok {
		return unknownAccount(q.Name, "get_raw_abi")
	}
	abi := base64.StdEncoding.EncodeToString(packABI(q.Name))
	return ok200(fmt.Sprintf(`{"account_name":%q,"abi":%q}`, q.Name, abi))
}

// actionsJSON lists a transaction's actions as get_block does. Data that no ABI describes stays hex.
func (s signedTransaction) actionsJSON() string {
	t, _ := s.unpack() // already validated: it is in a block
	var actions []string
	for _, a := range t.actions {
		data := fmt.Appendf(nil, `"%x"`, a.data)
		if contract, err := abi.Parse(packABI(a.account)); err == nil && builtInAction(a) {
			fields, _ := contract.Action(a.name)
			if decoded, err := fields.AppendJSON(nil, a.data); err == nil {
				data = decoded
			}
		}
		actions = append(actions, fmt.Sprintf(`{"account":%q,"name":%q,"data":%s}`, a.account, a.name, data))
	}
	return strings.Join(actions, ",")
}

// packABI returns the binary ABI of a built-in contract, or nil for any other account.
func packABI(account string) []byte {
	structs := contracts[account]
	if structs == nil {
		return nil
	}
	var p nodeapi.Packer
	var actions []string
	p.String("eosio::abi/1.0")
	p.Len(0) // no aliases
	p.Len(len(structs))
	for _, s := range structs {
		words := strings.Fields(s)
		p.String(words[0])
		p.String("") // no base
		p.Len(len(words) - 1)
		for _, field := range words[1:] {
			name, kind, _ := strings.Cut(field, ":")
			p.String(name)
			p.String(kind)
		}
		if builtInAction(action{account: account, name: words[0]}) {
			actions = append(actions, words[0])
		}
	}
	p.Len(len(actions))
	for _, name := range actions {
		p.Name(nodeapi.Name(name))
		p.String(name)
		p.String("") // no Ricardian contract
	}
	p.Raw([]byte{0, 0, 0, 0}) // no tables, clauses, error messages or extensions
	packed, _ := p.Bytes()    // the names are valid
	return packed
}

// cpu returns an account's remaining CPU time in microseconds, which is low unless it was powered up.
func (e effects) cpu(account string) int {
	if _, powered := e.Called["powered "+account]; powered {
		return 1_000_000
	}
	return 1000
}

// active returns a producer's is_active field, which unregprod clears.
func (e effects) active(producer string) int {
	if _, unregistered := e.Called["unregprod "+producer]; unregistered {
		return 0
	}
	return 1
}

// producerRows returns the producers table in --sim-table format, or "" if the genesis has no accounts.
func (c *controller) producerRows() string {
	if len(c.genesis.accounts) == 0 {
		return ""
	}
	var text strings.Builder
	for _, name := range c.sched.names {
		fmt.Fprintf(&text, `{"code":"eosio","scope":"eosio","table":"producers","key":%q,`+
			`"row":{"owner":%[1]q,"is_active":%d}}`+"\n", name, c.head.effects.active(name))
	}
	return text.String()
}
