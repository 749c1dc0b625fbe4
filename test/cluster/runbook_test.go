package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// What the operator finds of a host that runs no command, in the runbook's words.
const (
	outOfReach = "nothing, because it is out of reach"
	destroyed  = "nothing, because half of the members or more are destroyed"
)

// outage is a cluster with a planted fault, and an operator who knows only the runbook.
type outage struct {
	*sandbox
	here   *drill.Member            // where the operator starts: the holder before the fault
	silent map[*drill.Member]string // outOfReach or destroyed
	chat   *chat
	told   int // how many of its messages were about earlier faults
}

func startOutage(t *testing.T, options drill.Options) *outage {
	b, c := layOut(t, options), newChat(t)
	b.Configure(nil, func(m *drill.Member) string {
		kit.WriteFile(t, filepath.Join(m.Home, "webhook"), c.URL)
		return "[notify]\nwebhook_file = \"webhook\"\n"
	})
	b.Up()
	return &outage{sandbox: b, here: b.Get(b.View().Holder()), silent: map[*drill.Member]string{}, chat: c}
}

var plantedOutages = map[string]func(o *outage){
	"this member": func(o *outage) {
		o.expect("is producing", "None of these outages")
		o.disconnect(o.here, append(o.others(o.here.ID), o.Rest())...)
		o.expect("is producing", "Only this member is cut off or down")
		o.wantFirstLine("quorum lost")
		o.silenceOthers(outOfReach)
		o.check("is producing", "Hosts are out of reach")
		clear(o.silent)
		box.Must(o.T, o.KillMember(o.T.Context(), o.here))
		o.check("is producing", "Only this member is cut off or down")
		o.here = o.Other(o.here.ID)
		o.check("is producing", "None of these outages") // production is fine, and status names the lost member
	},
	"the majority": func(o *outage) {
		for _, m := range o.Members {
			o.disconnect(m, o.others(m.ID)...)
		}
		o.expect("is not producing", "The members run, but cannot elect a leader")
		o.wantFirstLine("quorum lost")
		for _, m := range o.others(o.here.ID) {
			box.Must(o.T, o.KillMember(o.T.Context(), m))
		}
		o.check("is not producing", "Managers are stopped")
		o.silenceOthers(outOfReach)
		o.check("is not producing", "Hosts are out of reach")
		for _, m := range o.others(o.here.ID) {
			box.Must(o.T, os.RemoveAll(filepath.Join(m.Home, "raft")))
		}
		o.silenceOthers(destroyed)
		o.check("is not producing", "The majority is lost for good")
	},
	"the signers": func(o *outage) {
		for _, m := range o.Members {
			box.Must(o.T, o.KillSigner(m))
		}
		o.expect("is not producing", "Nobody is fit")
		o.wantFirstLine("its signer cannot sign")
	},
	"the chain": func(o *outage) {
		o.disconnect(o.Rest(), o.Members...)
		o.expect("is not producing", "The cluster is cut off from the chain")
	},
	"another node": func(o *outage) {
		// A cluster that has never signed would yield instead.
		o.Eventually(2*time.Minute, "a signed window", func(ctx context.Context) error {
			round, err := o.API().Round(ctx)
			if err == nil && !slices.ContainsFunc(round.Windows, func(w wire.Window) bool { return w.Signed > 0 }) {
				return errors.New("none is counted yet")
			}
			return err
		})
		for _, m := range o.Members {
			box.Must(o.T, o.KillManager(m))
		}
		o.expect("is not producing", "Managers are stopped")
		box.StartOldNode(o.T, o.Sandbox, filepath.Join(built, "simnodeos"))
		o.expect("is producing", "Managers are stopped")
		for _, m := range o.Members {
			box.Must(o.T, o.StartMember(m))
		}
		o.expect("is producing", "Another node produces instead of the cluster")
	},
}

// TestRunbookFindsPlantedOutages takes every command and decision from the page. With -v it prints their output.
func TestRunbookFindsPlantedOutages(t *testing.T) {
	t.Parallel()
	for name, plant := range plantedOutages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plant(startOutage(t, drill.Options{Producers: 4, Wire: true, Keosd: true}))
		})
	}
	t.Run("a second signer", func(t *testing.T) {
		t.Parallel()
		o := startOutage(t, drill.Options{})
		box.StartRogue(t, o.Sandbox, filepath.Join(built, "simnodeos"))
		o.expect("is producing", "Another node signs with your key")
	})
}

func (b *sandbox) disconnect(m *drill.Member, from ...*drill.Member) {
	for _, other := range from {
		box.Must(b.T, b.Cut(m, other))
		box.Must(b.T, b.Cut(other, m))
	}
}

func (o *outage) silenceOthers(why string) {
	for _, m := range o.others(o.here.ID) {
		o.silent[m] = why
	}
}

