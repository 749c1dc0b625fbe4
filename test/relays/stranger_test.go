package relays

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"roundtable/drill/standin"
	"roundtable/internal/clock"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
)

const strangerAgent = "stranger"

// addStrangers gives a relay mock peers that take blocks and have none to give. They dial far more often than nodeos
// does, so they are back first after a restart.
func (r *relay) addStrangers(count int) {
	ctx := r.t.Context()
	var running sync.WaitGroup
	r.t.Cleanup(running.Wait)
	for i := range count {
		running.Go(func() {
			for clock.Sleep(ctx, 500*time.Millisecond) == nil {
				r.visit(ctx, fmt.Sprintf("%s-%d.invalid:9876", r.id, i))
			}
		})
	}
}

// visit stays connected for as long as the relay allows.
func (r *relay) visit(ctx context.Context, address string) {
	conn, err := net.Dial("tcp", r.p2p)
	if err != nil {
		return
	}
	defer conn.Close()
	var info struct {
		Chain  standin.Hash `json:"chain_id"`
		Head   uint32       `json:"head_block_num"`
		HeadID standin.Hash `json:"head_block_id"`
		Root   uint32       `json:"last_irreversible_block_num"`
		RootID standin.Hash `json:"last_irreversible_block_id"`
	}
	if post(ctx, r.http, "chain/get_info", "", &info) != nil {
		return
	}
	hello := standin.Handshake{
		NetworkVersion: 1212, ChainID: info.Chain, Time: time.Now().UnixNano(), P2PAddress: address, OS: "linux",
		RootNum: info.Root, RootID: info.RootID, HeadNum: info.Head, HeadID: info.HeadID, Agent: strangerAgent, Generation: 1,
	}
	_, _ = rand.Read(hello.NodeID[:]) // never fails
	ctx, closed := context.WithCancel(ctx)
	defer closed()
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		closed()
	}()
	for err = greet(conn, hello); err == nil && clock.Sleep(ctx, 5*time.Second) == nil; {
		err = keepAlive(conn)
	}
}

// The numbers of messages, in the protocols of nodeos and of the stand-in.
const (
	realHandshake = 0
	realTime      = 3
	simTime       = 6
)

var littleEndian = binary.LittleEndian

func greet(w io.Writer, h standin.Handshake) error {
	if realNodeos == "" {
		return standin.WriteHandshake(w, h)
	}
	text := func(s string) []byte { return append([]byte{byte(len(s))}, s...) }
	noKey, noToken, noSignature := make([]byte, 34), make([]byte, 32), make([]byte, 66)
	return writeReal(w, realHandshake, slices.Concat(
		littleEndian.AppendUint16(nil, uint16(h.NetworkVersion)), h.ChainID[:], h.NodeID[:], noKey,
		littleEndian.AppendUint64(nil, uint64(h.Time)), noToken, noSignature, text(h.P2PAddress),
		littleEndian.AppendUint32(nil, h.RootNum), h.RootID[:], littleEndian.AppendUint32(nil, h.HeadNum), h.HeadID[:],
		text(h.OS), text(h.Agent), littleEndian.AppendUint16(nil, uint16(h.Generation))))
}

func keepAlive(w io.Writer) error {
	if realNodeos == "" {
		return standin.WriteMessage(w, simTime, struct{}{})
	}
	times := make([]byte, 32) // of origin, receipt, transmission and arrival
	littleEndian.PutUint64(times[16:], uint64(time.Now().UnixNano()))
	return writeReal(w, realTime, times)
}

func writeReal(w io.Writer, kind byte, body []byte) error {
	_, err := w.Write(slices.Concat(littleEndian.AppendUint32(nil, uint32(1+len(body))), []byte{kind}, body))
	return err
}

// awaitPeers waits until a relay's node has so many peers with each of these agent names.
func (r *relay) awaitPeers(want map[string]int) {
	r.t.Helper()
	box.Eventually(r.t, patience, "the peers of "+r.id, func(ctx context.Context) error {
		var connections []nodeapi.Connection
		if err := post(ctx, r.http, "net/connections", "", &connections); err != nil {
			return err
		}
		got := map[string]int{}
		for _, c := range connections {
			if c.Connected() {
				got[c.Handshake.Agent]++
			}
		}
		for agent, count := range want {
			if got[agent] != count {
				return fmt.Errorf("got %v, want %v", got, want)
			}
		}
		return nil
	})
}
