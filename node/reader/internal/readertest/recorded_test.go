package readertest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/node/reader/internal/pb/antelope"
)

// Two readers of a chain must write the same bundles, also if they are of different versions. So change a digest only
// for a deliberate change of the output.
func TestRecordingsDecodeToTheSameBytes(t *testing.T) {
	var got []string
	for _, path := range Recordings(t) {
		blocks, digest := Decode(t, Read(t, path)), sha256.New()
		for _, b := range blocks {
			digest.Write(b.Payload)
		}
		got = append(got, fmt.Sprint(filepath.Base(path), " ", len(blocks), " ", hex.EncodeToString(digest.Sum(nil))))
	}
	expect(t, "blocks and digests", got,
		"deferred.dmlog.gz 84 b47b56192641a91da007b0d6420427ef02ca45b653e624026fc475f2d36a583e",
		"forks.dmlog.gz 32 5e4ad02c0a87f2a2a40af65cafdd6d1b6b34db9654108055248311c163a16292",
		"history.dmlog.gz 119 d4fbeddcfa23bf1e33fd78ef55937e1bb6eacdac3d824da251da63cf4a53705f",
		"transfers.dmlog.gz 65 0f47c94a3d3ef8f7a74a72b8543b4857a7aefdf6dd9b4a2ed4e6d64069534b66",
	)
}

// nodeos lists a block's transactions twice: as receipts in the block, and as traces while it executes them.
func TestEachRecordedReceiptHasItsTrace(t *testing.T) {
	for _, path := range Recordings(t) {
		for _, b := range recorded(t, strings.TrimSuffix(filepath.Base(path), ".dmlog.gz")) {
			var receipts, traces []string
			for _, r := range b.UnfilteredTransactions {
				receipts = append(receipts, fmt.Sprint(r.Id, " ", r.Status, " ", r.CpuUsageMicroSeconds))
			}
			for _, trace := range b.UnfilteredTransactionTraces[1:] { // the first is onblock
				id := trace.Id
				if trace.FailedDtrxTrace != nil { // the handler's outcome counts for the transaction before it
					id, traces = trace.FailedDtrxTrace.Id, traces[:len(traces)-1]
				}
				r := trace.Receipt
				traces = append(traces, fmt.Sprint(id, " ", r.GetStatus(), " ", r.GetCpuUsageMicroSeconds()))
			}
			expect(t, fmt.Sprint(filepath.Base(path), ", block ", b.Number), traces, receipts...)
		}
	}
}

func TestRecordedTransfersAddUpToTheBalances(t *testing.T) {
	units := func(json, field string) (amount int64) {
		if json == "" {
			return 0
		}
		_, asset, _ := strings.Cut(json, `"`+field+`":"`)
		if _, err := fmt.Sscanf(strings.Replace(asset, ".", "", 1), "%d SYS", &amount); err != nil {
			t.Fatalf("%s in %s: %v", field, json, err)
		}
		return amount
	}
	count := 0
	for _, trace := range tracesOf(recorded(t, "transfers")) {
		transfer := trace.ActionTraces[0].Action
		if transfer.Name != "transfer" {
			continue
		}
		from, to := trace.DbOps[0], trace.DbOps[1]
		amount := units(transfer.JsonData, "quantity")
		paid := units(from.OldDataJson, "amount") - units(from.NewDataJson, "amount")
		received := units(to.NewDataJson, "amount") - units(to.OldDataJson, "amount")
		if amount <= 0 || paid != amount || received != amount ||
			!strings.HasPrefix(transfer.JsonData, fmt.Sprintf(`{"from":%q,"to":%q,`, from.Scope, to.Scope)) ||
			!strings.HasSuffix(transfer.JsonData, fmt.Sprintf(`"memo":"payment %d"}`, count)) {
			t.Errorf("transfer %d is %s, but %s paid %d and %s received %d",
				count, transfer.JsonData, from.Scope, paid, to.Scope, received)
		}
		count++
	}
	if count != 360 {
		t.Errorf("got %d transfers, want 360", count)
	}
}

