package node

import (
	"time"

	"roundtable/internal/stuck"
)

// Tuning holds the Supervisor settings that may change while it runs.
type Tuning struct {
	StartTimeout time.Duration // how long startup may show no output or activity; 0 = 60 s (docs/design/nodeos.md, fact 21)
	StartLimit   time.Duration // how long startup may show activity but no output; 0 = 6 h
	StopTimeout  time.Duration // idle time after SIGTERM that triggers SIGKILL; 0 = 60 s
	StopLimit    time.Duration // maximum time between SIGTERM and SIGKILL, regardless of activity; 0 = 1 h
	Budget       Budget        // restart budget for the node, and separately for each sidecar
}

const defaultStopLimit = time.Hour

func (t Tuning) withDefaults() Tuning {
	setDefault(&t.StartTimeout, time.Minute)
	setDefault(&t.StopTimeout, time.Minute)
	setDefault(&t.StopLimit, defaultStopLimit)
	setDefault(&t.StartLimit, 6*time.Hour)
	t.Budget = t.Budget.withDefaults()
	return t
}

// stopLimits returns the limits after which a stopping node is killed.
func (t Tuning) stopLimits() stuck.HangLimits {
	return stuck.HangLimits{Still: t.StopTimeout, Whole: t.StopLimit}
}

// Tune replaces the whole tuning; zero fields get their defaults. A shutdown or a restart delay in progress keeps its
// old values.
func (s *Supervisor) Tune(t Tuning) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tuning = t.withDefaults()
}

func (s *Supervisor) currentTuning() Tuning {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tuning
}
