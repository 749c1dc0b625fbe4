package deepmind_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"roundtable/node/reader/internal/pb/antelope"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, protocmp.Transform()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// parse reads a trace in protobuf's text format.
func parse(t *testing.T, text string) *antelope.TransactionTrace {
	t.Helper()
	m := &antelope.TransactionTrace{}
	if err := prototext.Unmarshal([]byte(text), m); err != nil {
		t.Fatal(err)
	}
	return m
}

// summary says how a trace ended and which operations it has.
func summary(t *antelope.TransactionTrace) string {
	text := t.GetReceipt().GetStatus().String()[len("TRANSACTIONSTATUS_"):]
	for _, op := range t.RamOps {
		text += " " + op.Operation.String()[len("OPERATION_"):]
	}
	for _, op := range t.RlimitOps {
		text += " usage:" + op.GetAccountUsage().Owner
	}
	for _, op := range t.DbOps {
		text += " row:" + op.PrimaryKey
	}
	return text + fmt.Sprintf(" tables:%d deferred:%d tree:%d", len(t.TableOps), len(t.DtrxOps), len(t.CreationTree))
}

func summaries(traces []*antelope.TransactionTrace) (all []string) {
	for _, t := range traces {
		all = append(all, summary(t))
	}
	return all
}

// work writes the operations of an action that stores a row and sends a deferred transaction.
func (s *script) work(key string) {
	s.line("CREATION_OP ROOT 0")
	s.line("TBL_OP INS 0 app app rows alice")
	s.line("RAM_OP 0 app:app:rows:%s table_row add primary_index_add alice 500 113", key)
	s.line("DB_OP INS 0 alice app app rows %s 07", key)
	s.deferredOp("CREATE", 0, transactionOf(act))
}

const removal = "RAM_OP 0 3 deferred_trx remove deferred_trx_removed alice 387 -340"

var (
	broken  = action{account: "app", name: "act", unfinished: true, failed: true}
	onerror = action{account: "eosio", name: "onerror", receiver: "app"}
	// failedDeferred changes an ABI and uses it before it fails.
	failedDeferred = trace{
		status: noReceipt, scheduled: true, failed: true, actions: []action{setabi("app", abiWith("lost")), broken},
	}
)