func TestRecordedNotificationsAndInlineActionsAreInOrder(t *testing.T) {
	traces := tracesOf(recorded(t, "history"))
	trace := find(t, traces, func(a *antelope.ActionTrace) bool { return a.Console == "free" })
	var actions, tree []string
	for _, a := range trace.ActionTraces {
		actions = append(actions, fmt.Sprint(a.Receiver, " ", a.Action.Name, " ", a.ContextFree, " ", a.Console))
	}
	for _, node := range trace.CreationTree {
		tree = append(tree, fmt.Sprint(node.CreatorActionIndex, node.ExecutionActionIndex))
	}
	// relay notifies carol, then sends put, then sends the context-free print, which runs before put.
	expect(t, "actions", actions, "eosio.token transfer false ", "alice transfer false ", "relay transfer false ",
		"carol transfer false ", "lab print true free", "relay put false ")
	expect(t, "creation tree", tree, "-1 0", "0 1", "0 2", "2 3", "2 5", "2 4")

	// This transaction was compressed and has context-free data.
	trace = find(t, traces, func(a *antelope.ActionTrace) bool { return a.Console == "context" })
	expect(t, "invalid UTF-8", []string{trace.ActionTraces[1].Console}, "bad \uFFFD text")
}

func TestRecordedPermissions(t *testing.T) {
	var got []string
	for _, trace := range tracesOf(recorded(t, "history")) {
		for _, op := range trace.PermOps {
			p := op.NewPerm
			if p == nil {
				p = op.OldPerm
			}
			if p.Name == "spend" || trace.BlockNum == 2 && p.Owner == "eosio" {
				got = append(got, fmt.Sprintf("%s %s@%s: %d keys, %d accounts, %d waits", word(op.Operation),
					p.Owner, p.Name, len(p.Authority.Keys), len(p.Authority.Accounts), len(p.Authority.Waits)))
			}
		}
	}
	expect(t, "permissions", got,
		"insert eosio@owner: 1 keys, 0 accounts, 0 waits", // by the genesis
		"insert eosio@active: 1 keys, 0 accounts, 0 waits",
		"insert alice@spend: 1 keys, 1 accounts, 0 waits",
		"update alice@spend: 1 keys, 1 accounts, 1 waits",
		"remove alice@spend: 1 keys, 1 accounts, 1 waits",
	)
}

func TestRecordedTransitionToSavanna(t *testing.T) {
	var eras []string
	activations, announced := 0, 0
	for _, b := range recorded(t, "history") {
		era := fmt.Sprint("legacy, schedule ", b.ActiveScheduleV2.GetVersion())
		if b.FinalityData != nil {
			era = fmt.Sprint("Savanna, finalizer ", b.FinalizerPolicy.Finalizers[0].Description, ", proposer ",
				b.ProposerPolicy.ProposerSchedule.Producers[0].AccountName)
		}
		eras = append(eras, era)
		for _, extension := range b.Header.DecodedHeaderExtensions {
			announced += len(extension.GetProtocolFeatureActivationExtension().GetProtocolFeatures())
		}
		activations += len(b.UnfilteredTransactionTraces[0].FeatureOps)
	}
	expect(t, "eras", slices.Compact(eras),
		"legacy, schedule 0",
		"legacy, schedule 1",
		"Savanna, finalizer first, proposer bob",
		"Savanna, finalizer second, proposer bob",
		"Savanna, finalizer second, proposer alice",
	)
	// nodeos printed the first activation again when it was restarted.
	if activations != 23 || announced != 23 {
		t.Errorf("got %d activations and %d in headers, want 23 of each", activations, announced)
	}
}

// find returns the first trace that has a matching action.
func find(
	t *testing.T, traces []*antelope.TransactionTrace, match func(*antelope.ActionTrace) bool,
) *antelope.TransactionTrace {
	t.Helper()
	for _, trace := range traces {
		if slices.ContainsFunc(trace.ActionTraces, match) {
			return trace
		}
	}
	t.Fatal("no trace has the action")
	return nil
}