// expect is check once a whole window of ours has followed the fault and any failover. Until then the runbook may find
// nothing, but follow still fails if it leads to recover.
func (o *outage) expect(verdict, cause string) {
	o.T.Helper()
	for range len(o.Schedule()) + 3 {
		next := drill.SlotNow() + chain.WindowSlots
		o.follow()
		box.AwaitSlot(next)
	}
	o.check(verdict, cause)
}

// check follows the runbook once. The chain must give the verdict, and the last step the cause.
func (o *outage) check(verdict, cause string) {
	o.T.Helper()
	found, transcript := o.follow()
	o.T.Log(strings.Join(transcript, ""))
	answer := o.runOn(o.here, o.names().Replace(readRunbook(o.T)[1].command))
	if verdict == "is producing" && strings.Contains(answer, "is missing slots") {
		verdict = "is missing slots" // other tests count single slots, and excuse a stall of the machine
	}
	if found != cause || !strings.Contains(answer, verdict) {
		o.T.Errorf("got the cause %q and the verdict %q, want %q and %q", found, answer, cause, verdict)
	}
	o.checkMessages()
}

// wantFirstLine is for causes that the table of step 1 does not single out.
func (o *outage) wantFirstLine(want string) {
	o.T.Helper()
	if got, _, _ := strings.Cut(o.runOn(o.here, "status"), "\n"); !strings.Contains(got, want) {
		o.T.Errorf("got the first line %q, want %q in it", got, want)
	}
}

// checkMessages allows each member three messages since the last check.
func (o *outage) checkMessages() {
	o.T.Helper()
	sent := map[string]int{}
	for _, m := range o.chat.messages()[o.told:] {
		o.told++
		o.T.Log(m.Text)
		if sent[m.Teller]++; sent[m.Teller] > 3 {
			o.T.Errorf("got %d messages from %s, want at most 3", sent[m.Teller], m.Teller)
		}
	}
}

// names replaces the runbook's examples.
func (o *outage) names() *strings.Replacer {
	api := o.Rest()
	if api == nil { // ours is the only producer
		api = o.Other(o.here.ID)
	}
	return strings.NewReplacer("https://api.example.org", api.NodeHTTP(), "mybp", o.Producer, "m1", o.here.ID)
}

// follow returns the cause that the runbook arrives at, and the output of each step on the way.
func (o *outage) follow() (cause string, transcript []string) {
	o.T.Helper()
	steps, names := readRunbook(o.T), o.names()
	for step := steps[0]; ; {
		hosts := []*drill.Member{o.here}
		switch {
		case strings.Contains(step.text, "on **another** member's host"):
			hosts[0] = o.Other(o.here.ID)
		case strings.Contains(step.text, "on **every** member's host"):
			hosts = o.Members
		}
		outputs, shown := make([]string, len(hosts)), ""
		for i, m := range hosts {
			outputs[i] = o.runOn(m, names.Replace(step.command))
			shown += fmt.Sprintf("\n%s# roundtable %s\n%s", m.ID, step.command, outputs[i])
		}
		transcript = append(transcript, shown)
		if strings.Contains(step.text, "| its first line says |") {
			outputs[0], _, _ = strings.Cut(outputs[0], "\n")
		}
		row := step.decide(names, outputs...)
		if strings.Contains(row.advice, "recover") && o.majorityHasItsLog() {
			o.T.Fatalf("the runbook leads to recover while a majority lives:%s", transcript)
		}
		if row.cause != "" {
			return row.cause, transcript
		}
		step = steps[row.next-1]
	}
}

func (o *outage) majorityHasItsLog() bool {
	logs, err := filepath.Glob(filepath.Join(o.Dir, "*", "raft", "raft.db"))
	if err != nil || len(logs) == 0 {
		o.T.Fatalf("no raft log was found: %v", err)
	}
	return len(logs) > len(o.Members)/2
}

// runOn returns all that a command prints on a member's host.
func (o *outage) runOn(m *drill.Member, line string) string {
	if why := o.silent[m]; why != "" {
		return why
	}
	cmd := cli{o.T, o.Dir}.prepare(strings.Fields(line)...)
	cmd.Env = append(cmd.Env, "ROUNDTABLE_HOME="+m.Home)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		o.T.Fatal(err)
	}
	return string(out)
}

func TestRunbookWithoutAnAnswerFromTheChain(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	c, closed := cli{t, t.TempDir()}, "https://"+box.FreeAddress(t)+"/s3cr3t"
	for args, want := range map[string]string{
		closed + " --producers mybp": "production is unknown",
		closed:                       "needs your account",
		closed + " --node " + closed: "leave out --node",
		"s3cr3t --producers mybp":    "is not a URL",
	} {
		code, out, errs := c.run("watch --chain-api " + args)
		if code != 3 || out != "" || !strings.Contains(errs, want) || strings.Contains(errs, "s3cr3t") {
			t.Errorf("%s: exit code %d: %s%s", args, code, out, errs)
		}
	}
}
