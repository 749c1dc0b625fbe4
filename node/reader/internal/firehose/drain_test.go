package firehose

import (
	"context"
	"errors"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"connectrpc.com/grpchealth"
	"connectrpc.com/grpcreflect"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func TestDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChain("main", 100, bigBlock)
		m := newMemory()
		r := serveInBubble(t, Config{Source: m})
		health := watchHealth(t, r.Client)
		health(grpchealth.StatusNotServing)
		m.add(c[2:100]...)
		health(grpchealth.StatusServing)
		reflection := grpcreflect.NewClient(authClient{r.Client}, r.url, connect.WithGRPC()).NewStream(t.Context())
		defer reflection.Close() //nolint:errcheck // the server has ended it
		time.Sleep(2 * requestTimeout)
		if _, err := reflection.ListServices(); err != nil {
			t.Fatal(err)
		}
		live, final := watch(t, r.Client, Request{Start: 99}), watch(t, r.Client, Request{Start: 97, FinalOnly: true})
		behind, stop := iter.Pull2(r.client(t, own).Stream(t.Context(), Request{}))
		defer stop()
		first, _, _ := behind()

		m.add(c[100])
		drained := make(chan error)
		go func() { drained <- r.Drain(t.Context()) }()
		live.expect("+99 +100 unavailable")
		wantError(t, live.err, connect.CodeUnavailable, "stopping, with head block 100 and final block 98")
		final.expect("=97 =98 unavailable")
		health(grpchealth.StatusNotServing)
		watch(t, r.Client, Request{}).expect("unavailable")

		got := held{first.Block}
		e, err, _ := behind()
		for ; err == nil; e, err, _ = behind() {
			got.apply(t, e)
		}
		got.mustEqual(t, c[2:])
		wantError(t, err, connect.CodeUnavailable, "stopping")
		if err := <-drained; err != nil {
			t.Error(err)
		}
	})
}

func TestDrainGivesUpOnAStuckClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory(newChain("main", 100, bigBlock)[2:]...)
		r := serveInBubble(t, Config{Source: m})
		pull(t, r.Client, Request{})()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		if err := r.Drain(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		if took := time.Since(began); took > time.Second+shutdownTimeout || m.open.Load() != 0 {
			t.Errorf("Drain returned after %s of virtual time, with %d reads open", took, m.open.Load())
		}
	})
}

// watchHealth returns a function that checks the next state.
func watchHealth(t *testing.T, c *Client) func(grpchealth.Status) {
	stream, err := connect.NewClient[emptypb.Empty, wrapperspb.Int32Value](authClient{c}, c.url+healthWatchPath,
		connect.WithGRPC()).CallServerStream(t.Context(), connect.NewRequest(&emptypb.Empty{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = stream.Close() })
	return func(want grpchealth.Status) {
		t.Helper()
		if !stream.Receive() || stream.Msg().Value != int32(want) {
			t.Fatalf("got %v, %v; want %s", stream.Msg(), stream.Err(), want)
		}
	}
}
