package episodes

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"roundtable/test/box"
)

// In these templates, "|" separates the choices for a word. An entry that is repeated is drawn more often.
var (
	operations = []struct{ command, phases string }{
		{"restart all", everyRestart},
		{"restart WHO", "restart"},
		{"overlay good", everyRestart},
		{"overlay good", everyRestart},
		{"overlay bad", "restart|roll-back"},
		{"edit all|WHO good", everyRestart},
		{"edit all|WHO bad", "restart|roll-back"},
		{"key", everyRestart},
		{"upgrade good|format", everySwitch},
		{"upgrade good|format --snapshot|--undo=all", everySwitch},
		{"upgrade good --hard-fork", "fork"},
		{"upgrade exits|dies", "switch|roll-back"},
		{"backup data", "prepare|copy|store"},
		{"backup data", "copy|store"},
		{"backup snapshot", "chain-snapshot|store"},
		{"restore standby", "fetch|replace"},
		{"restore standby|busy", "fetch|replace"},
		{"verify", "check"},
	}
	lastingFaults = []struct{ command, phases string }{
		{"upgrade late|late|killed", "switch|switch#2|roll-back"},
		{"upgrade late --snapshot|--undo=all", "switch|switch#2|roll-back"},
		{"upgrade produces", "switch|switch#2|hand-over|roll-back"},
		{"overlay produces", "restart#2|hand-over|roll-back"},
		{"overlay late|late|killed", "restart|restart#2|roll-back"},
		{"edit all late|late|killed", "restart|restart#2|roll-back"},
	}
	shortCommands = []string{
		"handoff standby|busy|other", "handoff busy", "maintenance WHO|all TIME", "cancel", "cancel", "prune", "leader WHO",
		"reload WHO", "reload WHO",
	}
	faults = []string{
		"kill node WHO", "kill manager WHO", "kill keeper WHO", "freeze WHO TIME", "stop WHO TIME|0", "power WHO TIME",
		"power|stop all 2", "cut WHO TIME members|everybody", "full WHO TIME data|both", "full WHO 15 home", "away TIME",
		"lose busy", "unplug WHO 15", "deaf leader|WHO 15", "wipe WHO",
	}
)

const (
	everyRestart = "restart|restart#2|restart#3"
	everySwitch  = "switch|switch#2|switch#3"
)

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

// fill makes the choices in a template.
func fill(r *rand.Rand, template string) string {
	words := strings.Fields(template)
	for i, choices := range words {
		switch words[i] = pick(r, strings.Split(choices, "|")...); words[i] {
		case "WHO":
			words[i] = pick(r, "busy", "busy", "busy", "holder", "holder", "leader", "other")
		case "TIME":
			words[i] = pick(r, "3", "8", "15")
		}
	}
	return strings.Join(words, " ")
}

// drawEpisode returns one long operation, and two to four commands and faults that fall into it. The first of those is
// aimed at one of its phases: by the clock alone, it would rarely meet the later ones. One episode in eight puts hosts
// back instead, and in one of four the operation brings a fault that lasts.
func drawEpisode(t *testing.T, seed uint64) steps {
	t.Helper()
	if r := rand.New(rand.NewPCG(seed, 2)); r.IntN(8) == 0 || *alwaysPutBack {
		s, err := parseScript(drawPutBack(r))
		box.Must(t, err)
		return s.episodes[0]
	}
	r := rand.New(rand.NewPCG(seed, 0))
	command := func(template string) string {
		return fill(r, template) + pick(r, "", "", "", "", "", " +twice", " +ctrl-c", " +queue", " +queue")
	}
	others := []string{fill(r, pick(r, faults...))}
	for range 1 + r.IntN(3) {
		switch n := r.IntN(9); {
		case n < 3:
			others = append(others, command(pick(r, operations...).command))
		case n < 7:
			others = append(others, command(pick(r, shortCommands...)))
		default:
			others = append(others, fill(r, pick(r, faults...)))
		}
	}
	r.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	for i := range others {
		others[i] = fmt.Sprintf("%.1f %s", 4*r.Float64(), others[i])
	}
	first := pick(r, operations...)
	if r.IntN(7) < 2 {
		first = pick(r, lastingFaults...)
	}
	if gaps := rand.New(rand.NewPCG(seed, 3)); gaps.IntN(3) == 0 { // from a source of its own, so that seeds keep their steps
		others = append(others, fill(gaps, "0|4|12 idle 15|25"))
	}
	s, err := parseScript(fmt.Sprintf("%s; @%s %s", command(first.command), fill(r, first.phases), strings.Join(others, "; ")))
	box.Must(t, err)
	return s.episodes[0]
}

// drawPutBack returns an episode that takes images, lets the cluster change and pay a transfer, and puts the images
// back. Its last step could bring a disagreement about the past to light.
func drawPutBack(r *rand.Rand) string {
	const one, two = "holder|leader|standby", "holder,leader|holder,standby|standby,standby"
	list := []string{"bonus block|cron 35"}
	for _, hosts := range pick(r, [][]string{{one}, {two}, {one, one}, {"all"}, {one + "|" + two, "all"}}...) {
		list = append(list, "@idle 3|8 image "+hosts+" stopped|running")
	}
	list = append(list,
		"@idle 8 "+pick(r, "handoff standby", "handoff standby", "leader standby", "power holder 3", "overlay good"),
		"@idle TIME back 0|0|8|15",
		"@idle TIME "+pick(r, "handoff standby", "leader m1|m2", "takeover m1|m2", "power leader|holder 3"))
	for i := range list {
		list[i] = fill(r, list[i])
	}
	return strings.Join(list, "; ")
}

// drawShape gives a cluster each trait with a probability of one in four, and the main-net profile with one in two.
func drawShape(seed uint64) (s shape) {
	r := rand.New(rand.NewPCG(seed, 1))
	for _, trait := range traits {
		n := r.IntN(4)
		drawn := n == 0 || trait == mainNet && (n == 1 || *alwaysMainNet)
		switch {
		case !drawn:
		case trait == mainNet && realNodeos != "":
		case trait == noSnapshots && (s.has(noBlockLog) || *alwaysMainNet), trait == mainNet && s.has(noSnapshots):
			// Such a node has nothing of its own to recover from, which doctor reports.
		default:
			s = append(s, trait)
		}
	}
	return s
}
