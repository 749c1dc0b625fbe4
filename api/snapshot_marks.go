package api

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
)

const remoteMarksTTL = 500 * time.Millisecond

// remoteMarks caches the holder's slot outcomes (marks) for our current window, encoded as in wire.Window.Slots. A
// member uses them if its own node is missing or behind.
type remoteMarks struct {
	cfg *Config

	mu        sync.Mutex
	first     chain.Slot // first slot of the window
	marks     string
	fetchedAt time.Time // last fetch, in real time
	fetching  bool
}

// get returns a window's cached marks. It refreshes them in the background, so it never waits for the holder.
func (m *remoteMarks) get(api string, first chain.Slot) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.fetching && api != "" && time.Since(m.fetchedAt) >= remoteMarksTTL {
		m.fetching = true
		m.fetchedAt = time.Now()
		go m.fetch(api)
	}
	if m.first != first {
		return ""
	}
	return m.marks
}

func (m *remoteMarks) fetch(api string) {
	text, err := getFromMember(context.Background(), m.cfg, api, "/cluster/round", "")
	var r wire.Round
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fetching = false
	if err == nil && r.Current != nil && len(r.Current.Slots) == chain.WindowSlots {
		m.first = r.Current.First
		m.marks = r.Current.Slots
	}
}