// outcomes are the ways in which a transaction ends without invalidating its block.
var outcomes = []struct {
	name  string
	write func(*script)
	want  []string
}{
	{"executed", func(s *script) {
		s.line(removal)
		s.work("a")
		s.usage("alice")
		s.apply(trace{scheduled: true, actions: []action{act}})
	}, []string{"EXECUTED DEFERRED_TRX_REMOVED PRIMARY_INDEX_ADD usage:alice row:a tables:1 deferred:1 tree:1"}},

	{"expired", func(s *script) {
		s.line(removal)
		s.apply(trace{status: expired, scheduled: true})
	}, []string{"EXPIRED DEFERRED_TRX_REMOVED tables:0 deferred:0 tree:0"}},

	{"delayed", func(s *script) {
		s.deferredOp("PUSH_CREATE", 0, transactionOf(act).zeros(2))
		s.line("RAM_OP 0 3 deferred_trx push deferred_trx_pushed alice 727 340")
		s.apply(trace{status: delayed})
	}, []string{"DELAYED DEFERRED_TRX_PUSHED tables:0 deferred:1 tree:0"}},

	{"hard failure without a sender", func(s *script) {
		s.line(removal)
		s.work("a")
		s.line("DTRX_OP FAILED 1")
		s.usage("alice")
		failed := failedDeferred
		failed.status = hardFail
		s.apply(failed)
	}, []string{"HARDFAIL DEFERRED_TRX_REMOVED usage:alice tables:0 deferred:0 tree:0"}},

	{"onerror succeeds", func(s *script) {
		s.line(removal)
		s.work("a")
		s.usage("bob")
		s.line("DTRX_OP FAILED 1")
		s.implicitOp("onerror", onerror)
		s.work("b")
		s.usage("app")
		s.apply(trace{status: softFail, actions: []action{onerror}, deferred: &failedDeferred})
	}, []string{
		"SOFTFAIL DEFERRED_TRX_REMOVED tables:0 deferred:0 tree:0",
		"SOFTFAIL PRIMARY_INDEX_ADD usage:bob usage:app row:b tables:1 deferred:1 tree:1",
	}},

	{"onerror fails", func(s *script) {
		s.line(removal)
		s.work("a")
		s.line("DTRX_OP FAILED 1")
		s.implicitOp("onerror", onerror)
		s.work("b")
		s.usage("alice")
		handler := []action{onerror, setabi("app", abiWith("lost")), broken}
		s.apply(trace{status: hardFail, failed: true, actions: handler, deferred: &failedDeferred})
	}, []string{
		"SOFTFAIL DEFERRED_TRX_REMOVED tables:0 deferred:0 tree:0",
		"HARDFAIL usage:alice tables:0 deferred:0 tree:0",
	}},

	{"onerror has no receipt", func(s *script) {
		s.line(removal)
		s.line("DTRX_OP FAILED 0")
		s.work("b")
		s.apply(trace{status: noReceipt, failed: true, actions: []action{broken}, deferred: &failedDeferred})
	}, []string{"SOFTFAIL DEFERRED_TRX_REMOVED tables:0 deferred:0 tree:0", "NONE tables:0 deferred:0 tree:0"}},

	// Firehose keeps the operations here, though nodeos has undone them.
	{"onblock fails", func(s *script) {
		s.work("a")
		s.line("CREATION_OP INLINE 0")
		s.apply(trace{status: noReceipt, failed: true, actions: []action{
			{account: "eosio", name: "onblock", unfinished: true, failed: true},
			{account: "app", name: "act", creator: 1, unfinished: true},
		}})
	}, []string{"NONE PRIMARY_INDEX_ADD row:a tables:1 deferred:1 tree:2"}},
}

func TestOperationsOfDeferredAndFailedTransactions(t *testing.T) {
	for _, c := range outcomes {
		t.Run(c.name, func(t *testing.T) {
			s := started(abiWith("v1"))
			s.start(10)
			c.write(s)
			s.apply(trace{actions: []action{act}})
			s.accept()
			traces := s.traces(t)
			equal(t, "traces", summaries(traces), append(c.want, "EXECUTED tables:0 deferred:0 tree:0"))
			equal(t, "JSON afterwards", traces[len(traces)-1].ActionTraces[0].Action.JsonData, `{"v1":7}`)
		})
	}
}

func TestUndoneActionsAtTheEndOfABlockNeedNoTrace(t *testing.T) {
	s := started(abiWith("v1"))
	s.start(10)
	s.apply(trace{actions: []action{act}})
	s.line("CREATION_OP ROOT 0")
	s.line("DTRX_OP FAILED 0")
	s.accept()
	equal(t, "traces", summaries(s.traces(t)), []string{"EXECUTED tables:0 deferred:0 tree:0"})
}

