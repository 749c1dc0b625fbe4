package episodes

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A script is the life of one cluster. Its one-line form is "SHAPE: STEP; STEP // STEP; STEP", in which "//" separates
// episodes.
type script struct {
	shape    shape
	episodes []steps
}

// A shape lists how a cluster differs from three members with block logs and [finalizer].
type shape []string

const (
	withWitness = "witness" // in place of the third node
	withReader  = "reader"
	noBlockLog  = "no-block-log"
	noFinalizer = "no-finalizer"
	noSnapshots = "no-snapshots" // no periodic ones
	mainNet     = "mainnet"      // the stand-in's profile, with pruned logs
	withHistory = "history"      // on one node
	noProducer  = "no-producer"  // relays; only -no-producer draws it
	defaultWait = "default-wait" // upgrade.min_ready is not set, and a flaw takes minutes
	noGenesis   = "no-genesis"   // it is only in [bootstrap], so that no node repairs itself by syncing from the first block
)

var (
	traits    = shape{withWitness, withReader, noBlockLog, noFinalizer, noSnapshots, mainNet, withHistory} // drawn at random
	allTraits = slices.Concat(traits, shape{noProducer, defaultWait, noGenesis})
)

func (s shape) has(trait string) bool { return slices.Contains(s, trait) }

// A step is written "[@PHASE[#N]] [SECONDS] VERB ARGUMENT... [+MANNER]". It waits until an operation has begun its Nth
// step of that name, waits the seconds, and starts. The next step does not wait for its end, unless its phase is "idle".
type step struct {
	text   string
	phase  string
	nth    int
	delay  time.Duration
	verb   string
	args   []string
	manner string // of a command: twice, ctrl-c, queue, or must if it may not fail
}

type steps []step

var stepPattern = regexp.MustCompile(`^(?:@([a-z-]+)(?:#(\d+))? )?(?:(\d+(?:\.\d+)?) )?(\w.*?)(?: \+(twice|ctrl-c|queue|must))?$`)

func parseStep(text string) (step, error) {
	text = strings.Join(strings.Fields(text), " ")
	m := stepPattern.FindStringSubmatch(text)
	if m == nil {
		return step{}, fmt.Errorf("step %q: want [@PHASE[#N]] [SECONDS] VERB ARGUMENT... [+MANNER]", text)
	}
	nth, _ := strconv.Atoi(m[2]) // optional
	words := strings.Fields(m[4])
	s := step{text, strings.ReplaceAll(m[1], "-", " "), max(nth, 1), seconds(m[3]), words[0], words[1:], m[5]}
	v := verbOf(s)
	if v.play == nil {
		return s, fmt.Errorf("step %q: unknown verb %q", text, s.verb)
	}
	if !regexp.MustCompile("^" + placeholders.Replace(v.usage) + "$").MatchString(strings.Join(s.args, " ")) {
		return s, fmt.Errorf("step %q: want %s %s", text, s.verb, v.usage)
	}
	return s, nil
}

// placeholders turn a verb's usage into a regular expression.
var placeholders = strings.NewReplacer("WHO", `([mrw]\d|holder|leader|standby|busy|other|same)`, "TIME", `\d+`)

// seconds converts a number that parseStep has checked; "" is 0.
func seconds(number string) time.Duration {
	d, _ := time.ParseDuration(number + "s")
	return d
}

func parseScript(line string) (s script, err error) {
	if before, after, found := strings.Cut(line, ":"); found {
		s.shape, line = strings.Fields(before), after
	}
	for _, trait := range s.shape {
		if !allTraits.has(trait) {
			return s, fmt.Errorf("unknown shape %q: want some of %s", trait, allTraits)
		}
	}
	for episode := range strings.SplitSeq(line, "//") {
		var list steps
		for text := range strings.SplitSeq(episode, ";") {
			next, err := parseStep(text)
			if err != nil {
				return s, err
			}
			list = append(list, next)
		}
		s.episodes = append(s.episodes, list)
	}
	return s, nil
}

func (list steps) String() string {
	var texts []string
	for _, s := range list {
		texts = append(texts, s.text)
	}
	return strings.Join(texts, "; ")
}

func (s script) String() string {
	var texts []string
	for _, episode := range s.episodes {
		texts = append(texts, episode.String())
	}
	return strings.TrimPrefix(strings.Join(s.shape, " ")+": "+strings.Join(texts, " // "), ": ")
}

// isBroken reports whether the step supplies a configuration or a version that fails the health check.
func (s step) isBroken() bool {
	return slices.ContainsFunc(s.args, func(arg string) bool { return arg == "bad" || arg == "exits" || arg == "dies" })
}

// isFlawed reports whether the step supplies one that fails later.
func (s step) isFlawed() bool { return slices.ContainsFunc(s.args, isFlawed) }

func (s step) changesConfiguration() bool {
	return s.verb == "overlay" || s.verb == "edit" || s.verb == "key"
}

func (s step) isHostFault() bool { return hostFaults[s.verb].play != nil }

func (list steps) badFile() bool { return slices.ContainsFunc(list, step.isBroken) }

func (list steps) has(verb string) bool {
	return slices.ContainsFunc(list, func(s step) bool { return s.verb == verb })
}

// shrink drops episodes, steps and traits, one at a time, as long as the script still fails.
func shrink(s script, fails func(script) bool) script {
	try := func(shorter script) {
		if fails(shorter) {
			s = shorter
		}
	}
	for i := len(s.episodes) - 1; i >= 0 && len(s.episodes) > 1; i-- {
		try(script{s.shape, without(s.episodes, i)})
	}
	for i := range s.episodes {
		for j := len(s.episodes[i]) - 1; j >= 0 && len(s.episodes[i]) > 1; j-- {
			shorter := script{s.shape, slices.Clone(s.episodes)}
			shorter.episodes[i] = without(s.episodes[i], j)
			try(shorter)
		}
	}
	for i := len(s.shape) - 1; i >= 0; i-- {
		try(script{without(s.shape, i), s.episodes})
	}
	return s
}

func without[S ~[]E, E any](list S, i int) S { return slices.Concat(list[:i], list[i+1:]) }

func TestEveryDrawnScriptCanBeReplayed(t *testing.T) {
	for seed := range uint64(200) {
		want := script{drawShape(seed), []steps{drawEpisode(t, seed), drawEpisode(t, seed+1)}}
		if got, err := parseScript(want.String()); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: got %q and error %v, want %q", seed, got, err, want)
		}
	}
}

func TestMistypedScriptsAreRefused(t *testing.T) {
	for _, line := range []string{"", "huge: cancel", "explode m1", "power m1", "kill node nobody", "cancel +thrice"} {
		if got, err := parseScript(line); err == nil {
			t.Errorf("%q: got %q, want an error", line, got)
		}
	}
}

func TestShrinkKeepsOnlyWhatFails(t *testing.T) {
	s, err := parseScript("witness reader: verify // backup data; 1 prune; @store handoff busy; 2 cancel")
	if err != nil {
		t.Fatal(err)
	}
	got := shrink(s, func(s script) bool { return regexp.MustCompile("witness.*backup.*handoff").MatchString(s.String()) })
	if want := "witness: backup data; @store handoff busy"; got.String() != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
