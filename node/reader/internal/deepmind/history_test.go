package deepmind_test

import (
	"fmt"
	"testing"

	"roundtable/node/reader/internal/readertest"
)

func v(n int) []byte { return abiWith(fmt.Sprint("v", n)) }

// histories begin at block 9 with the ABI v(1). Each act in them is decoded with the ABI of that number, or with none.
var histories = []struct {
	name  string
	write func(*script)
	want  []int
}{
	{"a change lasts", func(s *script) {
		s.block(10, act, setabi("app", v(2)), act)
		s.block(11, act)
	}, []int{1, 2, 2}},

	{"a fork takes back its changes", func(s *script) {
		s.block(10, setabi("app", v(2)))
		s.block(11, setabi("app", v(3)), setabi("app", v(4)))
		s.block(12, setabi("app", v(5)), act)
		s.switchFork()
		s.block(11, act)
		s.switchFork()
		s.block(10, act)
	}, []int{5, 2, 1}},

	{"a fork takes back a first ABI", func(s *script) {
		other := action{account: "other", name: "act"}
		s.block(10, setabi("other", v(2)), other)
		s.switchFork()
		s.block(10, other)
	}, []int{2, 0}},

	{"a fork above the irreversible block", func(s *script) {
		s.block(10, setabi("app", v(2)))
		s.lib = 10
		s.block(11, setabi("app", v(3)))
		s.switchFork()
		s.block(11, act)
	}, []int{2}},

	{"a block starts again", func(s *script) {
		s.start(10)
		s.apply(trace{actions: []action{setabi("app", v(2)), act}})
		s.work("a")
		s.block(10, act)
	}, []int{1}},

	{"a fork switch interrupts a block", func(s *script) {
		s.block(10, setabi("app", v(2)))
		s.start(11)
		s.apply(trace{actions: []action{setabi("app", v(3))}})
		s.work("a")
		s.switchFork()
		s.block(10, act)
	}, []int{1}},

	{"a restart interrupts a block", func(s *script) {
		s.start(10)
		s.apply(trace{actions: []action{setabi("app", v(2))}})
		s.work("a")
		s.restart(9, v(1))
		s.block(10, act)
	}, []int{1}},

	{"a fork reaches back before a restart", func(s *script) {
		s.block(10, setabi("app", v(2)))
		s.restart(10, v(2))
		s.block(11, act)
		s.switchFork()
		s.block(10, act)
	}, []int{2, 1}},

	{"a replay from before the irreversible block", func(s *script) {
		s.block(10, setabi("app", v(2)))
		s.lib = 10
		s.block(11, setabi("app", v(3)))
		s.restart(9, v(1))
		s.block(10, act)
	}, []int{1}},

	{"a restart after a gap", func(s *script) {
		s.block(10, setabi("other", v(2)))
		s.restart(50, v(3))
		s.block(51, act, action{account: "other", name: "act"})
	}, []int{3, 0}},

	{"an interrupted list of ABIs", func(s *script) {
		s.line("DEEP_MIND_VERSION spring 1 0")
		s.line("ABIDUMP START 9 0")
		s.restart(9, v(2))
		s.block(10, act)
	}, []int{2}},

	{"an ABI is removed or broken", func(s *script) {
		s.block(10, setabi("app", nil), act, setabi("app", v(2)), act, setabi("app", []byte("rubbish")), act)
	}, []int{0, 2, 0}},

	{"only the system's own setabi counts", func(s *script) {
		notification, foreign, unfinished := setabi("app", v(2)), setabi("app", v(3)), setabi("app", v(4))
		notification.receiver, foreign.account, unfinished.unfinished = "other", "other", true
		s.start(10)
		s.apply(trace{actions: []action{notification, foreign, act}})
		s.apply(trace{status: hardFail, failed: true, actions: []action{unfinished, broken}})
		s.accept()
	}, []int{1, 1}},
}

func TestActionsUseTheABIInForce(t *testing.T) {
	for _, c := range histories {
		t.Run(c.name, func(t *testing.T) {
			s := started(v(1))
			c.write(s)
			want := make([]string, len(c.want))
			for i, n := range c.want {
				if n != 0 {
					want[i] = fmt.Sprintf(`{"v%d":7}`, n)
				}
			}
			equal(t, "JSON", actionJSON(s.decode(t)...), want)
		})
	}
}

func TestAChangeInTheMiddleOfATransaction(t *testing.T) {
	s := started(v(1))
	s.start(10)
	s.implicitOp("onblock", act)
	s.line("DB_OP INS 0 alice app app rows a 07")
	s.deferredOp("CREATE", 0, transactionOf(act))
	s.deferredOp("CANCEL", 2, transactionOf(act))
	// The change is created last, but executed second.
	returning, change := action{account: "app", name: "act", result: []byte{8}}, setabi("app", v(2))
	before, after := returning, returning
	before.sequence, change.sequence, after.sequence = 1, 2, 3
	s.apply(trace{actions: []action{before, after, change}})
	s.apply(trace{actions: []action{setabi("app", v(3))}})
	s.accept()

	b := s.decode(t)[0]
	got := b.UnfilteredTransactionTraces[0]
	equal(t, "actions", actionJSON(b), []string{`{"v1":7}`, `{"v2":7}`})
	equal(t, "results", []string{got.ActionTraces[0].JsonReturnValue, got.ActionTraces[2].JsonReturnValue},
		[]string{`{"v1":8}`, `{"v2":8}`})
	equal(t, "deferred transactions", []string{
		got.DtrxOps[0].Transaction.Transaction.Actions[0].JsonData,
		got.DtrxOps[1].Transaction.Transaction.Actions[0].JsonData,
	}, []string{`{"v1":7}`, `{"v2":7}`})
	equal(t, "row", got.DbOps[0].NewDataJson, `{"v2":7}`)
	equal(t, "implicit transaction", b.UnfilteredImplicitTransactionOps[0].Transaction.Transaction.Actions[0].JsonData,
		`{"v3":7}`)
}

