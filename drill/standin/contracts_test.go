package standin

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"roundtable/chain/abi"
	"roundtable/chain/k1"
	"roundtable/node/nodeapi"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// encoded returns an action of bp@jobs, encoded with the built-in ABI.
func encoded(t *testing.T, account, name, data string) nodeapi.Action {
	t.Helper()
	contract, err := abi.Parse(packABI(account))
	noError(t, err)
	dataType, ok := contract.Action(name)
	if !ok {
		t.Fatalf("%s has no action %s", account, name)
	}
	packed, err := dataType.Encode([]byte(data))
	noError(t, err)
	auth := []nodeapi.Permission{{Actor: "bp", Name: "jobs"}}
	return nodeapi.Action{Account: nodeapi.Name(account), Name: nodeapi.Name(name), Auth: auth, Data: packed}
}

func TestCooldowns(t *testing.T) {
	c := &controller{genesis: &genesis{}, sched: &schedule{}}
	for slots, a := range map[uint32]nodeapi.Action{
		2 * 86400: encoded(t, "eosio", "claimrewards", `{"owner":"bp"}`),
		2 * 55:    encoded(t, "delphioracle", "write", `{"owner":"bp","quotes":[{"value":1,"pair":"eosusd"}]}`),
	} {
		call := action{string(a.Account), string(a.Name), []permissionLevel{{"bp", "jobs"}}, a.Data}
		called := effects{}.with(transaction{actions: []action{call}}, 1)
		if c.refusal(effects{}, call, 1) != nil || c.refusal(called, call, 2+slots) != nil {
			t.Errorf("%s is refused when it is due", a.Name)
		}
		if c.refusal(called, call, 1+slots) == nil {
			t.Errorf("%s is accepted after exactly its pause", a.Name)
		}
	}
}

func TestATransferReachesTheProducerAndTakesEffectOnce(t *testing.T) {
	t.Parallel()
	key, err := k1.Generate(rand.Reader)
	noError(t, err)
	stranger, err := k1.Generate(rand.Reader)
	noError(t, err)
	g := writeGenesis(t)
	text, err := os.ReadFile(g)
	noError(t, err)
	text = fmt.Appendf(text[:len(text)-1], `,"sim_accounts":[{"name":"alice"},{"name":"bp",`+
		`"balance":15000,"permissions":[{"name":"jobs","key":%q,"links":["eosio.token::transfer"]}]}]}`, key.Public())
	noError(t, os.WriteFile(g, text, 0o600))
	producer, relay := newRig(t, "a", g, keyConfig), newRig(t, "b", g, keyConfig)
	producer.start("-e", "--genesis-json", g).produced(2)
	process := relay.start(args([]string{"-x", "--genesis-json", g}, peers(producer))...)
	process.stderr.wait(t, 4, `Received block`)

	var info nodeapi.Info
	_, body := relay.post("/v1/chain/get_info", "")
	noError(t, json.Unmarshal([]byte(body), &info))
	send := func(want string, info nodeapi.Info, lifetime time.Duration, key *k1.PrivateKey, a nodeapi.Action) string {
		t.Helper()
		signed, err := nodeapi.Sign(info, lifetime, key, a)
		noError(t, err)
		request, err := json.Marshal(map[string]nodeapi.Transaction{"transaction": signed})
		noError(t, err)
		if _, answer := relay.post("/v1/chain/send_transaction2", string(request)); !strings.Contains(answer, want) {
			t.Errorf("got %s, want %s", answer, want)
		}
		return signed.ID
	}
	pay := encoded(t, tokenAccount, "transfer", `{"from":"bp","to":"alice","quantity":"1.0000 SYS","memo":""}`)
	forked := info
	forked.LIBID = info.LIBID[:8] + strings.Repeat("0", 56)
	send("unsatisfied_authorization", info, time.Hour, stranger, pay)
	send("irrelevant_auth_exception", info, time.Hour, key, encoded(t, "eosmechanics", "cpu", `{}`))
	send("expired_tx_exception", info, 0, key, pay)
	send("invalid_ref_block_exception", forked, time.Hour, key, pay)
	id := send(`"except":null`, info, time.Hour, key, pay)
	send("tx_duplicate", info, time.Hour, key, pay)
	send("overdrawn balance", info, time.Minute, key, pay)

	num := info.HeadNum
	until(t, "the transfer in an irreversible block", func() bool {
		if relay.info().Lib <= num {
			return false
		}
		num++
		_, block := relay.post("/v1/chain/get_block", fmt.Sprintf(`{"block_num_or_id":%d}`, num))
		return strings.Contains(block, id)
	})
	process.term()
	relay.start(args([]string{"-x"}, peers(producer))...).stderr.wait(t, 4, `Received block`)
	send("tx_duplicate", info, time.Hour, key, pay)
	_, balance := relay.post("/v1/chain/get_currency_balance", `{"code":"eosio.token","account":"alice"}`)
	if balance != `["1.0000 SYS"]` {
		t.Errorf("after a restart, alice has %s", balance)
	}
}
