package readertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/node/reader/internal/pb/antelope"
)

// recorded returns the blocks of one of the project's recordings.
func recorded(t *testing.T, name string) (blocks []*antelope.Block) {
	t.Helper()
	for _, b := range Decode(t, Read(t, Path(name+".dmlog.gz"))) {
		blocks = append(blocks, Message(t, b.Payload))
	}
	return blocks
}

// tracesOf returns the traces of all blocks, in order.
func tracesOf(blocks []*antelope.Block) (traces []*antelope.TransactionTrace) {
	for _, b := range blocks {
		traces = append(traces, b.UnfilteredTransactionTraces...)
	}
	return traces
}

// story has a line for each transaction that concerns the table "rows" or a deferred transaction, or that has failed.
// A line is left out if it repeats the one before it.
func story(blocks []*antelope.Block) (lines []string) {
	for _, trace := range tracesOf(blocks) {
		if events := eventsOf(trace); len(events) > 0 || trace.Scheduled {
			lines = append(lines, outcome(trace)+": "+strings.Join(slices.Compact(events), ", "))
		}
	}
	return slices.Compact(lines)
}

func outcome(trace *antelope.TransactionTrace) string {
	text := "no receipt"
	if trace.Receipt != nil {
		text = word(trace.Receipt.Status)
	}
	if trace.Scheduled {
		text = "scheduled, " + text
	}
	if trace.FailedDtrxTrace != nil {
		text = "onerror, " + text
	}
	return text
}

func eventsOf(trace *antelope.TransactionTrace) (events []string) {
	for _, a := range trace.ActionTraces {
		switch {
		case a.Exception != nil:
			events = append(events, a.Receiver+" fails")
		case a.Action.Name == "setabi":
			events = append(events, "setabi")
		case a.Action.Name == "put" && a.Receipt != nil:
			events = append(events, "put "+brief(a.Action.JsonData))
		}
	}
	for _, op := range trace.DbOps {
		if op.TableName == "rows" && op.Operation != antelope.DBOp_OPERATION_REMOVE {
			events = append(events, "row "+brief(op.NewDataJson))
		}
	}
	for _, op := range trace.DtrxOps {
		events = append(events, word(op.Operation)+" "+op.SenderId)
	}
	return events
}

// brief turns {"key":1,"first":2} into 1.first=2. The field's name tells which ABI was used.
func brief(json string) string {
	if json == "" {
		return "?"
	}
	return strings.NewReplacer(`{"key":`, "", `,"`, ".", `":`, "=", "}", "").Replace(json)
}

// word returns the name of an enum's value without its prefix.
func word(value fmt.Stringer) string {
	_, name, _ := strings.Cut(strings.ToLower(value.String()), "_")
	return name
}

func expect(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}
