package drill

import (
	"context"
	"fmt"
	"net"
	"time"

	"roundtable/internal/clock"
)

const (
	packetSize       = 64 << 10
	maxQueuedPackets = 1024 // any more are dropped, as in any router
)

// packet is a datagram in flight.
type packet struct {
	data []byte
	link link
	due  time.Time
}

// udp forwards datagrams from the address "front" to a member's socket at "back". sender identifies the sending member
// by its socket's address. Replies pass through another proxy, since they go to the address that the sender advertises.
func (w *proxyNetwork) udp(to *Member, front, back string, sender func(*net.UDPAddr) *Member) error {
	target, err := net.ResolveUDPAddr("udp", back)
	if err != nil {
		return fmt.Errorf("drill: proxy: %w", err)
	}
	c, err := net.ListenPacket("udp", front) //nolint:noctx // at the start only
	if err != nil {
		return fmt.Errorf("drill: proxy: %w", err)
	}
	context.AfterFunc(w.ctx, func() { closeQuietly(c) })
	packets := make(chan packet, maxQueuedPackets)
	w.wg.Go(func() { w.readPackets(c, to, sender, packets) })
	w.wg.Go(func() {
		for {
			select {
			case <-w.ctx.Done():
				return
			case p := <-packets:
				if rest := time.Until(p.due); rest > 0 && clock.Sleep(w.ctx, rest) != nil {
					return
				}
				if cut, _ := w.isCut(p.link); !cut {
					_, _ = c.WriteTo(p.data, target) // lost, if there is no listener
				}
			}
		}
	})
	return nil
}

func (w *proxyNetwork) readPackets(
	c net.PacketConn, to *Member, sender func(*net.UDPAddr) *Member, packets chan<- packet,
) {
	buf := make([]byte, packetSize)
	for {
		n, from, err := c.ReadFrom(buf)
		if err != nil {
			if clock.Sleep(w.ctx, 10*time.Millisecond) != nil {
				return
			}
			continue
		}
		address, ok := from.(*net.UDPAddr)
		if !ok {
			continue
		}
		l := link{from: sender(address), to: to}
		due, lost := w.arrivalTime(l, time.Now())
		if cut, _ := w.isCut(l); cut || lost {
			continue
		}
		select {
		case packets <- packet{append([]byte(nil), buf[:n]...), l, due}:
		default:
		}
	}
}
