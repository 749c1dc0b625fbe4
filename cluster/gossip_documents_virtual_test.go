package cluster_test

import (
	"errors"
	"fmt"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"roundtable/cluster"
	"roundtable/cluster/health"
)

// filteredNetwork loses the gossip packets that are longer than its limit.
type filteredNetwork struct {
	cluster.Network
	limit *atomic.Int64
}

type filteredTransport struct {
	memberlist.Transport
	limit *atomic.Int64
}

func (n filteredNetwork) Gossip(bind string, l *log.Logger) (memberlist.Transport, error) {
	t, err := n.Network.Gossip(bind, l)
	return filteredTransport{t, n.limit}, err
}

func (t filteredTransport) WriteTo(packet []byte, to string) (time.Time, error) {
	if int64(len(packet)) > t.limit.Load() {
		return time.Now(), nil
	}
	return t.Transport.WriteTo(packet, to)
}

func TestVirtualLongExplanationsArriveWholeAndNeverDelayLiveness(t *testing.T) {
	long := strings.Repeat("cleos set action permission ", 150)
	var limit atomic.Int64
	limit.Store(1280 - 48)
	prepare := func(w *world) {
		w.prepare = func(c *cluster.Config) {
			c.Network = filteredNetwork{withoutReportStreams{c.Network, new(atomic.Int64)}, &limit}
			c.Alerts = func() []health.Alert { return []health.Alert{{Code: "long", Detail: long}} }
		}
	}
	virtualOf(t, 0, prepare, func(w *world) error {
		if err := errors.Join(w.put("m1"), w.put("m2")); err != nil {
			return err
		}
		publish := func(r health.Report) health.Peer {
			for range 40 {
				w.members["m2"].Publish(r)
				time.Sleep(500 * time.Millisecond)
			}
			return w.members["m1"].Peers()["m2"]
		}

		w.hub.SetLoss(0.1)
		p := publish(health.Report{Reason: long, Told: []byte(long)})
		if p.Report.Reason != long || string(p.Report.Told) != long || len(p.Alerts) != 1 || p.Alerts[0].Detail != long {
			return fmt.Errorf("got %.300v, want the whole reason, log and alert", p)
		}

		w.hub.SetLoss(0)
		limit.Store(600) // heartbeats pass, and chunks do not
		if p = publish(health.Report{Fit: true, Withheld: long}); !p.Alive || !p.Report.Fit || p.Report.Reason != "" {
			return fmt.Errorf("got %.300v, want a live and fit member although its details are lost", p)
		}
		return nil
	})
}

// measuredNetwork records the length of the longest gossip packet.
type measuredNetwork struct {
	cluster.Network
	record func(length int)
}

type measuredTransport struct {
	memberlist.Transport
	record func(length int)
}

func (n measuredNetwork) Gossip(bind string, l *log.Logger) (memberlist.Transport, error) {
	t, err := n.Network.Gossip(bind, l)
	return measuredTransport{t, n.record}, err
}

func (t measuredTransport) WriteTo(packet []byte, to string) (time.Time, error) {
	t.record(len(packet))
	return t.Transport.WriteTo(packet, to)
}

// memberlist packs the news of many joins into one packet.
func TestVirtualNewsOfManyMembersFitsTheSmallestMTU(t *testing.T) {
	const limit = 1280 - 48 // without the headers of IPv6 and UDP
	var mu sync.Mutex
	longest := 0
	record := func(length int) {
		mu.Lock()
		defer mu.Unlock()
		longest = max(longest, length)
	}
	synctest.Test(t, func(t *testing.T) {
		w := makeWorld(0)
		w.prepare = func(c *cluster.Config) {
			c.Network = measuredNetwork{c.Network, record}
			c.GossipKeys = [][]byte{make([]byte, 32)}
		}
		if err := errors.Join(w.grow(11), w.close()); err != nil {
			t.Error(err)
		}
	})
	if longest > limit {
		t.Errorf("got a packet of %d bytes, want at most %d", longest, limit)
	}
}

func TestVirtualADeafMembersAlertEndsOnTheOthers(t *testing.T) {
	var raised atomic.Bool
	prepare := func(w *world) {
		w.prepare = func(c *cluster.Config) {
			c.Network = withoutReportStreams{c.Network, new(atomic.Int64)}
			c.Alerts = func() []health.Alert {
				if raised.Load() {
					return []health.Alert{{Code: "passing"}}
				}
				return nil
			}
		}
	}
	virtualOf(t, 0, prepare, func(w *world) error {
		if err := errors.Join(w.put("m1"), w.put("m2"), w.put("m3")); err != nil {
			return err
		}
		alertsAfter := func(raise bool) int {
			raised.Store(raise)
			for range 20 {
				w.members["m2"].Publish(health.Report{})
				time.Sleep(500 * time.Millisecond)
			}
			return len(w.members["m1"].Peers()["m2"].Alerts)
		}
		alertsAfter(false)
		w.hub.Cut("m1", "m2")
		if during, after := alertsAfter(true), alertsAfter(false); during != 1 || after != 0 {
			return fmt.Errorf("got %d alerts and then %d, want 1 and then 0", during, after)
		}
		return nil
	})
}
