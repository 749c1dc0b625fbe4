package due

import (
	"errors"
	"fmt"
	"time"
)

// Schedule says when a plan or a job is due. Its due values are Unix milliseconds, or block numbers if BlockMillis is
// set. Members of different releases compute them side by side, so the results must never change.
type Schedule struct {
	Period      int64  // between two due values; 0 with Cron, or if the schedule does not repeat
	Cron        string // a cron expression
	Zone        string // the time zone of Cron; "" is UTC
	BlockMillis int64  // the duration of a block, if the schedule counts blocks
}

var errNotPeriodic = errors.New("the schedule does not repeat")

// Next returns the earliest due value beyond after. Periods are counted from first.
func (s Schedule) Next(first, after int64) (int64, error) {
	if s.Cron == "" {
		if s.Period <= 0 {
			return 0, errNotPeriodic
		}
		return Step(first, s.Period, after), nil
	}
	zone, err := Zone(s.Zone)
	if err != nil {
		return 0, err
	}
	next, err := Cron(s.Cron, zone, time.UnixMilli(after))
	return next.UnixMilli(), err
}

// Latest returns the last due value that is not after at. first is a known due value, and the lowest result.
func (s Schedule) Latest(first, at int64) (int64, error) {
	// A cron expression can only be searched forward. Starting further back each time keeps this cheap after a long
	// downtime.
	for back := int64(1); ; back *= 8 {
		last := int64(0)
		next, err := s.Next(first, max(at-back, first))
		for err == nil && next <= at {
			last = next
			next, err = s.Next(first, next)
		}
		if err != nil || last != 0 || at-back <= first {
			return max(last, first), err
		}
	}
}

// FitJitter returns the longest random delay of the run that is due at the given value. A stored jitter may reach the
// following run, and a clock change may shorten a gap. Half of the gap then takes its place. Both delays are in ms.
func (s Schedule) FitJitter(due, jitter int64) int64 {
	if jitter <= 0 {
		return jitter
	}
	following, err := s.Next(due, due)
	if err != nil { // there is no later run
		return jitter
	}
	gap := (following - due) * max(s.BlockMillis, 1)
	if jitter >= gap {
		return gap / 2
	}
	return jitter
}

// FiresAt returns a due value plus a random delay of up to jitter ms, which is the same on every member.
func (s Schedule) FiresAt(name string, due, jitter int64) int64 {
	return due + Jitter(name, due, s.Units(jitter))
}

// Units converts milliseconds to a distance between due values, rounding down.
func (s Schedule) Units(millis int64) int64 { return millis / max(s.BlockMillis, 1) }

// Duration converts a distance between due values to a duration.
func (s Schedule) Duration(units int64) time.Duration {
	return time.Duration(units*max(s.BlockMillis, 1)) * time.Millisecond
}

// Text describes a due value for a message.
func (s Schedule) Text(due int64) string {
	if s.BlockMillis != 0 {
		return fmt.Sprintf("block %d", due)
	}
	return time.UnixMilli(due).UTC().Format(time.RFC3339)
}
