package episodes

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/test/box"
	"roundtable/test/kit"
)

var (
	count  = flag.Int("episodes", 24, "the number of random episodes")
	relays = flag.Bool("no-producer", os.Getenv("ROUNDTABLE_TEST_NO_PRODUCER") != "",
		"play the random episodes on clusters without a producer")
	alwaysPutBack = flag.Bool("put-back", false, "put hosts back from images in every random episode")
	alwaysMainNet = flag.Bool("mainnet", false, "play every random episode on the main-net profile")
	playLine      = flag.String("play", "", "a script for TestPlay")
	shrinkWhile   = flag.String("shrink", "", "shorten the script of -play while a complaint matches this regular expression")
)

// episodesPerCluster is more than one, so that leaks and stale memories show.
const episodesPerCluster = 4

func requireHosts(t *testing.T) {
	t.Helper()
	switch {
	case testing.Short():
		t.Skip("starts real processes")
	case os.Geteuid() != 0:
		t.Skip("only root can mount disks and create networks")
	case realNodeos != "" && contracts == "":
		t.Fatal("a real nodeos needs the token contract: set ROUNDTABLE_TEST_CONTRACTS")
	}
}

// judge plays an episode, and checks the cluster afterwards.
func (c *cluster) judge(list steps) outcome {
	e := &episode{cluster: c, steps: list, began: time.Now()}
	c.T.Cleanup(e.tasks.Wait)
	c.story.Print("EPISODE ", list)
	c.played = append(c.played, list)
	c.tally.Store(newTally(c.tally.Load()))
	for _, h := range c.hosts {
		h.faults.Store(0)
	}
	c.lostTime.Store(0)
	checkProduction := e.watchProduction()
	e.play()
	c.mayHaveDiverged = c.mayHaveDiverged || c.mayHaveLostHistory()
	result, problems := e.heal()
	c.mayHaveDiscarded = c.mayHaveDiscarded || c.mayDiscardOverlay()
	if result == byHand || result == never || slices.ContainsFunc(e.followed, func(h string) bool { return !e.mayNeed(h) }) {
		c.complain("needed help: %s; the hints were %q", strings.Join(problems, "; "), e.followed)
	}
	c.checkSafety()
	e.withdrawFlaws(func(*flaw, *host) bool { return result != never })
	defer e.checkFlaws() // last, so that a flaw has time to come back
	if result == never {
		return result
	}
	checkProduction()
	if !c.within(30*time.Second, func() bool { return e.running.Load() == 0 }) {
		c.complain("hang: a command still waits, although the cluster is sound")
	}
	if e.checkTransfers() && result == alone {
		result = byHints
	}
	c.checkBackups()
	c.history.check()
	for _, h := range c.hosts {
		h.checkWarning()
		h.checkLeaks()
	}
	if result != byHand { // that has restarted everything
		e.checkLimits()
	}
	return result
}

// play runs a script on a new cluster, up to the first episode with complaints.
func play(t *testing.T, s script) (outcomes []outcome, complaints []string) {
	c := startCluster(t, s.shape)
	for _, list := range s.episodes {
		began := time.Now()
		result := c.judge(list)
		t.Logf("%s in %.0f s: %s", result, time.Since(began).Seconds(), script{s.shape, []steps{list}})
		c.mu.Lock()
		outcomes, complaints = append(outcomes, result), slices.Clone(c.complaints)
		c.mu.Unlock()
		if len(complaints) > 0 {
			break
		}
	}
	return outcomes, complaints
}

// check is play that fails the test for complaints.
func check(t *testing.T, s script) []outcome {
	outcomes, complaints := play(t, s)
	if len(complaints) > 0 {
		t.Errorf("%s\nreplay: go test ./test/episodes -v -run Play -play '%s'",
			strings.Join(complaints, "\n"), script{s.shape, s.episodes[:len(outcomes)]})
	}
	return outcomes
}

// TestRandomEpisodes plays the episodes of consecutive seeds. A seed fixes the steps, but not how they interleave.
func TestRandomEpisodes(t *testing.T) {
	t.Attr("ci", "no-producer")
	requireHosts(t)
	var mu sync.Mutex
	tally := map[string]map[outcome]int{"stand-in": {}, "main-net profile": {}, "real nodeos": {}}
	t.Cleanup(func() { t.Logf("outcomes: %v", tally) })
	first := kit.Seed(t)
	end := first + uint64(*count)
	for _, i := range kit.SampleRange(t, "clusters", (*count+episodesPerCluster-1)/episodesPerCluster) {
		from := first + uint64(i)*episodesPerCluster
		t.Run(fmt.Sprint(from), func(t *testing.T) {
			t.Parallel()
			s, row := script{shape: drawShape(from)}, "stand-in"
			if *relays {
				s.shape = append(s.shape, noProducer)
			}
			for n := from; n < min(from+episodesPerCluster, end); n++ {
				s.episodes = append(s.episodes, drawEpisode(t, n))
			}
			if realNodeos != "" {
				row = "real nodeos"
			} else if s.shape.has(mainNet) {
				row = "main-net profile"
			}
			outcomes := check(t, s)
			mu.Lock()
			defer mu.Unlock()
			for _, result := range outcomes {
				tally[row][result]++
			}
		})
	}
}

