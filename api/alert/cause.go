package alert

import (
	"regexp"
	"slices"
	"strings"

	"roundtable/api/wire"
)

// Explains reports whether one alert accounts for another. One member's problem never explains another's. An alert
// about a member going silent explains that member's earlier alerts.
func Explains(cause, effect wire.Alert) bool {
	switch t := Of(cause.Code); {
	case !t.Outage && cause.Member != "" && effect.Member != "" && cause.Member != effect.Member:
		return false
	case t.Silence && cause.Member == effect.Member && !Of(effect.Code).Silence:
		return !follows(cause.Code, effect.Code)
	}
	return follows(effect.Code, cause.Code)
}

func follows(effect, cause string) bool {
	return slices.ContainsFunc(Of(effect).Follows, func(code string) bool {
		return code == cause || (Of(code).Outage && follows(code, cause))
	})
}

// Covers reports whether an alert may be grouped under its cause. Nothing is hidden behind an info alert or a less
// severe one, and an alert that needs a separate action is never hidden.
func Covers(cause, effect wire.Alert) bool {
	asSevere := cause.Severity == wire.Critical || (cause.Severity == wire.Warning && effect.Severity != wire.Critical)
	return asSevere && Explains(cause, effect) && (!NeedsAction(effect) || effect.Hint == cause.Hint)
}

var readOnlyCmd = regexp.MustCompile(`^roundtable (\w+ (show|list)|status|members|operations|history|logs|doctor)\b`)

// NeedsAction reports whether an alert's hint is a specific command that fixes it. The default hint in alerts.toml does
// not count: it is general advice, and fixing the cause makes it unnecessary.
func NeedsAction(a wire.Alert) bool {
	declared := strings.ReplaceAll(Of(a.Code).Hint, "MEMBER", a.Member)
	isDeclared := declared != "" && strings.HasPrefix(a.Hint, declared) // a cluster flag may have been appended
	return a.Severity != wire.Info && a.Hint != "" && !isDeclared && !readOnlyCmd.MatchString(a.Hint)
}

// Roots returns the index of each alert's root cause, which may be the alert itself.
func Roots(alerts []wire.Alert) []int {
	roots := make([]int, len(alerts))
	for i := range alerts {
		roots[i] = firstReport(alerts, i)
		for range alerts { // bounds the chain of causes
			next := slices.IndexFunc(alerts, func(a wire.Alert) bool { return Covers(a, alerts[roots[i]]) })
			if next < 0 {
				break
			}
			roots[i] = firstReport(alerts, next)
		}
	}
	return roots
}

// firstReport returns i, or the index of the first alert about the same outage, which several members may report.
func firstReport(alerts []wire.Alert, i int) int {
	own := alerts[i]
	if !Of(own.Code).Outage {
		return i
	}
	return slices.IndexFunc(alerts, func(a wire.Alert) bool { return a.Code == own.Code && a.Severity == own.Severity })
}

// Group is a cause with its consequences.
type Group struct {
	wire.Alert
	Consequences []wire.Alert
}

// Fold groups alerts by their causes, and keeps their order.
func Fold(alerts []wire.Alert) (groups []Group) {
	roots := Roots(alerts)
	for i, a := range alerts {
		if roots[i] != i {
			continue
		}
		g := Group{Alert: a}
		for j, effect := range alerts {
			if j != i && roots[j] == i {
				g.Consequences = append(g.Consequences, effect)
			}
		}
		groups = append(groups, g)
	}
	return groups
}

// AllWell reports whether there are no alerts other than routine info alerts.
func AllWell(alerts []wire.Alert) bool {
	return !slices.ContainsFunc(alerts, func(a wire.Alert) bool { return a.Severity != wire.Info || !Of(a.Code).Routine })
}
