package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/stranger"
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
}

var plantedOutages = map[string]func(o *outage){
	"this member": func(o *outage) {
		o.expect("is producing", "None of these outages")
		o.disconnect(o.here, append(o.others(o.here.ID), o.Rest())...)
		o.expect("is producing", "Only this member is cut off or down")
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
	},
	"the chain": func(o *outage) {
		o.disconnect(o.Rest(), o.Members...)
		o.expect("is not producing", "The cluster is cut off from the chain")
	},
	"another node": func(o *outage) {
		for _, m := range o.Members {
			box.Must(o.T, o.KillManager(m))
		}
		o.expect("is not producing", "Managers are stopped")
		stranger.StartOld(o.T, o.Sandbox, filepath.Join(built, "simnodeos"))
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
			b := start(t, drill.Options{Producers: 4, Wire: true, Keosd: true})
			plant(&outage{b, b.Get(b.View().Holder()), map[*drill.Member]string{}})
		})
	}
	t.Run("a second signer", func(t *testing.T) {
		t.Parallel()
		b := start(t, drill.Options{})
		stranger.Rogue(t, b.Sandbox, filepath.Join(built, "simnodeos"))
		(&outage{sandbox: b, here: b.Members[0]}).expect("is producing", "Another node signs with your key")
	})
}

func (o *outage) disconnect(m *drill.Member, from ...*drill.Member) {
	for _, other := range from {
		box.Must(o.T, o.Cut(m, other))
		box.Must(o.T, o.Cut(other, m))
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

// check follows the runbook once. Step 1 must give the verdict, and the last step the cause.
func (o *outage) check(verdict, cause string) {
	o.T.Helper()
	found, transcript := o.follow()
	o.T.Log(strings.Join(transcript, ""))
	if verdict == "is producing" && strings.Contains(transcript[0], "is missing slots") {
		verdict = "is missing slots" // other tests count single slots, and excuse a stall of the machine
	}
	if found != cause || !strings.Contains(transcript[0], verdict) {
		o.T.Errorf("the runbook found %q, want %q, and %q in step 1", found, cause, verdict)
	}
}

// follow returns the cause that the runbook arrives at, and the output of each step on the way.
func (o *outage) follow() (cause string, transcript []string) {
	o.T.Helper()
	steps, at, api := readRunbook(o.T), o.here, o.Rest()
	if api == nil { // ours is the only producer
		api = o.Other(at.ID)
	}
	names := strings.NewReplacer("https://api.example.org", api.NodeHTTP(), "mybp", o.Producer, "m1", o.here.ID)
	for step := steps[0]; ; {
		hosts := []*drill.Member{at}
		switch {
		case strings.Contains(step.text, "on **another** member's host"):
			hosts[0] = o.Other(at.ID)
		case strings.Contains(step.text, "on **every** member's host"):
			hosts = o.Members
		}
		outputs, shown := make([]string, len(hosts)), ""
		for i, m := range hosts {
			outputs[i] = o.runOn(m, names.Replace(step.command))
			shown += fmt.Sprintf("\n%s# roundtable %s\n%s", m.ID, step.command, outputs[i])
		}
		transcript = append(transcript, shown)
		row, i := step.decide(names, outputs...)
		if strings.Contains(row.advice, "recover") && o.majorityHasItsLog() {
			o.T.Fatalf("the runbook leads to recover while a majority lives:%s", transcript)
		}
		if row.cause != "" {
			return row.cause, transcript
		}
		if strings.Contains(row.advice, "Stay on that host") {
			at = hosts[i]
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

func TestRunbookStep1WithoutAnAnswer(t *testing.T) {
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
