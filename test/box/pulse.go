package box

import (
	"sync"
	"time"

	"roundtable/chain"
)

const (
	beat       = 10 * time.Millisecond
	standstill = 300 * time.Millisecond // a busy machine delays a beat by much less
)

// pulse measures the machine independently of what is tested: a host that takes the processors away, or a virtual machine that is suspended,
// delays a goroutine that only sleeps. No cluster produces while its machine stands still.
type pulse struct {
	mu     sync.Mutex
	stands []stand
}

type stand struct {
	at   time.Time
	took time.Duration
}

// machine is the pulse of this process, from the first sandbox on.
var machine = sync.OnceValue(func() *pulse {
	p := new(pulse)
	go func() {
		for {
			before := time.Now()
			time.Sleep(beat)
			now := time.Now()
			p.note(before, max(now.Sub(before), now.Round(0).Sub(before.Round(0)))) // a suspended machine may stop the monotonic clock, too
		}
	}()
	return p
})

func (p *pulse) note(at time.Time, took time.Duration) {
	if took < standstill {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stands = append(p.stands, stand{at, took})
}

// since returns for how long the machine stood still after a time.
func (p *pulse) since(at time.Time) (total time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.stands {
		if s.at.Add(s.took).After(at) {
			total += s.took
		}
	}
	return total
}

// explains returns the standstill that can have cost a slot. A block is built during the slot before its time and is of
// no use a slot after it. After a standstill, nodeos first finishes the block that it had begun, which takes up to a
// slot more.
func (p *pulse) explains(slot chain.Slot) (stand, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.stands {
		if chain.SlotAt(s.at.UnixMilli()) <= slot && slot <= chain.SlotAt(s.at.Add(s.took).UnixMilli())+2 {
			return s, true
		}
	}
	return stand{}, false
}

// Ran returns for how long the machine has run since a time, without the time that it stood still.
func Ran(since time.Time) time.Duration { return time.Since(since) - machine().since(since) }