func TestWhichOperationsSurviveAFailure(t *testing.T) {
	withReceipt := trace{status: executed, actions: []action{setabi("app", abiWith("lost"))}}
	handler := func(status byte, failed *trace) trace {
		return trace{status: status, actions: []action{act}, deferred: failed}
	}
	const (
		everything = " corrections:1 rows:1 tree:1"
		nothing    = " corrections:0 rows:0 tree:0"
	)
	for name, c := range map[string]struct {
		trace trace
		want  []string
	}{
		"no handler": {trace{status: hardFail}, []string{"HARDFAIL r1 o4 r5 o6 r7 o8 limits:2" + everything}},
		"the handler succeeds": {handler(softFail, &failedDeferred), []string{
			"SOFTFAIL r1 r5 r7 limits:0" + nothing, "SOFTFAIL o4 o6 o8 limits:2" + everything,
		}},
		"the handler fails": {handler(hardFail, &failedDeferred), []string{
			"SOFTFAIL r1 r5 r7 limits:0" + nothing, "HARDFAIL limits:2" + nothing,
		}},
		"the handler has no receipt": {handler(noReceipt, &failedDeferred), []string{
			"SOFTFAIL r1 r5 r7 limits:0" + nothing, "NONE limits:2" + nothing,
		}},
		"the failed one has a receipt": {handler(softFail, &withReceipt), []string{
			"EXECUTED r1 r5 r7 limits:0" + nothing, "SOFTFAIL o4 o6 o8 limits:2" + everything,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := started(abiWith("v1"))
			ram := func(keys ...string) {
				for _, key := range keys {
					kind := map[byte]string{'r': "deferred_trx remove", 'o': "deferred_trx cancel", 't': "table remove"}
					s.line("RAM_OP 0 %s %s . alice 1 -1", key, kind[key[0]])
				}
			}
			changes := func() {
				s.line("CREATION_OP ROOT 0")
				s.line("RAM_CORRECTION_OP 0 6 7 bob 340")
				s.line("DB_OP INS 0 alice app app rows a 07")
				s.usage("alice")
			}
			s.start(10)
			ram("t0", "o0", "r1", "r2")
			s.line("DTRX_OP FAILED 0")
			ram("r3", "o3")
			changes()
			s.line("DTRX_OP FAILED 0")
			ram("o4", "r5", "o6", "r7", "o8")
			changes()
			s.apply(c.trace)
			ram("o9")
			changes()
			s.apply(trace{actions: []action{act}})
			s.accept()

			var got []string
			traces := s.traces(t)
			for _, entry := range traces {
				text := entry.GetReceipt().GetStatus().String()[len("TRANSACTIONSTATUS_"):]
				for _, op := range entry.RamOps {
					text += " " + op.UniqueKey
				}
				got = append(got, text+fmt.Sprintf(" limits:%d corrections:%d rows:%d tree:%d",
					len(entry.RlimitOps), len(entry.RamCorrectionOps), len(entry.DbOps), len(entry.CreationTree)))
			}
			equal(t, "traces", got, append(c.want, "EXECUTED o9 limits:1"+everything))
			equal(t, "JSON afterwards", traces[len(traces)-1].ActionTraces[0].Action.JsonData, `{"v1":7}`)
		})
	}
}

func TestAFailedDeferredTransactionIsATraceAndPartOfItsHandler(t *testing.T) {
	s := started(abiWith("v1"))
	s.start(10)
	s.apply(trace{actions: []action{act}})
	s.line(removal)
	s.line("DTRX_OP FAILED 1")
	s.implicitOp("onerror", onerror)
	inline := setabi("app", abiWith("v2"))
	inline.creator = 1
	s.apply(trace{status: softFail, actions: []action{onerror, inline}, deferred: &failedDeferred})
	s.apply(trace{actions: []action{act}})
	s.accept()

	b := s.decode(t)[0]
	failed, handler := b.UnfilteredTransactionTraces[1], b.UnfilteredTransactionTraces[2]
	equal(t, "failed_dtrx_trace", handler.FailedDtrxTrace, failed)
	equal(t, "JSON", actionJSON(b), []string{`{"v1":7}`, `{"lost":7}`, `{"v2":7}`})
	equal(t, "counts of traces, input actions and actions", []uint32{
		b.UnfilteredTransactionTraceCount, b.UnfilteredExecutedInputActionCount, b.UnfilteredExecutedTotalActionCount,
	}, []uint32{4, 5, 6})
	equal(t, "implicit transaction", b.UnfilteredImplicitTransactionOps[0].Name, "onerror")

	const (
		id      = `"0500000000000000000000000000000000000000000000000000000000000000"`
		when    = `block_num: 10 block_time {seconds: 946684805}`
		failure = `exception {code: 3050003 name: "eosio_assert_message_exception" message: "no"} error_code: 42`
	)
	failed = proto.CloneOf(failed)
	failed.ActionTraces = failed.ActionTraces[1:]
	equal(t, "failed trace", failed, parse(t, `id: `+id+when+` index: 1 producer_block_id: "`+b.Id+`"
		receipt {status: TRANSACTIONSTATUS_SOFTFAIL} net_usage: 96 scheduled: true `+failure+`
		action_traces {
			receiver: "app" action_ordinal: 2 execution_index: 1 transaction_id: `+id+when+failure+`
			action {
				account: "app" name: "act" authorization {actor: "alice" permission: "active"}
				raw_data: "\7" json_data: '{"lost":7}'
			}
		}
		ram_ops {
			operation: OPERATION_DEFERRED_TRX_REMOVED namespace: NAMESPACE_DEFERRED_TRX action: ACTION_REMOVE
			payer: "alice" delta: -340 usage: 387 unique_key: "3"
		}`))
}

