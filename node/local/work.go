package local

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/stuck"
	"roundtable/internal/textutil"
	"roundtable/node"
	"roundtable/node/nodelog"
)

const (
	// progressDelay is how long a node must have been starting or stopping before its progress is shown.
	progressDelay = 10 * time.Second
	// progressTTL is how long progress is shown after the last sign of it.
	progressTTL = 30 * time.Second
	// minLagReduction is how much a node's head lag must shrink for it to count as catching up.
	minLagReduction = 2 * time.Second
)

// work is the latest sign of progress in a slow node operation.
type work struct {
	at   time.Time
	text string
}

// workMeter measures progress by comparing samples taken in one node state.
type workMeter struct {
	since   time.Time // when the node entered that state
	load    stuck.Workload
	base    int64         // load.Bytes at the first sample
	written int64         // bytes of the chain snapshot
	lag     time.Duration // head lag at its last recorded change
}

func (n *Node) followWork(ctx context.Context) {
	var m workMeter
	for clock.Sleep(ctx, clock.NextTick(time.Second)) == nil {
		st := n.Supervisor.Status()
		v, _ := n.Monitor.View()
		if !st.Since.Equal(m.since) {
			m = workMeter{since: st.Since}
		}
		var text string
		var advanced bool
		switch lag := v.Lag(n.now()); {
		case st.PID == 0:
		case st.State != node.StateRunning:
			text, advanced = m.measureProcess(st.PID, n.now().Sub(st.Since), n.rebuild.Load())
		case lag < minLagReduction:
			m.lag = 0
			n.work.Store(work{at: n.work.Load().at})
		default:
			text, advanced = m.measureSnapshot(n.Supervisor.Layout().Snapshots)
			if !advanced {
				text, advanced = m.measureCatchUp(lag)
			}
		}
		if advanced {
			n.work.Store(work{n.now(), text})
		}
	}
}

// measureProcess measures the progress of a node that is starting or stopping. CPU time can safely count as progress,
// since the supervisor kills a node stuck in a busy loop. The text is nodeos' own progress report, if it has logged one
// in this state.
func (m *workMeter) measureProcess(pid int, took time.Duration, logged work) (text string, advanced bool) {
	before := m.load
	m.load = stuck.WorkloadOf(pid)
	m.base = cmp.Or(m.base, m.load.Bytes())
	advances, busy := m.load.Since(before, time.Second)
	switch {
	case took < progressDelay:
	case logged.at.After(m.since):
		text = fmt.Sprintf("%s after %s", logged.text, took.Round(time.Second))
	default:
		text = fmt.Sprintf("%s processed in %s", textutil.FormatSize(max(0, m.load.Bytes()-m.base)), took.Round(time.Second))
	}
	return text, advances || busy
}

// rebuildProgress describes an event about the progress of a rebuild, and returns "" for any other.
func rebuildProgress(e nodelog.Event) string {
	if e.Kind == nodelog.EventLoadProgress {
		return e.Reason + " % of the snapshot loaded"
	}
	if e.Kind == nodelog.EventReplayProgress {
		var block, last uint32
		if _, err := fmt.Sscanf(e.Message, "%d of %d", &block, &last); err == nil && block <= last {
			return fmt.Sprintf("%d blocks left to replay", last-block)
		}
	}
	return ""
}

// measureSnapshot measures the chain snapshot that nodeos is writing, whoever requested it. On error it sees no
// progress, so no time limit is extended.
func (m *workMeter) measureSnapshot(dir string) (text string, advanced bool) {
	before := m.written
	m.written = 0
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && strings.HasPrefix(e.Name(), ".incomplete-snapshot-") {
			m.written += info.Size()
		}
	}
	return textutil.FormatSize(m.written) + " of a chain snapshot written", m.written > before
}

func (m *workMeter) measureCatchUp(lag time.Duration) (text string, advanced bool) {
	advanced = lag+minLagReduction < m.lag
	if advanced || lag > m.lag {
		m.lag = lag
	}
	return fmt.Sprintf("catching up, %s behind", lag.Round(time.Second)), advanced
}

// Idle returns the time since the node last made progress in starting, stopping, writing a snapshot or catching up.
func (n *Node) Idle() time.Duration { return n.now().Sub(n.work.Load().at) }
