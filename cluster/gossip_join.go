package cluster

import (
	"context"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/internal/backoff"
	"roundtable/internal/clock"
)

// join keeps trying to reach other managers: it contacts configured addresses where none is known, and known managers
// that are silent. Known addresses are saved in a file, so that a founder without join addresses finds the
// others after a restart.
func (g *gossip) join(ctx context.Context) {
	wait := rejoinInterval / 4
	logged := false
	answered := map[string]time.Time{} // when each configured address last answered
	for {
		g.forgetBanned()
		targets := g.addressesToTry(answered)
		if len(targets) == 0 {
			wait = rejoinInterval
		}
		for _, t := range targets {
			n, err := g.list.Load().Join([]string{g.cfg.names.reachable(ctx, t)})
			if ctx.Err() != nil {
				return
			}
			g.noteJoin(t, err)
			if err == nil && n > 0 {
				answered[t] = time.Now()
				wait = rejoinInterval / 4
				continue
			}
			if !logged && g.alone() && len(g.cfg.Join) > 0 {
				g.log.Info("no other manager reached yet, retrying", "address", t, "err", err)
			}
		}
		logged = logged || len(targets) > 0
		if !g.alone() {
			logged = false
		}
		if clock.Sleep(ctx, wait) != nil {
			return
		}
		wait = backoff.Delay(wait, maxRejoinInterval, 1)
	}
}

func (g *gossip) noteJoin(address string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	isThis := func(a string) bool { return a == address }
	g.answering = slices.DeleteFunc(g.answering, isThis)
	g.rejecting = slices.DeleteFunc(g.rejecting, isThis)
	if err == nil {
		g.answering = append(g.answering, address)
		delete(g.joinErrors, address)
		return
	}
	text := strings.Join(strings.Fields(err.Error()), " ")
	if _, last, found := strings.Cut(text, "* "); found { // unwrap a single-element multierror
		text = last
	}
	if cause := rejectionCause(text); cause != "" {
		g.rejecting = append(g.rejecting, address)
		text = address + " " + cause
	}
	g.joinErrors[address] = text
}

// rejectionCause returns what an error says about a host that was reached; "" for other errors. memberlist has no typed
// errors, and it closes a stream with another label without a word.
func rejectionCause(text string) string {
	switch {
	case strings.Contains(text, "could decrypt"):
		return "answers with another gossip key"
	case strings.Contains(text, "remote state is") && strings.Contains(text, "encrypted"):
		return "answers, but only one of the two has a gossip key"
	case strings.HasSuffix(text, "EOF"), strings.HasSuffix(text, "connection reset by peer"):
		return "accepts the connection and closes it, as a manager with another cluster.name does"
	}
	return ""
}

// joinError returns the last error from contacting a manager; "" if there is none.
func (g *gossip) joinError(id string) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.joinErrors[g.addressOf(id)]
}

// isRejectedBy reports whether the last attempt reached a manager's host, and was refused there.
func (g *gossip) isRejectedBy(id string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	address := g.addressOf(id)
	return g.joinErrors[address] != "" && slices.Contains(g.rejecting, address)
}

// addressOf returns a manager's last known address. The caller holds mu.
func (g *gossip) addressOf(id string) string {
	if n := g.nodes[id]; n != nil && n.Gossip != "" {
		return n.Gossip
	}
	return g.savedAddresses[id]
}

// answeredSkipPeriod is how long to skip a configured address that answered but matches no known manager. Its manager
// may advertise a different name.
const answeredSkipPeriod = time.Minute

func (g *gossip) addressesToTry(answered map[string]time.Time) []string {
	var targets []string
	alone := g.alone()
	known := g.liveAddresses()
	for _, a := range g.cfg.Join {
		if !known[a] && (alone || time.Since(answered[a]) > answeredSkipPeriod) {
			targets = append(targets, a)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range g.nodes {
		if !n.Alive && n.Gossip != "" {
			targets = append(targets, n.Gossip)
		}
	}
	for id, a := range g.savedAddresses {
		if n := g.nodes[id]; (n == nil || n.Gossip == "") && id != g.id {
			targets = append(targets, a)
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

// liveAddresses returns all addresses of the live managers, including this one.
func (g *gossip) liveAddresses() map[string]bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	known := map[string]bool{g.cfg.GossipAdvertise: true}
	for id, n := range g.live {
		known[nodeAddress(&n)] = true
		if o := g.nodes[id]; o != nil {
			known[o.Gossip] = true
		}
	}
	return known
}

// alone reports whether gossip knows no other live manager.
func (g *gossip) alone() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range g.nodes {
		if n.Alive {
			return false
		}
	}
	return true
}

// forget deletes what is known about a removed manager.
func (g *gossip) forget(id string) {
	g.mu.Lock()
	if n := g.nodes[id]; n != nil && !n.Alive {
		delete(g.nodes, id)
	}
	if n := g.nodes[id]; n == nil {
		delete(g.peers, id)
		delete(g.exchanges, id)
		delete(g.savedAddresses, id)
	}
	g.mu.Unlock()
	g.saveAddresses()
}

// forgetBanned forgets the managers that an operator has removed, since their hosts may be somebody else's by now. One
// that is invited again makes contact itself.
func (g *gossip) forgetBanned() {
	for id := range g.addresses() {
		if g.banned(id) {
			g.forget(id)
		}
	}
}

// cacheHostAddresses remembers the addresses of the live members' hosts. Non-members are ignored, since they could fill
// the disk.
func (g *gossip) cacheHostAddresses() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for id, n := range g.nodes {
		live, ok := g.live[id]
		if host, _, err := net.SplitHostPort(n.Raft); ok && err == nil && g.member(id) {
			g.cfg.names.learn(host, live.Addr)
		}
	}
}

func (g *gossip) file() string { return filepath.Join(g.cfg.Dir, "gossip.json") }

func (g *gossip) loadAddresses() map[string]string {
	if g.cfg.Dir == "" {
		return map[string]string{}
	}
	return readAddresses(g.file(), g.log)
}

// addresses returns the addresses of all known managers: those seen since startup, and saved ones not seen yet. The
// latter are kept in case this process crashes before it hears from them.
func (g *gossip) addresses() map[string]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	known := maps.Clone(g.savedAddresses)
	for id, n := range g.nodes {
		if n.Gossip != "" {
			known[id] = n.Gossip
		}
	}
	return known
}

func (g *gossip) saveAddresses() {
	if g.cfg.Dir == "" {
		return
	}
	writeAddresses(g.file(), g.addresses(), g.log)
}
