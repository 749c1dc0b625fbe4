package readertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"roundtable/node/reader/internal/pb/antelope"
)

func TestRecordedDeferredAndFailedTransactions(t *testing.T) {
	expect(t, "story", story(recorded(t, "deferred")),
		"executed: setabi",

		"executed: create 1",
		"scheduled, executed: put 1.first=1, row 1.first=1",

		"executed: create 2",
		"executed: modify_cancel 2, modify_create 2",
		"executed: cancel 2",

		// The row of a failed transaction is dropped, and that of its handler is kept.
		"executed: create 3",
		"scheduled, softfail: put 3.first=1, lab fails",
		"onerror, softfail: row 3.first=2",

		// The ABI of a failed transaction counts only inside it.
		"executed: create 4",
		"scheduled, softfail: put 4.first=1, setabi, put 4.undone=2, lab fails",
		"onerror, softfail: row 3.first=2",
		"executed: put 4.first=4, row 4.first=4",

		// A notification fails, so 14 inline actions never run.
		"executed: create 5",
		"scheduled, softfail: other fails",
		"onerror, softfail: row 3.first=2",

		// The handler fails too.
		"executed: create 6",
		"scheduled, softfail: put 6.first=1, lab fails",
		"onerror, hardfail: setabi, put 6.undone=3, lab fails",
		"executed: put 6.first=4, row 6.first=4",

		"executed: create 999",
		"scheduled, expired: ",

		// Transactions with delay_sec have no handler. Their sender id comes from their own id.
		"delayed: push_create 41739187584221540070023627500371426052",
		"scheduled, executed: put 8.first=1, row 8.first=1",
		"delayed: push_create 21261819457592416676321898369838691525",
		"scheduled, hardfail: put 9.first=1, setabi, put 9.undone=2, lab fails",
		"executed: put 9.first=3, row 9.first=3",
		"delayed: push_create 291973647807603535135318560699184155002",
		"executed: cancel 291973647807603535135318560699184155002",

		// onblock fails. As in Firehose, its trace keeps the rows that nodeos has rolled back.
		"no receipt: eosio fails, row 11.first=1",
		"no receipt: setabi, put 12.undone=1, lab fails, row 12.undone=1",
		"executed: put 12.first=3, row 12.first=3",
		"no receipt: setabi, put 12.undone=1, lab fails, row 12.undone=1",
		"executed: put 12.first=4, row 12.first=4",

		// From here on, REPLACE_DEFERRED and NO_DUPLICATE_DEFERRED_ID are active.
		"executed: create 13",
		"executed: modify_cancel 13, modify_create 13",
		"scheduled, executed: put 13.first=2, row 13.first=2",

		// The ABI of a deferred transaction or a handler that succeeds stays in force.
		"executed: create 14",
		"scheduled, executed: setabi, put 14.second=1, row 14.second=1, create 15",
		"scheduled, executed: put 15.second=1, row 15.second=1",
		"executed: create 16",
		"scheduled, softfail: lab fails",
		"onerror, softfail: setabi, put 16.third=2, row 16.third=2",
		"executed: put 16.third=3, row 16.third=3",

		// DISABLE_DEFERRED_TRXS_STAGE_2 removes these.
		"executed: create 17, create 18",
	)
}

func TestRecordedExceptionsKeepTheirMessages(t *testing.T) {
	var got []string
	for _, trace := range tracesOf(recorded(t, "deferred")) {
		if e := trace.Exception; e != nil {
			got = append(got, fmt.Sprintf("%d %s", e.Code, e.Stack[0].Data))
		}
	}
	expect(t, "exceptions", slices.Compact(got),
		`3050003 {"s":"soft"}`,
		`3050003 {"s":"after setabi"}`,
		`3050004 {"error_code":77}`,
		`3050003 {"s":"hard"}`,
		`3050003 {"s":"handler"}`,
		`3050003 {"s":"delayed"}`,
		`3050003 {"s":"onblock"}`,
		`3050003 {"s":"onblock inline"}`,
		`3050003 {"s":"soft again"}`,
	)
}

// Whatever becomes of a deferred transaction, its payer gets the RAM back exactly once.
func TestRecordedDeferredTransactionsReturnTheirRAM(t *testing.T) {
	var held, corrections int64
	var kinds []string
	for _, trace := range tracesOf(recorded(t, "deferred")) {
		for _, op := range trace.RamOps {
			if op.Namespace == antelope.RAMOp_NAMESPACE_DEFERRED_TRX {
				held += op.Delta
				kinds = append(kinds, strings.TrimPrefix(word(op.Operation), "deferred_trx_"))
			}
		}
		for _, op := range trace.RamCorrectionOps {
			corrections += op.Delta
		}
	}
	slices.Sort(kinds)
	expect(t, "operations", slices.Compact(kinds), "add", "cancel", "pushed", "ram_correction", "removed")
	if held != 0 || corrections <= 0 {
		t.Errorf("%d bytes are still held and %d were corrected, want none and some", held, corrections)
	}
}
