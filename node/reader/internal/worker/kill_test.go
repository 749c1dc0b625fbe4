package worker

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/firehose"
	"roundtable/node/reader/internal/readertest"
	"roundtable/test/kit"
)

const killsPerRound = 25

// TestKilledAtRandomPoints kills the child while nodeos writes, and sometimes nodeos too. The seed decides what is
// written before each kill and how long the child runs, but not how far it gets in that time.
func TestKilledAtRandomPoints(t *testing.T) {
	t.Attr("ci", "crash-points")
	t.Parallel()
	kills := 2 * killsPerRound
	switch {
	case os.Getenv("ROUNDTABLE_FULL") != "":
		kills = 1000
	case testing.Short():
		kills = killsPerRound
	}
	seed, _ := strconv.ParseUint(os.Getenv("ROUNDTABLE_SEED"), 10, 64)
	recordings := killRecordings(t)
	for _, round := range kit.SampleRange(t, "rounds of kills", kills/killsPerRound) {
		r := recordings[round%len(recordings)]
		t.Run(fmt.Sprintf("%d-%s", round, r.name), func(t *testing.T) {
			t.Parallel()
			m := r.member(t)
			m.job.OneBlocks = round/len(recordings)%2 == 1
			want := r.undisturbed(t, m.job.OneBlocks)
			disturb(m, r, rand.New(rand.NewPCG(seed, uint64(round))))
			got := m.stored()
			if diff := cmp.Diff(slices.Sorted(maps.Keys(want)), slices.Sorted(maps.Keys(got))); diff != "" {
				t.Fatalf("the store has other files than after an undisturbed run:\n%s", diff)
			}
			for name, blocks := range want {
				if !slices.EqualFunc(blocks, got[name], sameBlock) {
					t.Errorf("%s differs from that of an undisturbed run", name)
				}
			}
		})
	}
}

func sameBlock(a, b *block.Block) bool {
	return a.ID == b.ID && a.Parent == b.Parent && a.LIB == b.LIB && bytes.Equal(a.Payload, b.Payload)
}

type recording struct {
	name   string
	lines  []byte
	blocks []*block.Block
	ends   []int // the offset after each block
}

func newRecording(t *testing.T, name string, lines []byte) recording {
	r := recording{name: name, lines: lines, blocks: readertest.Decode(t, lines)}
	offset := 0
	for line := range bytes.Lines(lines) {
		if offset += len(line); bytes.HasPrefix(line, []byte("DMLOG ACCEPTED_BLOCK")) {
			r.ends = append(r.ends, offset)
		}
	}
	return r
}

func killRecordings(t *testing.T) []recording {
	recordings := []recording{
		newRecording(t, "history", readertest.Read(t, readertest.Path("history.dmlog.gz"))),
		newRecording(t, "made-up", newChain().Run(2, 450)),
	}
	if os.Getenv(readertest.PublicVariable) != "" {
		for _, name := range []string{"leap5", "savanna-forks"} {
			lines := readertest.Read(t, readertest.PublicPath(t, name+".dmlog.gz"))
			recordings = append(recordings, newRecording(t, name, lines))
		}
	}
	return recordings
}

// member returns a reader that finishes at the recording's last irreversible block.
func (r recording) member(t *testing.T) *member {
	m := newMember(t, "a")
	m.job.StopBlock = r.blocks[len(r.blocks)-1].LIB
	return m
}

// undisturbed returns the store of a reader that is left alone, after checking it for gaps and duplicates.
func (r recording) undisturbed(t *testing.T, oneBlocks bool) map[string][]*block.Block {
	m := r.member(t)
	m.job.OneBlocks = oneBlocks
	m.piece(r.lines)
	p := m.start()
	p.awaitState(wire.ReaderFinished)
	p.stop()
	files := m.stored()
	var chain []*block.Block
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if strings.HasPrefix(name, "merged-blocks/") {
			chain = append(chain, files[name]...)
		}
	}
	for i := 1; i < len(chain); i++ {
		if chain[i].Parent != chain[i-1].ID {
			t.Fatalf("block %d follows block %d", chain[i].Number(), chain[i-1].Number())
		}
	}
	if len(chain) == 0 || chain[len(chain)-1].Number() != (m.job.StopBlock+1)/100*100-1 {
		t.Fatalf("the bundles have %d blocks, and the stop block is %d", len(chain), m.job.StopBlock)
	}
	return files
}

// writer plays a recording as nodeos and its manager would.
type writer struct {
	*member
	lines  []byte
	offset int
	random *rand.Rand
}

// advance writes up to an offset. It splits writes anywhere, and rotates after random lines.
func (w *writer) advance(to int) {
	for w.offset < to {
		end := min(w.offset+1+w.random.IntN(len(w.lines)/200), to)
		newline := bytes.LastIndexByte(w.lines[w.offset:end], '\n')
		rotate := newline >= 0 && w.random.IntN(4) == 0
		if rotate {
			end = w.offset + newline + 1
		}
		w.write(w.lines[w.offset:end])
		if w.offset = end; rotate {
			w.piece(nil)
		}
	}
}

// crash leaves a torn line, and replays from the start of the recording.
func (w *writer) crash() {
	reached := w.offset
	w.piece(nil)
	w.offset = 0
	w.advance(reached)
}

func disturb(m *member, r recording, random *rand.Rand) {
	m.checkpointBytes = int64(len(r.lines) / 60)
	m.piece(nil)
	w := writer{member: m, lines: r.lines, random: random}
	for kill := range killsPerRound {
		p := m.start()
		// The last kills fall into the uploads after the stop block.
		target := min(len(r.lines)*(kill+1)/(killsPerRound-2), len(r.lines))
		if random.IntN(4) > 0 { // otherwise it is killed while it starts, or while it catches up
			p.catchUp(r, w.offset)
		}
		killer := time.AfterFunc(time.Duration(random.Int64N(int64(40*time.Millisecond))), p.kill)
		if w.advance(target); random.IntN(10) == 0 {
			w.crash()
		}
		<-p.done
		killer.Stop()
		if p.cmd.ProcessState.Exited() || slices.Contains(p.states, wire.ReaderFailed) {
			m.t.Fatalf("before kill %d: %v, %+v\n%s", kill, p.cmd.ProcessState, p.status.Load(), &p.stderr)
		}
	}
	p := m.start()
	p.awaitState(wire.ReaderFinished)
	p.stop()
}

// catchUp waits until the child has read the recording up to an offset, or has reached the stop block.
func (p *process) catchUp(r recording, offset int) {
	written, _ := slices.BinarySearch(r.ends, offset+1)
	s := p.await("its start", func(s wire.Reader) bool {
		return s.Listen != "" || s.State == wire.ReaderStopping || s.State == wire.ReaderFinished
	})
	if written == 0 || s.Listen == "" {
		return
	}
	number := min(r.blocks[written-1].Number(), s.StopBlock)
	client := firehose.NewClient(firehose.ClientConfig{Address: s.Listen})
	defer client.Close()
	for _, err := range client.Stream(p.t.Context(), firehose.Request{Start: int64(number)}) {
		if err != nil { // a stream may end only for the stop block
			p.awaitState(wire.ReaderFinished)
		}
		return
	}
}
