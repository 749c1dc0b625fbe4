package firehose

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/block"
)

// Clients have stored these cursors of an earlier release.
func TestOldCursorsStayValid(t *testing.T) {
	c := newChain("main", 9, 0)
	at, finalTime := position{start: 3, tip: c[8].ID, final: c[6].ID}, time.UnixMilli(c[6].Time.UnixMilli())
	for text, want := range map[string]cursor{
		"AQAAAAMAAAGbdtqxxAAAAAbFz_Tmt5rgIOujXJumikSMT1m0qD244R077PsXAAAACJIUmhz-T92Y" +
			"FkMNcLxhRHvaXcDtOwh40yODgC1EPPZ_": {position: at, block: c[8].ID, finalTime: finalTime},
		"AQAAAAMAAAGbdtqxxAAAAAbFz_Tmt5rgIOujXJumikSMT1m0qD244R077PsXAAAACJIUmhz-T92Y" +
			"FkMNcLxhRHvaXcDtOwh40yODgC0AAAAJZVFvz04ZlaBLMDq2fpIdx8KPV4XQquhi9pO2k5_lcz8": {
			position: at, block: c[9].ID, finalTime: finalTime,
		},
	} {
		if got, err := parseCursor(text); err != nil || got != want {
			t.Errorf("parsed %+v, %v; want %+v", got, err, want)
		}
	}
}

// firehoseCursor returns a cursor as Firehose writes it.
func firehoseCursor(form string, step int, blocks ...*block.Block) string {
	text := fmt.Sprintf("%s:%d", form, step)
	for _, b := range blocks {
		text += fmt.Sprintf(":%d:%s", b.Number(), b.ID)
	}
	return seal(text)
}

func TestCursorsAreThoseOfFirehose(t *testing.T) {
	const theirs = "rajhRBzHwgupVS5ZVeGRMqWzLpc_DF5qVQvlKhBEhYH3oSbH2pinBml3YB3Vwf-kiBC5HV2l19bEHSwpo8QG79fqwbg36CM9Qng" +
		"pwoDn-LfuLvSnOgpJc-lkCe-JYdHSUTjSYgr7erMF5N_ma6fbYEc1N853LDXnh21S9NZScKQXuHoxwTWrcprbhv6R8tZJ_ep2FeyplyiqAzd6" +
		"ek4LPZ7QYvDNt2pzZX1r" // from firehose-core 1.6.5
	parsed, err := parseCursor(theirs)
	if err != nil || parsed.next() != 450_000_151 {
		t.Fatalf("parsed %+v, %v", parsed, err)
	}
	if text, _ := unseal(theirs); seal(text) != theirs {
		t.Errorf("we seal %s as %s", text, seal(text))
	}

	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 16, 0)
		lost := c.fork("lost", 11, 12)
		m := newMemory(lost[2:]...)
		m.add(c[11:]...)
		r := serveInBubble(t, Config{Source: m})
		for cursor, want := range map[string]string{
			firehoseCursor("c1", 17, c[5], c[5]):           "+6..16",
			firehoseCursor("c2", 16, c[9], c[11]):          "+10..16",
			firehoseCursor("c1", 1, lost[12], c[8]):        "-12 -11 +11..16",
			firehoseCursor("c3", 2, lost[12], c[13], c[8]): "-11 +11..16",
			firehoseCursor("c3", 2, lost[11], c[13], c[8]): "+11..16",
			firehoseCursor("c3", 2, c[12], lost[12], c[8]): "+12..16", // the fork has switched back
			firehoseCursor("c3", 1, c[11], c[13], c[8]):    "+12..16",
		} {
			watch(t, r.Client, Request{Cursor: cursor}).expect(want)
		}
		if got, want := cursorAt(t, r.Client, 16), firehoseCursor("c1", 1, c[16], c[14]); got != want {
			t.Errorf("the cursor at the head is %s, want %s", got, want)
		}
	})
}

func TestBadCursors(t *testing.T) {
	c := newChain("main", 30, 0)
	r := serve(t, Config{Source: newMemory(c[2:]...)})
	good := cursorAt(t, r.Client, 20)
	sealed := func(body ...byte) string {
		return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(body, crc32.ChecksumIEEE(body)))
	}
	bad := []string{
		" ", "not a cursor", good + "A", good + "=", sealed(), sealed(cursorVersion, 1, 2),
		seal(""), seal("c1:1:5:abc:3:def"), firehoseCursor("c4", 1, c[5], c[3]), firehoseCursor("c1", 4, c[5], c[3]),
		firehoseCursor("c3", 1, c[5], c[3]), firehoseCursor("c3", 2, c[5], c[4], c[6]),
	}
	for i := range good {
		changed := []byte(good)
		changed[i] ^= 1
		bad = append(bad, string(changed), good[:max(i, 1)])
	}
	for _, text := range bad {
		_, err := collect(t.Context(), r.Client, Request{Cursor: text, Stop: 30})
		wantError(t, err, connect.CodeInvalidArgument, "start_block_num")
	}
	_, err := collect(t.Context(), r.Client, Request{Cursor: sealed(cursorVersion + 1)})
	wantError(t, err, connect.CodeInvalidArgument, "newer reader")
}

