package jobs

import (
	"maps"
	"slices"
	"strings"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
)

func checkRefusedFiles(state *fsm.State, alerts *status.Alerts) {
	for _, member := range slices.Sorted(maps.Keys(state.JobHosts)) {
		for _, f := range state.JobHosts[member].Faults {
			alerts.Add(wire.AlertJobFileRefused, "member %s refused the job file %s", member, f.File).
				Detail("%s", reasonSuffix(f.Problem)).Member(member).Subject(f.File).Hint("roundtable job list")
		}
	}
}

// checkVersions reports members with a different version of the job's file. A missing file is fine: an operator chooses
// where a job runs by installing its file only on those members.
func (j job) checkVersions() {
	var current, outdated []string
	for _, member := range slices.Sorted(maps.Keys(j.Files)) {
		if j.HasFile(member) {
			current = append(current, member)
		} else {
			outdated = append(outdated, member)
		}
	}
	if len(outdated) > 0 {
		j.add(wire.AlertJobFilesDiffer, "the members have different files for job %s", j.Spec.ID).
			Detail(": the one on %s is in effect; copy it to %s", strings.Join(current, ", "),
				strings.Join(outdated, ", "))
	}
}

func (j job) reportMissingFile() {
	id := j.Spec.ID
	alert := j.add(wire.AlertJobFileMissing, "no member has the file of job %s", id)
	if refusers := j.membersThatRefuseTheFile(); len(refusers) > 0 {
		alert.Detail(" in use, so it cannot run: it was refused by %s", strings.Join(refusers, ", "))
		return
	}
	if older := slices.Sorted(maps.Keys(j.Files)); len(older) > 0 {
		alert.Detail(" that was last in effect, so it cannot run: restore that %s.toml, "+
			"or touch the older one on %s to use it", id, strings.Join(older, " or "))
		return
	}
	alert.Detail(", so it cannot run: restore %s.toml, or remove the job", id)
}

func (j job) membersThatRefuseTheFile() (members []string) {
	isJobFile := func(f fsm.FileFault) bool { return f.File == j.Spec.ID+".toml" }
	for member, host := range j.snapshot.State.JobHosts {
		if slices.ContainsFunc(host.Faults, isJobFile) {
			members = append(members, member)
		}
	}
	slices.Sort(members)
	return members
}
