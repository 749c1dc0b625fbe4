package firehose

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"roundtable/node/reader/internal/block"
)

// drawHistory returns blocks in the order accepted, and the branch that wins. All of it but the last block is final.
func drawHistory(t *rapid.T) (accepted []*block.Block, winner chain) {
	winner = newChain("main", 1, 0)
	var lib uint32
	add := func() {
		b := child(winner[len(winner)-1], strconv.Itoa(len(accepted)), lib, 0)
		accepted, winner = append(accepted, b), append(winner, b)
	}
	for range rapid.IntRange(1, 70).Draw(t, "blocks") {
		head := uint32(len(winner) - 1)
		switch rapid.IntRange(0, 5).Draw(t, "event") {
		case 0:
			winner = winner[:rapid.Uint32Range(max(lib, 1), head).Draw(t, "fork after")+1]
		case 1, 2:
			lib = rapid.Uint32Range(lib, head).Draw(t, "lib")
		}
		add()
	}
	// A reader cannot judge a block above its head, and a real chain grows past every fork.
	for slices.ContainsFunc(accepted, func(b *block.Block) bool { return int(b.Number()) > len(winner) }) {
		add()
	}
	lib = uint32(len(winner) - 1)
	add()
	return accepted, winner
}

// racing is a Source that receives its blocks at arbitrary moments, also between two reads of one step.
type racing struct {
	*memory
	t       *rapid.T
	pending []*block.Block
}

func (r *racing) receive(most int) {
	n := min(rapid.IntRange(0, most).Draw(r.t, "received"), len(r.pending))
	r.add(r.pending[:n]...)
	r.pending = r.pending[n:]
}

func (r *racing) ByNumber(ctx context.Context, number uint32) (*block.Block, error) {
	r.receive(1)
	return r.memory.ByNumber(ctx, number)
}

// A client moves between two readers by its cursor. One sees every fork; the other sees only the winning branch and
// asks the first for lost blocks. Each is at times ahead of the other.
func TestClientsEndOnTheWinningBranch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		accepted, winner := drawHistory(t)
		sources := []*racing{{newMemory(), t, accepted}, {newMemory(), t, winner[2:]}}
		servers := []*Server{
			NewServer(Config{Source: sources[0]}), NewServer(Config{Source: sources[1], AskPeers: sources[0].ByID}),
		}
		want := winner
		finalOnly := rapid.Bool().Draw(t, "final only")
		if finalOnly {
			want = want[:len(want)-1]
		}
		start := rapid.Uint32Range(2, uint32(len(want)-1)).Draw(t, "start")

		var client held
		at := position{start: start}
		steps := func(reader, most int) {
			f := &follower{Server: servers[reader], at: at, stop: noStop, finalOnly: finalOnly, unverified: true}
			f.send = func(step Step, b *block.Block) error {
				if step == Final && !slices.Contains(winner, b) || step == Undo && b.Number() <= at.final.Number() {
					t.Fatalf("step %d for block %d", step, b.Number())
				}
				client.apply(t, Event{Block: b, Step: step})
				c, err := parseCursor(f.at.cursorAfter(step, b.Header))
				if err != nil || c.tip != client.tip() {
					t.Fatalf("cursor %+v, %v; the client's tip is %s", c, err, client.tip())
				}
				at = c.position
				if final := at.final.Number(); final > 0 && winner[final].ID != at.final {
					t.Fatalf("the cursor's final block %d is lost", final)
				}
				return nil
			}
			for range most {
				span, _ := sources[reader].Span()
				// The first reader lacks the client's tip while it is still on an earlier fork.
				err := f.step(t.Context(), span)
				if err != nil && !errors.Is(err, errIdle) && (reader == 1 || !errors.As(err, &missingError{})) {
					t.Fatalf("reader %d: %v", reader, err)
				}
			}
		}
		for range rapid.IntRange(0, 40).Draw(t, "rounds") {
			reader := rapid.IntRange(0, 1).Draw(t, "reader")
			sources[reader].receive(8)
			steps(reader, rapid.IntRange(1, 8).Draw(t, "steps"))
		}
		last := rapid.IntRange(0, 1).Draw(t, "last reader")
		sources[last].add(sources[last].pending...)
		sources[last].pending = nil
		steps(last, len(winner)+1)
		client.mustEqual(t, want[start:])
	})
}
