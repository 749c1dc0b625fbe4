package api

import (
	"strconv"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/difference"
)

// planSettings returns the settings in which a plan differs from the defaults. A request that omits one drops it.
func planSettings(p fsm.Plan) (list []difference.Setting) {
	add := func(key, value, byDefault string) {
		if value != byDefault {
			list = append(list, difference.Setting{Key: key, Value: value})
		}
	}
	v := status.Plan(fsm.New(), p)
	add("action", v.Action, fsm.KindBackup)
	defaultKind := ""
	if v.Action == fsm.KindBackup {
		defaultKind = fsm.CopiesData
	}
	add("kind", v.Kind, defaultKind)
	switch {
	case v.Cron != "":
		add("schedule", "cron "+v.Cron, "")
	case v.Blocks != 0:
		add("schedule", "every "+strconv.FormatUint(uint64(v.Blocks), 10)+" blocks", "")
	default:
		add("schedule", "every "+v.Every, "")
	}
	add("repository", v.Repository, "")
	add("member", v.Member, "")
	add("keep", v.Keep, "")
	add("limit", v.Limit, "")
	add("jitter", v.Jitter, "")
	add("blackout", v.Blackout, "")
	add("late", v.Late, "")
	add("missed", v.Missed, wire.SkipLate)
	if p.Tries > 0 || p.NoRetry {
		add("retries", strconv.Itoa(p.Tries), "")
	}
	add("trial", strconv.FormatBool(v.Trial), "false")
	add("unknown", strconv.FormatBool(v.Unknown), "false")
	add("accept_downtime", strconv.FormatBool(v.AcceptDowntime), "false")
	add("disabled", strconv.FormatBool(v.Disabled), "false")
	return list
}
