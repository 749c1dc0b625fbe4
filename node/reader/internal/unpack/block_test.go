package unpack_test

import (
	"fmt"
	"testing"
	"time"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/antelope"
	"roundtable/node/reader/internal/unpack"
)

var (
	authority = join(u8(0), u32(3), list(join(keyK1, u16(1)), join(keyR1, u16(65535))))
	schedule  = join(u32(8), list(join(name("alice"), authority)))
	features  = list(digest('C'), digest('D'))

	headerStart = join(u32(3), name("alice"), u16(240), blockID(9), digest('A'), digest('B'), u32(7))
	plainHeader = join(headerStart, u8(0), list(), sigK1)
	fullHeader  = join(headerStart,
		u8(1), u32(2), list(join(name("bob"), keyWA)),
		list(join(u16(0), blob(features)), join(u16(1), blob(schedule)), join(u16(2), str("finality"))),
		sigR1,
	)
)

const (
	authorityText = `{ v0 {
		threshold: 3 keys { public_key: $keyK1 weight: 1 } keys { public_key: $keyR1 weight: 65535 }
	} }`
	scheduleText   = `{ version: 8 producers { account_name: "alice" block_signing_authority ` + authorityText + ` } }`
	finalizersText = `{ generation: 4 threshold: 5000000000
		finalizers { description: "caf\ufffd" weight: 6 public_key: "PUB_BLS_a" } finalizers {} }`
)

func headerText(more string) string {
	return fmt.Sprintf(`id: "%x" number: 10 version: 1
		header {
			timestamp { seconds: 946684801 nanos: 500000000 } producer: "alice" confirmed: 240 previous: "%x"
			transaction_mroot: $A action_mroot: $B schedule_version: 7 %s
		} `, blockID(10), blockID(9), more)
}

// fullBlock returns a signed_block with every optional part and every status.
func fullBlock() (data []byte, text string) {
	deferred := func(status byte) []byte { return join(u8(status), u32(0), varuint(0), u8(0), digest(status)) }
	data = join(fullHeader,
		list(packedReceipt(0, transaction, sigK1, sigWA),
			deferred(1), deferred(2), deferred(3), deferred(4), deferred(5)),
		list(join(u16(3), str("qc")), join(u16(0), str(""))),
	)
	text = headerText(fmt.Sprintf(`
		new_producers_v1 { version: 2 producers { account_name: "bob" block_signing_key: $keyWA } }
		header_extensions { data: "%s" }
		header_extensions { type: 1 data: "%s" }
		header_extensions { type: 2 data: "finality" }
		decoded_header_extensions { protocol_feature_activation_extension { protocol_features: [$C, $D] } }
		decoded_header_extensions { producer_schedule_change_extension { producer_schedule %s } }`,
		escape(features), escape(schedule), scheduleText))
	text += fmt.Sprintf(`producer_signature: $sigR1
		block_extensions { type: 3 data: "qc" } block_extensions {}
		unfiltered_transaction_count: 6
		unfiltered_transactions {
			status: TRANSACTIONSTATUS_EXECUTED cpu_usage_micro_seconds: 100 net_usage_words: 16 id: %q
			packed_transaction { signatures: [$sigK1, $sigWA] packed_context_free_data: "cfd" packed_transaction: "%s" }
		}`, transactionID(), escape(transaction))
	for i, status := range []string{"SOFTFAIL", "HARDFAIL", "DELAYED", "EXPIRED", "UNKNOWN"} {
		text += fmt.Sprintf(`unfiltered_transactions { index: %d status: TRANSACTIONSTATUS_%s id: "%x" }`,
			i+1, status, digest(byte(i+1)))
	}
	return data, text
}

// stateStart is a block_state up to its block.
var stateStart = join(
	u32(10), u32(8), u32(6), schedule, list(digest('C')), u64(9),
	list(join(name("alice"), u32(10)), join(name("bob"), u32(0))), list(join(name("alice"), u32(5))),
	authority, blob(u8(0, 1, 200)),
	blockID(10), fullHeader, u32(4), digest('D'), u32(0), list(), u8(1), features, list(sigK1),
)

const stateText = `
	dpos_proposed_irreversible_blocknum: 8 dpos_irreversible_blocknum: 6
	active_schedule_v2 ` + scheduleText + `
	blockroot_merkle { node_count: 9 active_nodes: $C }
	producer_to_last_produced { name: "alice" last_block_num_produced: 10 } producer_to_last_produced { name: "bob" }
	producer_to_last_implied_irb { name: "alice" last_block_num_produced: 5 }
	valid_block_signing_authority_v2 ` + authorityText + `
	confirm_count: [0, 1, 200]
	pending_schedule { schedule_lib_num: 4 schedule_hash: $D schedule_v2 {} }
	activated_protocol_features { protocol_features: [$C, $D] }`

func legacyBlock(w *unpack.Writer, state []byte) error {
	_, err := unpack.LegacyBlock(w, state)
	return err
}

var finalizers = join(u32(4), u64(5e9),
	list(join(str("caf\xe9"), u64(6), str("PUB_BLS_a")), join(str(""), u64(0), str(""))))

var savanna = unpack.Savanna{
	ID: block.ID(blockID(10)), LIB: 8,
	Block: blockWith(),
	FinalityData: join(u32(1), u32(2), u32(3), digest('A'), digest('B'), u32(9), digest('C'), u32(2), digest('D'),
		u8(1), finalizers, u32(4)),
	ProposerPolicy:  join(u32(0), schedule),
	FinalizerPolicy: finalizers,
}

