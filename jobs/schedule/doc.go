// Package schedule decides when and where jobs run. The planner (plan*.go) is a pure function of the replicated state,
// the members' reports and the time, so any member can explain a job. The leader's loop (leader.go) proposes its
// decisions, and ends attempts that have stopped reporting (watch.go). A "firing" is one run of a job. The rules, and
// their tags such as [J1], are in docs/design/jobs.md.
package schedule

import "time"

// The timeouts that keep two attempts of a job from overlapping [J1]: a member stops its work well before the leader
// hands it to another.
const (
	// Heartbeat is the longest time between two reports of a member's attempt.
	Heartbeat = 3 * time.Second
	// MemberPatience is how long a member keeps working after sending its last committed report.
	MemberPatience = 10 * time.Second
	// Silence is how long the leader waits for a member's next report.
	Silence = 15 * time.Second
	// WorkerSilence is the equivalent of Silence for remote workers.
	WorkerSilence = 30 * time.Second
)
