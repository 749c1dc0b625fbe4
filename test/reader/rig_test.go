package reader

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/internal/proc"
	"roundtable/node/reader"
	"roundtable/test/box"
)

const patience = 90 * time.Second

// rig is a running cluster and one of its readers.
type rig struct {
	*box.Box
	reader *drill.Member
	url    string // of the reader's gRPC service
	client *http.Client
	token  string
}

// newRig starts a cluster with one reader, on a real nodeos if there is one. section has more keys for its [reader].
func newRig(t *testing.T, managers int, section string) *rig {
	t.Helper()
	b := box.New(t, built, drill.Options{
		Managers: managers, Readers: 1, Versions: true, Nodeos: os.Getenv("ROUNDTABLE_TEST_NODEOS"),
	})
	r := &rig{Box: b, reader: b.Readers[0], url: "http://" + b.Readers[0].Firehose(), client: h2Client(t, nil)}
	box.EditConfig(t, r.reader, map[string]string{`\[reader\]\n`: "[reader]\n" + section})
	b.Up()
	box.Must(t, b.SettleReaders(t.Context()))
	return r
}

func (r *rig) in(t *testing.T) *rig {
	sub := *r
	sub.Box = r.ForSubtest(t)
	return &sub
}

func h2Client(t *testing.T, conf *tls.Config) *http.Client {
	transport := &http.Transport{TLSClientConfig: conf, Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP2(true)
	transport.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// await returns the reader's status once it is as wanted.
func (r *rig) await(what string, so func(wire.Reader) bool) (s wire.Reader) {
	r.T.Helper()
	r.Eventually(patience, what, func(ctx context.Context) (err error) {
		if s, err = r.reader.APIClient().Reader(ctx); err == nil && !so(s) {
			err = fmt.Errorf("%+v", s)
		}
		return err
	})
	return s
}

// awaitSeen waits until another member, which knows the reader from gossip, shows the cluster as wanted.
func (r *rig) awaitSeen(what string, so func(o drill.Overview, reader wire.Member) bool) {
	r.T.Helper()
	r.awaitSeenBy(r.Other(r.reader.ID), what, so)
}

func (r *rig) awaitSeenBy(observer *drill.Member, what string, so func(o drill.Overview, reader wire.Member) bool) {
	r.T.Helper()
	r.Eventually(patience, what, func(ctx context.Context) error {
		o, err := box.OverviewOf(ctx, observer)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(o.Members, func(m wire.Member) bool { return m.ID == r.reader.ID })
		if i < 0 || !so(o, o.Members[i]) {
			return fmt.Errorf("members %+v, alerts %q", o.Members, o.Alarms)
		}
		return nil
	})
}

func (r *rig) awaitAlert(code string, raised bool) {
	r.T.Helper()
	r.awaitSeen(fmt.Sprintf("alert %s: %t", code, raised), func(o drill.Overview, _ wire.Member) bool {
		wanted := func(a wire.Alert) bool { return a.Code == code && a.Member == r.reader.ID }
		return raised == slices.ContainsFunc(o.Alerts, wanted)
	})
}

// awaitHeld waits until the reader's node has no process, for a cause.
func (r *rig) awaitHeld(cause string) {
	r.T.Helper()
	held := func(_ drill.Overview, m wire.Member) bool {
		return m.Reader != nil && m.Reader.Held == cause && m.Node == "backoff"
	}
	// Ask the reader first: just after its restart, the others still have the report of its previous process.
	r.awaitSeenBy(r.reader, "the reader holds its node for "+cause, held)
	r.awaitSeen("the node is held for "+cause, held)
	if pid, err := r.NodePID(r.reader); !errors.Is(err, drill.ErrNoTarget) {
		r.T.Fatalf("the held node has process %d: %v", pid, err)
	}
}

// servesAll waits until the reader has passed the chain's present head, and checks that it serves every block of the
// chain from first on.
func (r *rig) servesAll(first uint32) {
	r.T.Helper()
	head := r.Head() + 1
	s := r.await("the reader follows the chain", func(s wire.Reader) bool {
		return s.State == wire.ReaderRunning && s.Listen != "" && s.Final >= head
	})
	if len(s.Gaps) > 0 {
		r.T.Fatalf("gaps: %+v", s.Gaps)
	}
	blocks, err := r.Chain(r.T.Context(), first)
	box.Must(r.T, err)
	if len(blocks) <= int(head-first) {
		r.T.Fatalf("the chain has %d blocks from %d on, and its head was %d", len(blocks), first, head)
	}
	for _, want := range blocks[:head-first+1] {
		got, err := r.fetch(r.T.Context(), want.Num)
		box.Must(r.T, err)
		if got != want.ID {
			r.T.Fatalf("block %d is %s, the chain has %s", want.Num, got, want.ID)
		}
	}
}

func (r *rig) signalChild(sig syscall.Signal) {
	r.T.Helper()
	box.Must(r.T, syscall.Kill(r.childPID(), sig))
}

// childPID returns the reader's process, which is a child of its manager.
func (r *rig) childPID() int {
	r.T.Helper()
	all, err := proc.Default.All()
	box.Must(r.T, err)
	for _, pid := range all.Children(r.reader.PID()) {
		args, _ := proc.Default.Args(pid) // another child may have ended
		if strings.Contains(strings.Join(args, " "), reader.Subcommand) {
			return pid
		}
	}
	r.T.Fatal("the reader has no process")
	return 0
}

// piece returns the file that the node prints to.
func (r *rig) piece() string {
	r.T.Helper()
	path, err := filepath.EvalSymlinks(reader.Link(filepath.Join(r.reader.Home, "reader")))
	box.Must(r.T, err)
	return path
}

// print adds text to what the node has printed.
func (r *rig) print(text string) {
	r.T.Helper()
	f, err := os.OpenFile(r.piece(), os.O_WRONLY|os.O_APPEND, 0)
	box.Must(r.T, err)
	_, err = f.WriteString(text)
	box.Must(r.T, errors.Join(err, f.Close()))
}

func (r *rig) nodePID() int {
	r.T.Helper()
	pid, err := r.NodePID(r.reader)
	box.Must(r.T, err)
	return pid
}
