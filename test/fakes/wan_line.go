package fakes

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Loopback is nothing like a line between sites. A Line connects network namespaces (wan_host.go) with a rate, a delay
// and a buffer, and the kernel's own TCP runs over it. It needs root and ip, but no netem.

// LineConfig describes a line. Both directions are alike, and independent.
type LineConfig struct {
	Rate      int // bytes per second
	RoundTrip time.Duration
	Buffer    time.Duration // a packet that would wait longer is dropped
	MTU       int
}

// LineStats describe one direction of a line.
type LineStats struct {
	Bytes     int
	Dropped   int           // packets
	MeanQueue time.Duration // weighted by bytes
	MaxQueue  time.Duration
	PerSecond []int              // bytes sent in each second
	PerHost   map[netip.Addr]int // bytes from or to each host
}

// Line carries all traffic between the hosts of two sites.
type Line struct {
	Out, Back LineDirection // from the first site, and to it

	config  LineConfig
	began   time.Time
	detour  atomic.Int64 // added to the round trip, in ns
	devices map[netip.Addr]*os.File
	packets sync.Pool
	stop    context.CancelFunc
	running sync.WaitGroup
}

// LineDirection is a drop-tail queue.
type LineDirection struct {
	flying chan *packet

	mu     sync.Mutex
	idleAt time.Time // when the last queued packet will have been sent
	waited float64   // bytes times nanoseconds
	stats  LineStats
}

type packet struct {
	data    []byte
	arrival time.Time
}

// maxFlying bounds the packets in one direction.
const maxFlying = 1 << 16

// ConnectHosts routes the traffic between two sites over a new line, including that of open connections.
func ConnectHosts(ctx context.Context, c LineConfig, first, second []*Host) (*Line, error) {
	l := &Line{config: c, began: time.Now(), devices: map[netip.Addr]*os.File{}}
	l.packets.New = func() any { return &packet{data: make([]byte, c.MTU)} }
	ctx, l.stop = context.WithCancel(ctx)
	sites := [2][]*Host{first, second}
	for i, site := range sites {
		for _, h := range site {
			device, err := h.plug(ctx, c.MTU, sites[1-i])
			if err != nil {
				return nil, errors.Join(err, l.Close())
			}
			l.devices[h.Addr] = device
		}
	}
	for i, d := range []*LineDirection{&l.Out, &l.Back} {
		d.flying, d.stats.PerHost = make(chan *packet, maxFlying), map[netip.Addr]int{}
		l.running.Go(func() { l.deliver(ctx, d) })
		for _, h := range sites[i] {
			l.running.Go(func() { l.accept(l.devices[h.Addr], d) })
		}
	}
	return l, nil
}

// SetRoundTrip changes the round trip of the empty line. Packets stay in order.
func (l *Line) SetRoundTrip(d time.Duration) { l.detour.Store(int64(d - l.config.RoundTrip)) }

// Close removes the line and its routes.
func (l *Line) Close() (err error) {
	l.stop()
	for _, device := range l.devices {
		err = errors.Join(err, device.Close())
	}
	l.running.Wait()
	return err
}

// accept queues a host's IPv4 packets until its device is closed.
func (l *Line) accept(device *os.File, d *LineDirection) {
	for {
		p, _ := l.packets.Get().(*packet)
		n, err := device.Read(p.data[:cap(p.data)])
		if err != nil {
			return
		}
		if p.data = p.data[:n]; p.data[0]>>4 == 4 {
			l.enqueue(d, p)
		}
	}
}

func (l *Line) enqueue(d *LineDirection, p *packet) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now, size := time.Now(), len(p.data)
	wait := max(d.idleAt.Sub(now), 0)
	if wait > l.config.Buffer || len(d.flying) == maxFlying {
		d.stats.Dropped++
		return
	}
	d.idleAt = now.Add(wait + time.Duration(size)*time.Second/time.Duration(l.config.Rate))
	p.arrival = d.idleAt.Add((l.config.RoundTrip + time.Duration(l.detour.Load())) / 2)

	second := int(d.idleAt.Sub(l.began).Seconds())
	for len(d.stats.PerSecond) <= second {
		d.stats.PerSecond = append(d.stats.PerSecond, 0)
	}
	d.stats.PerSecond[second] += size
	d.stats.Bytes += size
	d.stats.PerHost[netip.AddrFrom4([4]byte(p.data[12:]))] += size
	d.stats.PerHost[netip.AddrFrom4([4]byte(p.data[16:]))] += size
	d.stats.MaxQueue = max(d.stats.MaxQueue, wait)
	d.waited += float64(size) * float64(wait)
	d.flying <- p
}

func (l *Line) deliver(ctx context.Context, d *LineDirection) {
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-d.flying:
			time.Sleep(time.Until(p.arrival))
			if device := l.devices[netip.AddrFrom4([4]byte(p.data[16:]))]; device != nil {
				_, _ = device.Write(p.data) // an error is a lost packet
			}
			l.packets.Put(p)
		}
	}
}

// Stats returns the totals since the line was connected.
func (d *LineDirection) Stats() LineStats {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.stats
	s.PerHost = maps.Clone(s.PerHost)
	s.PerSecond, s.MeanQueue = slices.Clone(s.PerSecond), time.Duration(d.waited/float64(max(s.Bytes, 1)))
	return s
}
