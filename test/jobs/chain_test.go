package jobs

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/chain/abi"
	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// token is 1 SYS in the chain's units.
const token = 10_000

// realCluster starts a cluster on a real chain with the system contract, and gives that chain what the stand-in's has:
// the account alice, the permissions of jobs, and a market for powerup. option is for the members' nodes; "": none.
func realCluster(t *testing.T, option string) cluster {
	t.Helper()
	nodeos, contracts := os.Getenv("ROUNDTABLE_TEST_NODEOS"), os.Getenv("ROUNDTABLE_TEST_CONTRACTS")
	if nodeos == "" || contracts == "" {
		t.Skip("needs ROUNDTABLE_TEST_NODEOS and ROUNDTABLE_TEST_CONTRACTS")
	}
	c := newCluster(t, drill.Options{Nodeos: nodeos, Contracts: withShortDay(t, contracts), Producers: 4})
	c.AddNodeArgs(func(*drill.Member) []string { return strings.Fields(option) })
	box.Must(t, c.Start())
	c.Eventually(5*time.Minute, "instant finality", func(ctx context.Context) error {
		var info nodeapi.Info
		err := c.ask(ctx, "get_info", nil, &info)
		if err == nil && (info.HeadNum-info.LIBNum > 3 || info.HeadProducer != c.Producer) {
			err = fmt.Errorf("%+v", info)
		}
		return err
	})
	c.Eventually(patience, "a whole cluster", c.Settle)

	const delegated = `{"threshold":1,"keys":[],"waits":[],"accounts":[[["eosio","active"],1]]}`
	c.transact(c.action("eosio", "newaccount", "eosio", `["eosio","alice",`+delegated+","+delegated+"]"),
		c.action("eosio", "buyrambytes", "eosio", `["eosio","alice",20000]`),
		c.action("eosio", "buyrambytes", "eosio", fmt.Sprintf(`["eosio",%q,40000]`, c.Producer)),
		c.action("eosio", "buyrambytes", "eosio", `["eosio","eosio.reserv",20000]`),
		c.action("eosio", "delegatebw", "eosio", `["eosio","alice","200.0000 SYS","200.0000 SYS",false]`))
	c.permit(c.Producer, "jobs.key", "eosio claimrewards", "eosio voteproducer", "eosio powerup", "eosio.token transfer")
	c.permit("alice", "payee.key", "eosio.token transfer")
	c.send("eosio", "delegatebw", "eosio", fmt.Sprintf(`["eosio",%q,"100000.0000 SYS","100000.0000 SYS",true]`, c.Producer))
	const market = `{"current_weight_ratio":10000000000000,"target_weight_ratio":10000000000000,"exponent":1,
		"assumed_stake_weight":10000000000,"decay_secs":86400,"min_price":"1000.0000 SYS","max_price":"1000.0000 SYS"}`
	c.send("eosio", "cfgpowerup", "eosio", `[[`+market+","+market+`,1,"0.0001 SYS"]]`)
	return c
}

// withShortDay copies the contracts, and cuts the system contract's wait before a claim from a day to a minute. That
// wait begins with a producer's registration.
func withShortDay(t *testing.T, contracts string) string {
	t.Helper()
	longerThan := func(d time.Duration) string { // in WebAssembly: i64.const, padded to six bytes, and i64.gt_s
		code := binary.AppendUvarint([]byte{0x42}, uint64(d.Microseconds())|1<<42)
		code[6] &^= 0x80
		return string(code[:7]) + "\x55"
	}
	dir := t.TempDir()
	box.Must(t, os.CopyFS(dir, os.DirFS(contracts)))
	path := filepath.Join(dir, "eosio.system", "eosio.system.wasm")
	code, day := kit.ReadFile(t, path), longerThan(24*time.Hour)
	if n := strings.Count(code, day); n != 1 {
		t.Fatalf("%s has %d comparisons with a day, want 1", path, n)
	}
	kit.WriteFile(t, path, strings.Replace(code, day, longerThan(time.Minute), 1))
	return dir
}

