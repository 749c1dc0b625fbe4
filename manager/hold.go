package manager

import (
	"os"
	"strings"
	"time"
)

// EnvHold is an environment variable for sandboxes only: the path of a file that names an operation step, such as
// "stop". While the file exists, a manager that reaches this step waits and creates a file of the same name with the
// suffix ".held", so that a test can kill a process at exactly that point.
const EnvHold = "ROUNDTABLE_SANDBOX_HOLD"

// EnvClock is an environment variable for tests: the path of a file that shifts this manager's wall clock (package
// clock). Unlike the others, it works outside a sandbox too, since certificates depend on the clock.
const EnvClock = "ROUNDTABLE_SANDBOX_CLOCK"

// EnvStall is an environment variable for sandboxes only: the path of a file. While the file exists, raft's writes
// (log, term, vote and disk probe) hang, as on an unresponsive disk. If the file contains a duration, each write takes
// that long.
const EnvStall = "ROUNDTABLE_SANDBOX_STALL"

const stallPollInterval = 10 * time.Millisecond

// stallFile returns a cluster.Config.Hold controlled by the EnvStall file, or nil if file is empty.
func stallFile(file string) func() {
	if file == "" {
		return nil
	}
	return func() {
		for {
			text, err := os.ReadFile(file)
			if err != nil {
				return
			}
			if delay, err := time.ParseDuration(string(text)); err == nil {
				<-time.After(delay)
				return
			}
			<-time.After(stallPollInterval)
		}
	}
}

// holdFile returns a control.Config.Hold controlled by the EnvHold file, or nil if file is empty.
func holdFile(file string) func(step string) bool {
	if file == "" {
		return nil
	}
	return func(step string) bool {
		held, err := os.ReadFile(file)
		if err != nil || strings.TrimSpace(string(held)) != step {
			return false
		}
		_ = os.WriteFile(file+".held", held, 0o600)
		return true
	}
}
