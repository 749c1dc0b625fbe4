package attach

import (
	"cmp"
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"roundtable/node/attach/running"
)

// The properties that list other units, as in systemd.unit(5).
var (
	stopsWithIt = []string{"RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "PropagatesStopTo"}
	needs       = []string{"Requires", "Requisite", "Wants", "BindsTo", "Upholds"}
	neededBy    = []string{"RequiredBy", "RequisiteOf", "WantedBy", "BoundBy", "UpheldBy"}
)

// unitStopCommand matches a command that a stop runs, in the output of systemctl show.
var unitStopCommand = regexp.MustCompile(`(?m)^ExecStop(?:Post)?=\{ path=.+? ; argv\[\]=(.*?) ; ignore_errors=`)

// addUnits adds units, and those that systemd stops with them. flags select the instance of systemd.
func (e *stopEffect) addUnits(ctx context.Context, flags []string, names ...string) error {
	graph := unitGraph{system: e.system, flags: flags, shown: map[string]string{}}
	stopped, err := graph.stoppedWith(ctx, names)
	if err != nil {
		return err
	}
	for _, name := range stopped {
		if slices.Contains(e.units, name) {
			continue
		}
		e.units = append(e.units, name)
		u := ParseUnit(graph.shown[name])
		onlyGroups := slices.Contains([]string{".target", ".slice"}, filepath.Ext(name))
		switch {
		case slices.Contains(names, name):
			err = e.endUnit(ctx, name, graph.shown[name])
		case onlyGroups:
		case u.isActive():
			e.dependentUnits = append(e.dependentUnits, name)
			err = e.endUnit(ctx, name, graph.shown[name])
		default:
			e.blockedUnits = append(e.blockedUnits, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// endUnit adds the processes that a unit's KillMode and stop commands end.
func (e *stopEffect) endUnit(ctx context.Context, name, shown string) error {
	u := ParseUnit(shown)
	sparesOthers := u["KillMode"] == "process" || u["KillMode"] == "none"
	e.end(func(task running.Task) bool {
		isInUnit := slices.Contains(strings.Split(task.ControlGroup, "/"), cmp.Or(u["Id"], name))
		return strconv.Itoa(task.PID) == u["MainPID"] || (isInUnit && !sparesOthers)
	})
	for _, command := range captures(shown, unitStopCommand) {
		if err := e.addScript(ctx, command, u.User() == "root"); err != nil {
			return err
		}
	}
	return nil
}

// unitGraph reads units from systemd, each once.
type unitGraph struct {
	system *System
	flags  []string
	shown  map[string]string // the output of systemctl show, by unit
}

func (g unitGraph) unit(ctx context.Context, name string) (Unit, error) {
	if shown, known := g.shown[name]; known {
		return ParseUnit(shown), nil
	}
	own := []string{"Id", "ActiveState", "StopWhenUnneeded", "KillMode", "MainPID", "User", "ExecStop", "ExecStopPost"}
	properties := slices.Compact(slices.Sorted(slices.Values(slices.Concat(own, stopsWithIt, needs, neededBy))))
	args := slices.Concat(g.flags, []string{"show", "--property=" + strings.Join(properties, ","), "--", name})
	shown, err := g.system.Run(ctx, "systemctl", args...)
	if err != nil {
		return nil, err
	}
	g.shown[name] = shown
	return ParseUnit(shown), nil
}

// stoppedWith returns the given units, and all that their stop reaches. It also passes through inactive units.
func (g unitGraph) stoppedWith(ctx context.Context, names []string) ([]string, error) {
	stopped := slices.Clone(names)
	for i := 0; i < len(stopped); i++ {
		u, err := g.unit(ctx, stopped[i])
		if err != nil {
			return nil, err
		}
		reached := u.related(stopsWithIt)
		for _, needed := range u.related(needs) {
			isUnneeded, err := g.becomesUnneeded(ctx, needed, stopped)
			if err != nil {
				return nil, err
			}
			if isUnneeded {
				reached = append(reached, needed)
			}
		}
		for _, name := range reached {
			if !slices.Contains(stopped, name) {
				stopped = append(stopped, name)
			}
		}
	}
	return stopped, nil
}

// becomesUnneeded reports whether a unit stops by itself once the given units have stopped.
func (g unitGraph) becomesUnneeded(ctx context.Context, name string, stopped []string) (bool, error) {
	u, err := g.unit(ctx, name)
	if err != nil || u["StopWhenUnneeded"] != "yes" || !u.isActive() {
		return false, err
	}
	for _, userName := range u.related(neededBy) {
		user, err := g.unit(ctx, userName)
		if err != nil {
			return false, err
		}
		if user.isActive() && !slices.Contains(stopped, userName) {
			return false, nil
		}
	}
	return true, nil
}

// isActive is false only for a unit that is known not to run.
func (u Unit) isActive() bool { return u["ActiveState"] != "inactive" && u["ActiveState"] != "failed" }

// related returns the units that the properties list. systemctl quotes a name that has a backslash.
func (u Unit) related(properties []string) (names []string) {
	for _, property := range properties {
		for name := range strings.FieldsSeq(u[property]) {
			if unquoted, err := strconv.Unquote(name); err == nil {
				name = unquoted
			}
			names = append(names, name)
		}
	}
	return names
}