func TestFieldsOfOperations(t *testing.T) {
	s := started(abiWith("v1"))
	s.start(10)
	s.line("DB_OP UPD 1 alice:bob app  rows ............1 07:08")
	s.line("DB_OP UPD 1 bob:bob app app rows  :09")
	s.line("DB_OP REM 2 bob app app other a 09")
	s.line("DB_OP INS 2 bob app app rows b ")
	s.line("TBL_OP REM 2 app scope rows bob")
	s.line("RAM_CORRECTION_OP 0 6 7 bob 340")
	s.line("RAM_OP 1 k secondary_index create . bob 1 -9223372036854775808")
	s.line("RAM_OP 1 k table erase remove_table bob 1 2")
	s.apply(trace{})
	s.accept()

	got := s.traces(t)[0]
	got = &antelope.TransactionTrace{
		DbOps: got.DbOps, TableOps: got.TableOps, RamCorrectionOps: got.RamCorrectionOps, RamOps: got.RamOps,
	}
	equal(t, "operations", got, parse(t, `
		db_ops {
			operation: OPERATION_UPDATE action_index: 1 code: "app" table_name: "rows" primary_key: "............1"
			old_payer: "alice" new_payer: "bob" old_data: "\7" new_data: "\10"
			old_data_json: '{"v1":7}' new_data_json: '{"v1":8}'
		}
		db_ops {
			operation: OPERATION_UPDATE action_index: 1 code: "app" scope: "app" table_name: "rows"
			old_payer: "bob" new_payer: "bob" new_data: "\11" new_data_json: '{"v1":9}'
		}
		db_ops {
			operation: OPERATION_REMOVE action_index: 2 code: "app" scope: "app" table_name: "other" primary_key: "a"
			old_payer: "bob" old_data: "\11"
		}
		db_ops {
			operation: OPERATION_INSERT action_index: 2 code: "app" scope: "app" table_name: "rows" primary_key: "b"
			new_payer: "bob"
		}
		table_ops {
			operation: OPERATION_REMOVE action_index: 2 code: "app" scope: "scope" table_name: "rows" payer: "bob"
		}
		ram_correction_ops {correction_id: "6" unique_key: "7" payer: "bob" delta: 340}
		ram_ops {
			operation: OPERATION_DEPRECATED namespace: NAMESPACE_SECONDARY_INDEX action: ACTION_ADD
			action_index: 1 unique_key: "k" payer: "bob" usage: 1 delta: -9223372036854775808
		}
		ram_ops {
			operation: OPERATION_REMOVE_TABLE namespace: NAMESPACE_TABLE action: ACTION_REMOVE
			action_index: 1 unique_key: "k" payer: "bob" usage: 1 delta: 2
		}`))
}