func TestPlay(t *testing.T) {
	if *playLine == "" {
		t.Skip("needs a script: -play")
	}
	requireHosts(t)
	s, err := parseScript(*playLine)
	box.Must(t, err)
	if *shrinkWhile == "" {
		check(t, s)
		return
	}
	pattern, err := regexp.Compile(*shrinkWhile)
	box.Must(t, err)
	fails := func(s script) bool {
		var complaints []string
		t.Run("attempt", func(t *testing.T) { _, complaints = play(t, s) })
		return slices.ContainsFunc(complaints, pattern.MatchString)
	}
	if !fails(s) {
		t.Fatalf("the whole script gives no complaint that matches %q", pattern)
	}
	t.Errorf("the shortest script that still fails: %s", shrink(s, fails))
}

// TestKnownEpisodes replays faults that show only with whole managers and their nodes.
func TestKnownEpisodes(t *testing.T) {
	t.Attr("ci", "known")
	t.Attr("clusters", "4")
	requireHosts(t)
	for name, line := range map[string]string{
		"new managers meet a bad file":    "edit all bad; @roll-back kill manager holder; 0.5 reload other",
		"failed nodes meet a bad overlay": "power all 2; 2.8 edit all bad; 2.2 overlay bad",
		"a full disk tears the state":     "no-snapshots: full holder 4 data",
		"a full disk tears the block log": "full standby 4 data // full holder 4 data",
		"a node is killed in a rollout":   "overlay good +must; @restart 4 kill node busy",
		"an address comes late":           "unplug standby 30",
		"the leader is deaf":              "witness: leader w1; 2 deaf w1 25; 10 power holder 15",
		"a stop without a block log":      "no-block-log: stop all 15",
		"a hard fork meets a dirty node":  "no-block-log no-snapshots: upgrade good --hard-fork; @fork power standby 2",
		"an upgrade loses a host":         "upgrade good; @switch#2 power busy 80",
		"a restart meets a dirty node":    "mainnet: restart all; @restart 0.8 power busy 15",
		"the log has outrun the snapshot": "mainnet no-genesis: 20 kill node standby // wipe standby",
		"a handoff meets an upload":       "witness: backup data; @store handoff busy",
		"a restore follows a new format":  "backup data; @idle upgrade format; @idle restore standby +must",
		"a unique relay needs consent":    "history no-producer: overlay good +ctrl-c",

		"a version crashes late":               "upgrade late",
		"a version dies when it produces":      "upgrade produces",
		"a file dies when it produces":         "edit all produces",
		"an overlay crashes late":              "overlay late",
		"a crash follows an undone rollout":    "upgrade late; @switch 0.4 cancel; 0.1 overlay bad",
		"a file crashes late":                  "edit all late",
		"an overlay is killed again and again": "overlay killed",
		"only a backup repairs those kills":    "no-block-log no-snapshots no-genesis: overlay killed",
		"a history has no local snapshot":      "history no-block-log no-snapshots no-genesis: backup data; @idle kill node m2",

		"the host that votes is put back": "image m1 running; @idle 15 back 0",
		"all hosts forget a transfer":     "bonus cron 15; @idle image all stopped; @idle back 0",
		"two hosts are put back and meet the third late": "image m1,m2 stopped; @idle 15 handoff m1; @idle 35 handoff m3; " +
			"@idle 5 back 15; @idle 25 leader m1; 30 takeover m1",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, err := parseScript(line)
			box.Must(t, err)
			check(t, s)
		})
	}
}

// TestTheDefaultWaitOutlastsALateCrash takes minutes, because its nodes crash only after three.
func TestTheDefaultWaitOutlastsALateCrash(t *testing.T) {
	t.Attr("ci", "known")
	requireHosts(t)
	if realNodeos != "" {
		t.Skip("only the stand-in has the main-net profile: unset ROUNDTABLE_TEST_NODEOS")
	}
	for _, line := range []string{"upgrade late", "overlay late"} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			s, err := parseScript("mainnet default-wait: " + line)
			box.Must(t, err)
			check(t, s)
		})
	}
}