// permit gives an account the permission jobs with a new key, and links it to actions, given as "CONTRACT ACTION".
func (c cluster) permit(account, keyFile string, links ...string) {
	c.T.Helper()
	key, err := k1.Generate(rand.Reader)
	box.Must(c.T, err)
	kit.WriteFile(c.T, filepath.Join(c.JobsDir(), keyFile), key.Export())
	c.send("eosio", "updateauth", account, fmt.Sprintf(`[%q,"jobs","active",[1,[[%q,1]],[],[]]]`, account, key.Public()))
	for _, link := range links {
		contract, action, _ := strings.Cut(link, " ")
		c.send("eosio", "linkauth", account, fmt.Sprintf(`[%q,%q,%q,"jobs"]`, account, contract, action))
	}
}

// action encodes an action of an account's active permission with the contract's ABI.
func (c cluster) action(contract, name, by, data string) nodeapi.Action {
	c.T.Helper()
	var answer struct{ ABI string }
	box.Must(c.T, c.ask(c.T.Context(), "get_raw_abi", map[string]string{"account_name": contract}, &answer))
	raw, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(answer.ABI, "="))
	box.Must(c.T, err)
	parsed, err := abi.Parse(raw)
	box.Must(c.T, err)
	dataType, _ := parsed.Action(name)
	packed, err := dataType.Encode([]byte(data))
	box.Must(c.T, err)
	auth := []nodeapi.Permission{{Actor: nodeapi.Name(by), Name: "active"}}
	return nodeapi.Action{Account: nodeapi.Name(contract), Name: nodeapi.Name(name), Auth: auth, Data: packed}
}

// transact sends a transaction to a real chain, and waits until the members' nodes have it.
func (c cluster) transact(actions ...nodeapi.Action) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), patience)
	defer cancel()
	box.Must(c.T, c.Transact(ctx, actions...))
	box.AwaitSlot(drill.SlotNow() + 3)
}

func (c cluster) send(contract, name, by, data string) {
	c.T.Helper()
	c.transact(c.action(contract, name, by, data))
}

// ask calls the chain API of a node outside the cluster, or of a member if ours is the only producer.
func (c cluster) ask(ctx context.Context, method string, query, answer any) error {
	at := c.Rest()
	if at == nil {
		at = c.Running()
	}
	api, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(at.NodeHTTP(), "http://")})
	if err != nil {
		return err
	}
	defer api.Close()
	return api.Call(ctx, "/v1/chain/"+method, query, answer)
}

func (c cluster) readBalance(ctx context.Context, account string) (int64, error) {
	var assets []string
	err := c.ask(ctx, "get_currency_balance", map[string]string{"code": "eosio.token", "account": account}, &assets)
	if err != nil || len(assets) == 0 {
		return 0, err
	}
	return strconv.ParseInt(strings.NewReplacer(".", "", " SYS", "").Replace(assets[0]), 10, 64)
}

func (c cluster) balance(account string) (units int64) {
	c.T.Helper()
	c.Eventually(patience, "the balance of "+account, func(ctx context.Context) (err error) {
		units, err = c.readBalance(ctx, account)
		return err
	})
	return units
}

// expectBalance checks an account's tokens, after a transaction that is under way has had time to arrive.
func (c cluster) expectBalance(account string, want int64) {
	c.T.Helper()
	c.Eventually(patience, "the balance of "+account, func(ctx context.Context) error {
		units, err := c.readBalance(ctx, account)
		if err == nil && units < want {
			err = fmt.Errorf("it is %d, want %d", units, want)
		}
		return err
	})
	box.AwaitSlot(drill.SlotNow() + 4)
	if got := c.balance(account); got != want {
		c.T.Errorf("%s has %d, want %d", account, got, want)
	}
	c.T.Logf("%s has %d.%04d SYS", account, want/token, want%token)
}

// cpuTime returns the microseconds that an account has left.
func (c cluster) cpuTime(account string) int64 {
	c.T.Helper()
	var answer struct {
		Limit struct{ Available json.Number } `json:"cpu_limit"`
	}
	box.Must(c.T, c.ask(c.T.Context(), "get_account", map[string]string{"account_name": account}, &answer))
	left, err := answer.Limit.Available.Int64()
	box.Must(c.T, err)
	return left
}
