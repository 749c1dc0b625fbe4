package reader

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"testing"

	"roundtable/test/box"
)

// grpcurl is a client that knows the protocol by reflection alone. All its streams together must have each block from
// number 2 on exactly once: one node produces, so there are no forks.
type grpcurl struct {
	program   string
	cursor    string
	ids       []string // from block 2 on
	transfers int      // with decoded data
}

// response is the part of a stream's message that the tests look at.
type response struct {
	Step   string
	Cursor string
	Block  struct {
		ID     string
		Number uint32
		Traces []struct {
			ActionTraces []struct {
				Action struct{ Name, JSONData string }
			}
		} `json:"unfilteredTransactionTraces"`
	}
}

func newGrpcurl(t *testing.T) *grpcurl {
	t.Helper()
	installed, _ := filepath.Glob("../../.tools/bin/grpcurl-*")
	if len(installed) == 0 {
		t.Skip("needs `make grpcurl`")
	}
	return &grpcurl{program: installed[0]}
}

// last returns the number of the last block received.
func (g *grpcurl) last() uint32 { return uint32(len(g.ids)) + 1 }

// stream resumes on a reader and calls each after every block, until the stop block (0: none). It returns why grpcurl
// failed, if it did.
func (g *grpcurl) stream(r *rig, stop uint32, each func()) error {
	r.T.Helper()
	ctx, cancel := context.WithTimeout(r.T.Context(), 3*patience)
	defer cancel()
	request := fmt.Sprintf(`{"start_block_num": 2, "stop_block_num": %d, "cursor": %q}`, stop, g.cursor)
	cmd := exec.CommandContext(ctx, g.program,
		"-plaintext", "-d", request, r.reader.Firehose(), "sf.firehose.v2.Stream/Blocks")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	box.Must(r.T, err)
	box.Must(r.T, cmd.Start())
	for messages := json.NewDecoder(stdout); ; each() {
		var m response
		if err := messages.Decode(&m); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			r.T.Fatalf("after block %d: %v", g.last(), errors.Join(err, ctx.Err()))
		}
		box.Must(r.T, g.take(m))
	}
	if err := cmd.Wait(); ctx.Err() != nil {
		r.T.Fatalf("the stream hangs after block %d", g.last())
	} else if err != nil {
		return fmt.Errorf("grpcurl after block %d: %w: %s", g.last(), err, &stderr)
	}
	return nil
}

func (g *grpcurl) take(m response) error {
	if m.Step != "STEP_NEW" || m.Block.Number != g.last()+1 {
		return fmt.Errorf("%s of block %d follows block %d", m.Step, m.Block.Number, g.last())
	}
	g.cursor, g.ids = m.Cursor, append(g.ids, m.Block.ID)
	for _, trace := range m.Block.Traces {
		for _, a := range trace.ActionTraces {
			var data struct{ To, Quantity string }
			if a.Action.Name != "transfer" {
				continue
			}
			err := json.Unmarshal([]byte(a.Action.JSONData), &data)
			if err != nil || data.To != "alice" || data.Quantity != "0.0001 SYS" {
				return fmt.Errorf("block %d has a transfer with the data %q", m.Block.Number, a.Action.JSONData)
			}
			g.transfers++
		}
	}
	return nil
}

// through calls fault once the stream has reached the head, and returns when the stream has ended. With more > 0, the
// stream asks for that many further blocks.
func (g *grpcurl) through(r *rig, more uint32, fault func()) error {
	r.T.Helper()
	head, stop := max(r.Head(), g.last()+1), uint32(0)
	if more > 0 {
		stop = head + more
	}
	err := g.stream(r, stop, func() {
		if g.last() == head {
			fault()
		}
	})
	if g.last() < max(head, stop) && (err == nil || g.last() < head) {
		r.T.Fatalf("the stream has ended early, after block %d: %v", g.last(), err)
	}
	return err
}

// catchUp streams a few blocks beyond the present head.
func (g *grpcurl) catchUp(r *rig) {
	r.T.Helper()
	box.Must(r.T, g.through(r, 2, func() {}))
}

// checkIDs compares all blocks received with the chain's.
func (g *grpcurl) checkIDs(r *rig) {
	r.T.Helper()
	chain, err := r.Chain(r.T.Context(), 2)
	box.Must(r.T, err)
	for i, id := range g.ids {
		if i >= len(chain) || chain[i].ID != id {
			r.T.Fatalf("block %d with the id %s is not in the chain", i+2, id)
		}
	}
}