const savannaText = `
	finality_lib: 8
	finality_data {
		major_version: 1 minor_version: 2 active_finalizer_policy_generation: 3 action_mroot: $A
		reversible_blocks_mroot: $B latest_qc_claim_block_num: 9 latest_qc_claim_finality_digest: $C
		latest_qc_claim_timestamp { seconds: 946684801 } base_digest: $D
		pending_finalizer_policy ` + finalizersText + ` last_pending_finalizer_policy_generation: 4
	}
	proposer_policy { active_time { seconds: 946684800 } proposer_schedule ` + scheduleText + ` }
	finalizer_policy ` + finalizersText

// savannaWith leaves one of the line's values open.
func savannaWith(set func(unpack.Savanna, []byte) unpack.Savanna) conversion {
	return func(w *unpack.Writer, input []byte) error {
		_, err := unpack.SavannaBlock(w, set(savanna, input))
		return err
	}
}

var (
	savannaBlock      = savannaWith(func(s unpack.Savanna, b []byte) unpack.Savanna { s.Block = b; return s })
	savannaFinality   = savannaWith(func(s unpack.Savanna, b []byte) unpack.Savanna { s.FinalityData = b; return s })
	savannaProposers  = savannaWith(func(s unpack.Savanna, b []byte) unpack.Savanna { s.ProposerPolicy = b; return s })
	savannaFinalizers = savannaWith(func(s unpack.Savanna, b []byte) unpack.Savanna { s.FinalizerPolicy = b; return s })
)

func blockSamples() []sample {
	full, fullText := fullBlock()
	state := join(stateStart, u8(1), full)
	legacy, plain := fullText+stateText, headerText("")+"producer_signature: $sigK1"+savannaText
	releases := []int{len(state), len(state) + 1}
	zipped := deflate(transaction)
	all := []sample{
		{name: "Leap 5", convert: legacyBlock, input: state, want: legacy},
		{name: "Leap 4", convert: legacyBlock, input: join(state, u8(1)), want: legacy, validPrefixes: releases},
		{name: "Spring", convert: legacyBlock, input: join(state, u8(0, 0)), want: legacy, validPrefixes: releases},
		{
			name: "Spring before the transition", convert: legacyBlock, input: join(state, u8(1, 1), digest('A')),
			want: legacy + "action_mroot_savanna: $A", validPrefixes: releases,
		},
		{name: "Savanna", convert: savannaBlock, input: full, want: fullText + savannaText},
		{name: "finality data", convert: savannaFinality, input: savanna.FinalityData, want: plain},
		{name: "proposer policy", convert: savannaProposers, input: savanna.ProposerPolicy, want: plain},
		{name: "finalizer policy", convert: savannaFinalizers, input: savanna.FinalizerPolicy, want: plain},
		{
			name: "compressed", convert: savannaBlock, input: blockWith(packedReceipt(1, zipped)), allocates: true,
			want: plain + fmt.Sprintf(`unfiltered_transaction_count: 1 unfiltered_transactions {
				status: TRANSACTIONSTATUS_EXECUTED cpu_usage_micro_seconds: 100 net_usage_words: 16 id: %q
				packed_transaction { compression: 1 packed_context_free_data: "cfd" packed_transaction: "%s" }
			}`, transactionID(), escape(zipped)),
		},
	}
	for i := range all {
		all[i].message = &antelope.Block{}
	}
	return all
}

func TestHeaders(t *testing.T) {
	want := block.Header{
		ID: block.ID(blockID(10)), Parent: block.ID(blockID(9)), LIB: 6,
		Time: time.Date(2000, 1, 1, 0, 0, 1, 5e8, time.UTC),
	}
	if got := must(unpack.LegacyBlock(&unpack.Writer{}, join(stateStart, u8(1), blockWith()))); got != want {
		t.Errorf("legacy: %+v", got)
	}
	want.LIB = 8
	if got := must(unpack.SavannaBlock(&unpack.Writer{}, savanna)); got != want {
		t.Errorf("Savanna: %+v", got)
	}
}

func TestBadBlocks(t *testing.T) {
	state := join(stateStart, u8(1), blockWith())
	wantError(t, legacyBlock, join(stateStart, u8(0)), "contains no block")
	wantError(t, legacyBlock, join(state, u8(2)), "neither 0 nor 1")
	wantError(t, legacyBlock, join(state, u8(1, 0, 0)), "1 bytes follow")
	wantError(t, legacyBlock, join(u32(11), state[4:]), "block 11 has the id of block 10")

	orphan := join(headerStart[:14], blockID(3), blockWith()[14+32:])
	wantError(t, legacyBlock, join(stateStart, u8(1), orphan), "names block 3 as its parent")
	wantError(t, savannaBlock, orphan, "names block 3 as its parent")

	cut := join(headerStart, u8(0), list(join(u16(0), blob(features[:40]))), sigK1, list(), list())
	wantError(t, savannaBlock, cut, "header extension 0: the data ends too early")
	wantError(t, savannaBlock, join(savanna.Block, u8(0)), "signed block: 1 bytes follow")
	wantError(t, savannaFinality, join(savanna.FinalityData, u8(0)), "finality data: 1 bytes follow")
	wantError(t, savannaFinalizers, join(finalizers, u8(0)), "finalizer policy: 1 bytes follow")
	wantError(t, savannaProposers, join(u32(0), u32(1), list(join(name("a"), u8(1)))), "unknown version 1")
}