func TestFieldsOfDeferredOperations(t *testing.T) {
	for _, kind := range []string{"CREATE", "CANCEL", "MODIFY_CREATE", "MODIFY_CANCEL", "PUSH_CREATE"} {
		transaction, signed := transactionOf(act), ""
		if kind == "PUSH_CREATE" {
			transaction, signed = transaction.count(0).count(1).text("free"), `context_free_data: "free"`
		}
		s := started(abiWith("v1"))
		s.start(10)
		s.deferredOp(kind, 1, transaction)
		s.apply(trace{actions: []action{act, act}})
		s.accept()
		equal(t, kind, s.traces(t)[0].DtrxOps, parse(t, fmt.Sprintf(`dtrx_ops {
			operation: OPERATION_%s action_index: 1 sender: "app" sender_id: "5" payer: "alice" transaction_id: "%064x"
			published_at: "2024-01-01T00:00:00.000" delay_until: "2024-01-01T00:00:01.000"
			expiration_at: "2024-01-01T00:10:01.000"
			transaction {%s transaction {header {expiration {}} actions {
				account: "app" name: "act" authorization {actor: "alice" permission: "active"}
				raw_data: "\7" json_data: '{"v1":7}'
			}}}}`, kind, 1, signed)).DtrxOps)
	}
}

func ordinals(t *antelope.TransactionTrace) (all []uint32) {
	for _, a := range t.ActionTraces {
		all = append(all, a.ActionOrdinal)
	}
	return all
}

func TestExecutionOrderAndCreationTree(t *testing.T) {
	s := started(nil)
	s.start(10)
	// The first root creates an inline action, a notification and a context-free action. The notified contract
	// notifies another and sends a second inline action. The first inline action notifies.
	for _, op := range []string{
		"ROOT 0", "INLINE 0", "NOTIFY 0", "CFA_INLINE 0", "NOTIFY 1", "INLINE 1", "NOTIFY 4", "ROOT 7",
	} {
		s.line("CREATION_OP %s", op)
	}
	var actions []action
	for _, index := range []uint64{0, 7, 4, 1, 3, 2, 6, 5} {
		actions = append(actions, action{account: "app", name: "act", sequence: 100 + index})
	}
	s.apply(trace{actions: actions})
	s.accept()

	got := s.traces(t)[0]
	equal(t, "ordinals", ordinals(got), []uint32{1, 4, 6, 5, 3, 8, 7, 2})
	var tree [][2]int
	for _, node := range got.CreationTree {
		tree = append(tree, [2]int{int(node.CreatorActionIndex), int(node.ExecutionActionIndex)})
	}
	equal(t, "tree", tree, [][2]int{{-1, 0}, {0, 4}, {1, 5}, {0, 1}, {3, 2}, {3, 6}, {0, 3}, {-1, 7}})
}

// If a new version of Go fails this test, readers built with it would write other bytes. Keep the old order then.
func TestOrderOfManyUnfinishedActionsIsThatOfFirehose(t *testing.T) {
	actions := make([]action, 20)
	for i := range actions {
		actions[i] = action{account: "app", name: "act", sequence: uint64(100 - i), unfinished: i%3 != 0}
	}
	s := started(nil)
	s.start(10)
	s.apply(trace{status: hardFail, failed: true, actions: actions})
	s.accept()
	equal(t, "ordinals", ordinals(s.traces(t)[0]),
		[]uint32{19, 16, 13, 10, 7, 4, 1, 6, 9, 8, 11, 12, 5, 14, 15, 3, 17, 18, 2, 20})
}

func TestInvalidUTF8IsRepaired(t *testing.T) {
	s := started(abiOf(structDef{"s", "text", "string"}))
	s.block(10, action{account: "app", name: "act", data: packed{}.text("a\xffb"), console: "c\xc3\xffd"})
	got := s.traces(t)[0].ActionTraces[0]
	equal(t, "console", got.Console, "c\ufffd\ufffdd")
	equal(t, "JSON", got.Action.JsonData, "{\"text\":\"a\ufffdb\"}")
}