func TestCursorOfAnotherChain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, other := newChain("main", 100, 0), newChain("other", 9000, 0)
		time.Sleep(time.Until(ours[100].Time))
		older := serveInBubble(t, Config{Source: newMemory(other[2:]...)})
		sameAge := serveInBubble(t, Config{Source: newMemory(newChain("twin", 90, 0)[2:]...)})
		m := newMemory(ours[2:51]...)
		r := serveInBubble(t, Config{Source: m})
		for _, number := range []uint64{3, 48, 9000} {
			for _, finalOnly := range []bool{false, true} {
				w := watch(t, r.Client, Request{Cursor: cursorAt(t, older.Client, number), FinalOnly: finalOnly})
				w.expect("invalid_argument")
				wantError(t, w.err, connect.CodeInvalidArgument, "another chain")
			}
		}
		undecided := watch(t, r.Client, Request{Cursor: cursorAt(t, sameAge.Client, 90)})
		undecided.expect("")
		m.add(ours[51:]...)
		undecided.expect("invalid_argument")
	})
}

func TestCursorAheadOfTheReaderWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 62, 0)
		cursor := cursorAt(t, serveInBubble(t, Config{Source: newMemory(c[2:61]...)}).Client, 60)
		m := newMemory()
		m.byID[c[59].ID], m.byID[c[60].ID] = c[59], c[60] // as in a store that it shares with the other reader
		w := watch(t, serveInBubble(t, Config{Source: m}).Client, Request{Cursor: cursor})
		for _, b := range c[2:61] {
			m.add(b)
			time.Sleep(time.Minute)
			w.expect("")
		}
		m.add(c[61:]...)
		w.expect("+61 +62")
	})
}

func TestReaderOnALosingForkUndoesNothingFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		main := newChain("main", 21, 0)
		a := serveInBubble(t, Config{Source: newMemory(main[2:21]...)})
		m := newMemory(main.fork("lost", 15, 25)[2:]...)
		b := serveInBubble(t, Config{Source: m, AskPeers: a.ByID})
		w := watch(t, b.Client, Request{Cursor: cursorAt(t, a.Client, 20)})
		time.Sleep(time.Hour)
		w.expect("")
		m.add(main[15:]...)
		w.expect("+21")
	})
}

func TestCursorBeforeTheFirstBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 52, 0)
		full := serveInBubble(t, Config{Source: newMemory(c[2:]...)})
		late := serveInBubble(t, Config{Source: newMemory(c[50:]...)})
		watch(t, late.Client, Request{Cursor: cursorAt(t, full.Client, 49)}).expect("+50 +51 +52")
		watch(t, late.Client, Request{Cursor: cursorAt(t, full.Client, 48)}).expect("out_of_range")
	})
}

func TestCursorsAcrossKindsOfStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		main := newChain("main", 16, 0)
		m := newMemory(main.fork("lost", 11, 12)[2:]...)
		r := serveInBubble(t, Config{Source: m})
		final := watch(t, r.Client, Request{FinalOnly: true, Stop: 8})
		final.expect("=2..8 end")
		watch(t, r.Client, Request{Cursor: final.cursor()}).expect("+9..12")

		survives := watch(t, r.Client, Request{Cursor: cursorAt(t, r.Client, 10), FinalOnly: true})
		loses := watch(t, r.Client, Request{Cursor: cursorAt(t, r.Client, 12), FinalOnly: true})
		survives.expect("")
		loses.expect("")
		m.add(main[11:]...)
		survives.expect("=11..14")
		loses.expect("invalid_argument")
		wantError(t, loses.err, connect.CodeInvalidArgument, "without a cursor at 9")
	})
}

func TestLostBlockThatTheReaderNeverSaw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		main := newChain("main", 16, 0)
		lost := main.fork("lost", 11, 12)
		saw := serveInBubble(t, Config{Source: newMemory(lost[2:]...)})
		blind := serveInBubble(t, Config{Source: newMemory(main[2:]...)})
		dead := serveInBubble(t, Config{Source: newMemory()})
		dead.Server.Close()
		req := Request{Cursor: cursorAt(t, saw.Client, 12), Stop: 13}
		resume := func(m *memory, peers ...*Client) *watcher {
			return watch(t, serveInBubble(t, Config{Source: m,
				AskPeers: func(ctx context.Context, id block.ID) (*block.Block, error) { return AskAll(ctx, peers, id) },
			}).Client, req)
		}
		resume(newMemory(main[2:]...), blind.Client, dead.Client, saw.Client).expect("-12 -11 +11 +12 +13 end")

		const hint = "after the last final one, 8, and start without a cursor at 9"
		w := resume(newMemory(main[2:]...), blind.Client)
		w.expect("not_found")
		wantError(t, w.err, connect.CodeNotFound, hint)
		w = resume(newMemory(main[2:]...), blind.Client, dead.Client)
		w.expect("unavailable")
		wantError(t, w.err, connect.CodeUnavailable, hint)

		// While neither branch is final, the client's may still arrive.
		m := newMemory(main.fork("other", 11, 12)[2:]...)
		w = resume(m)
		w.expect("")
		m.add(main.fork("lost", 11, 13)[11:]...)
		w.expect("+13 end")
	})
}
