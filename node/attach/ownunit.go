package attach

import (
	"fmt"

	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
)

// checkUnitIsFree fails if the systemd unit for home belongs to another home, which may have claimed it since
// attached.json was written. Call it before changing, starting or stopping the unit.
func (s *System) checkUnitIsFree(home string) error {
	name := instance.Of(home)
	other := name.ConfiguredHome(s.Etc)
	if fsutil.SamePath(other, home) || !instance.InUse(other) {
		return nil
	}
	return &Problem{
		fmt.Sprintf("%s belongs to the manager in %s, and is left unchanged", name.Unit(), other),
		"give each cluster on this host its own instance: roundtable attach --instance NAME, without --home",
	}
}

// The files that attach adds for a home, as paths relative to /etc.
func dropInFile(home string) string { return instance.Of(home).DropInDir() + "/attached.conf" }
func tmpfilesFile(home string) string {
	return "tmpfiles.d/" + instance.Of(home).Service() + "-attached.conf"
}

// unit returns the name of the manager's unit. It is unused if a script runs the manager.
func (r *Record) unit() string { return instance.Of(r.Home).Unit() }

func (r *Record) logHint() string {
	if r.Manager.Start != "" { // no unit, so no journal
		return "see its log, which goes where --manager-start sends its output"
	}
	return "see its log: journalctl -u " + instance.Of(r.Home).Service()
}