func TestDataThatDoesNotFitHasNoJSON(t *testing.T) {
	s := started(abiOf(structDef{"s", "n", "uint16"}))
	s.start(10)
	s.line("DB_OP UPD 0 alice:alice app app rows a 07:0700")
	s.line("DB_OP UPD 0 alice:alice app app rows a 0700:07")
	s.apply(trace{actions: []action{{account: "app", name: "act", result: []byte{1, 0}}}})
	s.accept()
	got := s.traces(t)[0]
	equal(t, "JSON", []string{
		got.ActionTraces[0].Action.JsonData, got.ActionTraces[0].JsonReturnValue,
		got.DbOps[0].OldDataJson, got.DbOps[0].NewDataJson, got.DbOps[1].OldDataJson, got.DbOps[1].NewDataJson,
	}, []string{"", `{"n":1}`, "", `{"n":7}`, `{"n":7}`, ""})
}

func TestTokenTransfersNeedNoABI(t *testing.T) {
	data := packed{}.name("alice").name("bob").u64(15000).raw([]byte("\x04EOS\x00\x00\x00\x00")).text("hi")
	s := started(nil)
	s.block(10, action{account: "eosio.token", name: "transfer", data: data},
		action{account: "other.token", name: "transfer", data: data})
	got := s.traces(t)
	equal(t, "JSON", []string{got[0].ActionTraces[0].Action.JsonData, got[1].ActionTraces[0].Action.JsonData},
		[]string{`{"from":"alice","to":"bob","quantity":"1.5000 EOS","memo":"hi"}`, ""})
}

func TestTheStateDoesNotGrowWithIrreversibleChanges(t *testing.T) {
	size := func(blocks uint32) int {
		s := started(v(100))
		for i := range blocks {
			s.lib = 198 + i
			s.restart(199+i, v(int(100+i)))
			s.block(200+i, setabi("app", v(int(101+i))))
		}
		written := save(t, feed(t, s.Bytes()))
		return len(written.state) + len(written.abis)
	}
	equal(t, "size after 200 changes", size(200), size(20))
}

func (s *script) genesis() {
	const limit = `{"target":1,"max":2,"periods":3,"max_multiplier":4,` +
		`"contract_rate":{"numerator":5,"denominator":6},"expand_rate":{"numerator":7,"denominator":8}}`
	s.line(`RLIMIT_OP CONFIG INS {"cpu_limit_parameters":%s,"net_limit_parameters":%[1]s,`+
		`"account_cpu_usage_average_window":9,"account_net_usage_average_window":10}`, limit)
	s.usage("eosio")
	s.line("RAM_OP 0 eosio account add newaccount eosio 2724 2724")
	s.restart(1, nil)
}

func (s *script) activate() {
	s.line(`FEATURE_OP ACTIVATE %064x {"feature_digest":"%064[1]x","subjective_restrictions":{"enabled":true,`+
		`"preactivation_required":false,"earliest_allowed_activation_time":"1970-01-01T00:00:00.000"},`+
		`"description_digest":"%064[1]x","dependencies":[],"protocol_feature_type":"builtin","specification":[]}`, 1)
}

func TestBlockTwoHasTheGenesisOperationsHoweverItIsReached(t *testing.T) {
	for name, before := range map[string]func(*script){
		"directly":           func(*script) {},
		"after a restart":    func(s *script) { s.restart(1, nil) },
		"after an interrupt": func(s *script) { s.start(2); s.work("a") },
		"after a fork":       func(s *script) { s.block(2, act); s.switchFork() },
		"in a replay": func(s *script) {
			s.block(2, act)
			s.lib = 2
			s.block(3)
			s.start(4)
			s.work("a")
			s.genesis()
		},
	} {
		s := newScript()
		s.genesis()
		before(s)
		s.block(2, act, act)
		blocks := s.decode(t)
		b := blocks[len(blocks)-1]
		equal(t, name, summaries(b.UnfilteredTransactionTraces), []string{
			"EXECUTED NEWACCOUNT usage:eosio tables:0 deferred:0 tree:1", "EXECUTED tables:0 deferred:0 tree:1",
		})
		equal(t, name+": limits of the block", len(b.RlimitOps), 0)
	}
}

func TestARestartChangesNoByte(t *testing.T) {
	payload := func(between func(*script)) []byte {
		s := started(v(1))
		s.block(10, act)
		between(s)
		s.start(11)
		s.activate()
		s.apply(trace{actions: []action{act}})
		s.accept()
		return readertest.Decode(t, s.Bytes())[1].Payload
	}
	want := payload(func(*script) {})
	equal(t, "activations", len(readertest.Message(t, want).UnfilteredTransactionTraces[0].FeatureOps), 1)
	equal(t, "after a clean stop", payload(func(s *script) {
		s.activate()
		s.restart(10, v(1))
	}), want)
	equal(t, "after a crash", payload(func(s *script) {
		s.start(11)
		s.implicitOp("onblock", act)
		s.apply(trace{actions: []action{act}})
		s.work("a")
		s.activate()
		s.restart(10, v(1))
	}), want)
}

func TestWhatFirehoseCannotDecodeGetsTheJSONOfNodeos(t *testing.T) {
	s := started(abiOf(structDef{"s", "pair", "uint8[2]"}))
	s.block(10, action{account: "app", name: "act", data: []byte{7, 8}}, act)
	equal(t, "JSON", actionJSON(s.decode(t)...), []string{`{"pair":[7,8]}`, ""})
}
