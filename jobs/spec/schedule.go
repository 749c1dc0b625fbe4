package spec

import (
	"slices"
	"strings"
	"time"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/due"
)

// events lists the history events that can trigger a job. Job events cannot; use `follows` for those.
var events = strings.Fields(`
	alarm.backup alarm.blocks alarm.bootstrap alarm.config alarm.dirty alarm.doubled alarm.finality alarm.join
	alarm.diverged alarm.superseded alarm.votes
	backup.damaged backup.done backup.dropped backup.expired backup.found backup.set
	chain.rolled_back clock.corrected cluster.chain cluster.finalized cluster.overlay cluster.recovered cluster.set
	leader.transferred lease.granted lease.released lease.transferred maintenance.ended
	member.admitted member.back member.invited member.joined member.lost member.removed member.set member.started
	operation.cancel operation.canceled operation.done operation.expired operation.failed operation.fault
	operation.started operation.step plan.put plan.removed plan.rescheduled plan.set plan.skipped
	production.reclaimed production.withheld production.yielded quorum.lost
	round.corrected round.filled round.missed round.schedule round.uncounted token.created token.removed`)

func readSchedule(root table, s *fsm.JobSpec) {
	scheduleKeys := slices.DeleteFunc([]string{"every", "cron", "after", "every_blocks", "at_block", "on", "follows"},
		func(key string) bool { return !root.has(key) })
	if len(scheduleKeys) > 1 {
		root.fail(scheduleKeys[1], "keep one of them, or create two jobs", "cannot be combined with %s", scheduleKeys[0])
	}
	s.When = fsm.JobSchedule{
		Every: root.millis("every", 0, time.Second), After: root.millis("after", 0, time.Second),
		Blocks: root.blocks("every_blocks", 2), AtBlock: root.blocks("at_block", 1),
		Cron: readCron(root), Zone: readZone(root), On: readEvent(root), Follows: root.text("follows"),
	}
	if follows := s.When.Follows; follows == s.ID || (follows != "" && !fsm.IsValidJobName(follows)) {
		root.fail("follows", `for example: follows = "claim" for claim.toml`, "must be the name of another job")
	}
	s.Jitter, s.Late = root.millis("jitter", 0, 0), root.millis("late", 0, time.Second)
	s.CatchUp = root.flag("catch_up")

	if !s.When.Periodic() && s.When.AtBlock == 0 {
		root.refuse("only applies to every, cron, every_blocks and at_block", "late", "catch_up")
		if s.When.After == 0 {
			root.refuse("only applies to a time-based or block-based schedule", "jitter")
		}
	}
	if fsm.JitterTooLong(s.Jitter, s.When.Every, s.When.Blocks) {
		root.fail("jitter", "lower it", fsm.JitterRule)
	}
	if isJitterTooLongForCron(s.Jitter, s.When.Cron) {
		root.doc.tolerate("jitter", "lower it", fsm.JitterRule)
	}
}

func readCron(root table) string {
	cron := strings.Join(strings.Fields(root.text("cron")), " ")
	if cron == "" {
		return ""
	}
	const example = `for example: "30 4 * * *" for 04:30 every day`
	if _, err := due.Cron(cron, time.UTC, time.Now()); err != nil {
		root.fail("cron", example, "%v", err)
	}
	if err := due.CheckCron(cron); err != nil {
		root.doc.tolerate("cron", example, err.Error())
	}
	return cron
}

func readZone(root table) string {
	zone := root.text("timezone")
	if !root.has("cron") {
		root.refuse("only applies to cron", "timezone")
	}
	if _, err := due.Zone(zone); err != nil {
		root.fail("timezone", `for example: "Europe/Berlin" or "UTC"`, "%q is not a known time zone", shorten(zone))
	}
	if zone == "UTC" {
		return ""
	}
	return zone
}

func readEvent(root table) string {
	kind := root.text("on")
	switch {
	case kind == "" || slices.Contains(events, kind):
	case strings.HasPrefix(kind, "job."):
		root.fail("on", `to run after each success of another job, write follows = "NAME"`,
			"a job event cannot trigger a job")
	default:
		hint := `for example: "backup.done" or "lease.granted"; roundtable events shows recent ones`
		if near := config.Nearest(kind, events); near != "" {
			hint = "did you mean " + near + "?"
		}
		root.fail("on", hint, "%q is not a known kind of event", shorten(kind))
	}
	return kind
}

// isJitterTooLongForCron compares a jitter with the shortest gap of a cron expression. It is false for an invalid one.
func isJitterTooLongForCron(millis int64, cron string) bool {
	if millis < time.Minute.Milliseconds() {
		return false
	}
	// A fixed start gives the same answer on every member and every day.
	start := time.Date(2024, time.January, 1, 0, 0, 0, 0, time.UTC)
	gap, err := due.ShortestGap(cron, start, time.Duration(millis)*time.Millisecond)
	return err == nil && fsm.JitterTooLong(millis, gap.Milliseconds(), 0)
}
