package spec

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/difference"
)

// Difference returns what replacing one definition of a job by another does. A key that goes back to its default counts
// as dropped, because a definition does not record whether its file named the key.
func Difference(before, after fsm.JobSpec) difference.Difference {
	return difference.Between(settingsOf(before), settingsOf(after))
}

type settings []difference.Setting

func (list *settings) add(key string, value, byDefault any) {
	if text := fmt.Sprint(value); text != fmt.Sprint(byDefault) {
		*list = append(*list, difference.Setting{Key: key, Value: text})
	}
}

func (list *settings) addEntry(key, value string) {
	*list = append(*list, difference.Setting{Key: key, Value: value, InList: true})
}

func (list *settings) addDuration(key string, millis, byDefault int64) {
	if millis != byDefault {
		list.add(key, cmp.Or(wire.FormatLength(millis), "0s"), "")
	}
}

// addFields adds each field of a JSON object.
func (list *settings) addFields(key, text string, secret bool) {
	var fields map[string]json.RawMessage
	if text != "" && json.Unmarshal([]byte(text), &fields) != nil {
		*list = append(*list, difference.Setting{Key: key, Value: text, Secret: secret})
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		*list = append(*list, difference.Setting{Key: key + "." + name, Value: string(fields[name]), Secret: secret})
	}
}

func settingsOf(s fsm.JobSpec) (list settings) {
	list.add("schedule", scheduleOf(s.When), "")
	list.add("timezone", s.When.Zone, "")
	list.addDuration("jitter", s.Jitter, 0)
	list.addDuration("late", s.Late, 0)
	list.add("catch_up", s.CatchUp, false)
	list.add("member", s.Member, "")
	list.add("holder", s.Holder, false)
	timeout := defaultTimeout
	stall := time.Duration(0)
	if s.HasRange() {
		timeout = rangeTimeout
		stall = rangeStall
	}
	list.addDuration("timeout", s.Timeout, timeout.Milliseconds())
	if stall.Milliseconds() >= s.Timeout {
		stall = 0
	}
	list.addDuration("stall", s.Stall, stall.Milliseconds())
	list.add("retries", s.Retries, defaultRetries)
	list.addDuration("backoff", s.Backoff, defaultBackoff.Milliseconds())
	list.add("space", s.Space, 0)
	list.addFields("params", s.Params, true)
	list.addDuration("items.keep", s.Keep, 0)
	if s.HasRange() {
		list.addEntry("section", "[range]")
		list.add("range.from", s.Range.From, 0)
		list.add("range.to", s.Range.To, 0)
		list.add("range.piece", s.Range.Piece, defaultPiece)
		list.add("range.parallel", s.Range.Parallel, 1)
	}
	if s.HasProgram {
		list.addEntry("section", "[command]")
	}
	if s.Kind == fsm.JobWorker {
		list.addEntry("section", "[worker]")
		list.add("worker.needs", s.Needs, s.ID)
		list.add("worker.removes", s.Removes, false)
	}
	for i, a := range s.Actions() {
		key := "action"
		if i > 0 {
			key += strconv.Itoa(i + 1)
		}
		list.addAction(key, a)
	}
	return list
}

func (list *settings) addAction(key string, a fsm.ActionSpec) {
	list.addEntry(key, a.Account+"::"+a.Name)
	var keyFiles []string
	for _, signer := range a.Signers() {
		list.add(key+".permission", signer.Actor+"@"+signer.Permission, "")
		keyFiles = append(keyFiles, signer.KeyFile)
	}
	list.add(key+".key_file", strings.Join(keyFiles, ", "), "")
	list.addFields(key+".data", a.Data, false)
	for _, text := range a.NotYet {
		list.addEntry(key+".not_yet", strconv.Quote(text))
	}
}

// scheduleOf describes a schedule in one value, since one kind of schedule replaces another.
func scheduleOf(w fsm.JobSchedule) string {
	switch {
	case w.Every != 0:
		return "every " + wire.FormatLength(w.Every)
	case w.Cron != "":
		return "cron " + w.Cron
	case w.After != 0:
		return "after " + wire.FormatLength(w.After)
	case w.Blocks != 0:
		return fmt.Sprintf("every %d blocks", w.Blocks)
	case w.AtBlock != 0:
		return fmt.Sprintf("at block %d", w.AtBlock)
	case w.On != "":
		return "on " + w.On
	case w.Follows != "":
		return "follows " + w.Follows
	}
	return ""
}
