package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/cluster/control"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/textfile"
	"roundtable/manager"
)

type recoverOptions struct {
	lost, confirmedOff   []string
	dryRun, clockChecked bool
}

func recoverCommand() *cobra.Command {
	var home string
	var o recoverOptions
	c := interactive(&cobra.Command{
		Use:   "recover --home DIR --lost ID,ID",
		Short: "Recover from one survivor after permanently losing the majority",
		Long: `Rebuilds a cluster from one survivor after the majority of its members is permanently lost. This is
a last resort: if you can bring a majority back, do that instead.

Choose the surviving member with the highest last index (--look shows the index and changes
nothing). If there is a tie, choose one that can sign (not a witness or a reader).
Stop the manager and the node of every other member. Then stop the survivor's manager, and run this
on its host, naming every other member in --lost, even those that survived too:

    roundtable recover --home DIR --lost ID,ID

The command shows what the home contains. For each lost member, it asks you to confirm that the
member's NODE IS OFF and will stay off until its raft folder is emptied. An unreachable member may
still be signing, and only you can rule that out. The command refuses to run while a lost member
responds at a known address. It uses this machine's clock to work out which slots the lost members
may have signed. If the clock is not synchronized, you must confirm that it is right.

The recovery keeps a copy of the raft folder, treats every entry in the log as committed, and
removes the lost members. No member may then sign a slot that a lost member may have signed, and
no job sends an action that they may have sent. The command is safe to rerun if interrupted.

Afterward, start the survivor's manager. It runs alone, and starts to produce about a minute and one
to three rounds after the recovery, once a window of your producer has stayed empty. If your
producer is not in the schedule, run "roundtable takeover" instead of waiting.

Then bring the lost members back. On each one, stop the manager, rename DIR/raft and start the
manager again. It joins as a new member. For the founder, first set manager.join in its config.toml.`,
		Example: "roundtable recover --home /var/lib/roundtable --lost m2,m3 --look\n" +
			"roundtable recover --home /var/lib/roundtable --lost m2,m3 --confirm-off m2,m3",
		Args: cobra.NoArgs,
	}, func(cmd *cobra.Command, _ []string, con *console) error {
		if !cmd.Flags().Changed("home") && !setup.IsComplete(home) {
			home = cmp.Or(con.getenv("ROUNDTABLE_HOME"), filepath.Dir(con.socket))
		}
		conf, err := loadConfigAsOwner(home)
		if err != nil {
			return err
		}
		r, err := manager.OpenRecovery(conf, con.now)
		if err != nil {
			return err
		}
		return errors.Join(recoverCluster(cmd.Context(), con, conf, r, o), r.Close())
	})
	c.Flags().StringVar(&home, "home", ".", "survivor's home `DIR`; its manager must be stopped")
	c.Flags().StringSliceVar(&o.lost, "lost", nil, "all members except the survivor, as `ID,ID`")
	c.Flags().StringSliceVar(&o.confirmedOff, "confirm-off", nil,
		"confirm that the nodes of `ID,ID` are off, instead of being asked on the terminal")
	c.Flags().BoolVar(&o.clockChecked, "clock-checked", false,
		"confirm that an unsynchronized local clock is correct, instead of being asked on the terminal")
	c.Flags().BoolVar(&o.dryRun, "look", false, "show what the home contains, and change nothing")
	return c
}

// recoverCluster shows the surviving member's state, checks that no lost member answers, has the user confirm that they
// are off, and runs the recovery.
func recoverCluster(ctx context.Context, con *console, conf *config.Config, r *manager.Recovery, o recoverOptions) error {
	self := conf.Manager.ID
	lost := o.lost
	printSurvivor(con, self, r)
	if o.dryRun && len(lost) == 0 {
		return nil
	}
	if len(lost) > 0 && r.Done(lost) && wereRemoved(r.Found().State, lost) {
		con.out.Line("")
		con.out.Line("%s is already running without %s: there is nothing to do.", self, strings.Join(lost, ", "))
		return nil
	}
	if err := r.Check(lost); err != nil {
		return err
	}
	for range 2 { // check again after the confirmation, which may have taken a while
		if list := r.ProbeLostMembers(ctx, lost); len(list) > 0 {
			var responders []string
			for _, l := range list {
				responders = append(responders, fmt.Sprintf("%s at %s (%s)", l.Member, l.Address, l.What))
			}
			return exit.New(exit.Failed, "not lost: there is an answer from "+strings.Join(responders, ", "),
				"if the member still works, bring the majority back instead; otherwise stop its manager and its node first")
		}
		if o.dryRun {
			con.out.Line("")
			con.out.Line("No lost member answers (%s). Nothing was changed (--look).", strings.Join(lost, ", "))
			return nil
		}
		if err := confirmClock(con, o.clockChecked); err != nil {
			return err
		}
		if err := confirmOff(con, lost, o.confirmedOff, r.Found().State.Cluster.NoProducer); err != nil {
			return err
		}
		o.confirmedOff = lost
		o.clockChecked = true
	}
	saved, err := r.Perform(lost)
	if saved != "" {
		con.out.Line("The original raft folder is saved as: %s", saved)
	}
	if err != nil {
		return fmt.Errorf("%w\nThe recovery is not finished: run the same command again. "+
			"To abort it, replace the raft folder with the saved copy", err)
	}
	printRecoverySteps(con, self, conf.GossipAddr(), r, lost)
	printUncertainJobs(con, r.Found().State)
	return nil
}

// wereRemoved reports whether each id is known as a former member, and so is no typo.
func wereRemoved(s *fsm.State, ids []string) bool {
	former := slices.Concat(slices.Collect(maps.Keys(s.Lost)), slices.Collect(maps.Keys(s.Banned)))
	for _, e := range s.History {
		if e.Kind == "cluster.recovered" {
			former = append(former, strings.Split(e.Details().Lost, ", ")...)
		}
	}
	return !slices.ContainsFunc(ids, func(id string) bool { return !slices.Contains(former, id) })
}

// printUncertainJobs lists the jobs whose actions the lost members may have sent.
func printUncertainJobs(con *console, s *fsm.State) {
	var waiting []string
	for _, id := range slices.Sorted(maps.Keys(s.Jobs)) {
		if j := s.Jobs[id]; j.Spec.Kind == fsm.JobAction && mayHaveRun(s, j) {
			waiting = append(waiting, id)
		}
	}
	if len(waiting) == 0 {
		return
	}
	const warning = "The lost members may have sent the actions of these jobs: "
	con.out.Line("  3. %s", term.Yellow.Paint(warning+strings.Join(waiting, ", ")+"."))
	con.out.Line("     None is sent again unless the chain or you confirm it is not a repeat. For each one that")
	con.out.Line("     `roundtable status` names, search the chain over the range that `roundtable job show NAME` gives,")
	con.out.Line("     and run `roundtable job settle NAME --done`, or `--not-done`.")
}

// mayHaveRun reports whether the lost members may have run j, or the job that triggers j.
func mayHaveRun(s *fsm.State, j fsm.Job) bool {
	followed, follows := s.Jobs[j.Spec.When.Follows]
	return j.MayHaveFired() || (follows && mayHaveRun(s, followed))
}

func printSurvivor(con *console, self string, r *manager.Recovery) {
	f := r.Found()
	s := f.State
	now := con.now()
	when := func(ms int64) string {
		if ms == 0 {
			return "never"
		}
		t := time.UnixMilli(ms)
		return fmt.Sprintf("%s, %s ago by this machine's clock", view.Stamp(t), now.Sub(t).Round(time.Second))
	}
	con.out.Line("%s of %s, raft group %s", term.Bold.Paint(self), s.Cluster.Name, f.Group)
	con.out.Line("  last index   %d, term %d", f.LastIndex, f.LastTerm)
	con.out.Line("  newest entry %s", when(f.Newest))
	con.out.Line("  clock here   %s", view.Stamp(now))
	if why := clockProblem(con.machine); why != "" {
		con.out.Line("               %s", term.Yellow.Paint(why))
	}
	var members []string
	for _, id := range f.Members() {
		text := id
		if _, ok := s.Members[id]; !ok {
			text += " (no record)"
		}
		for _, server := range f.Servers {
			if string(server.ID) == id {
				text += " " + strings.ToLower(server.Suffrage.String()) + " at " + string(server.Address)
			}
		}
		if m, ok := s.Members[id]; ok && !m.HasNode() {
			text += ", witness"
		} else if m.Reader {
			text += ", reader"
		}
		members = append(members, text)
	}
	con.out.Line("  members      %s", strings.Join(members, "; "))
	con.out.Line("  lease        %s", leaseText(s.Lease))
	if s.LastBlock.Slot != 0 {
		con.out.Line("  last block   number %d in slot %d, according to the last release or handoff", s.LastBlock.Num, s.LastBlock.Slot)
	}
	for _, o := range s.RunningOperations() {
		con.out.Line("  running      %s %d, at step %q", o.Kind, o.ID, o.Current().Name)
	}
	if f.Unfinished {
		con.out.Line("  %s", term.Yellow.Paint("a recovery of this home was started earlier and not finished"))
	}
	if f.Filling {
		con.out.Line("  %s", term.Yellow.Paint("it was still refilling a lost log, so committed entries may be missing. "+
			"Prefer another survivor."))
	}
	con.out.Line("  %d entries after the last raft snapshot (index %d) may not have been committed; "+
		"all will be treated as committed:", len(f.Unsure), f.Snapshot.Index)
	const shown = 12
	list := f.Unsure
	if len(list) > shown {
		con.out.Line("    ... %d earlier ones", len(list)-shown)
		list = list[len(list)-shown:]
	}
	for _, e := range list {
		at := ""
		if e.At != 0 {
			at = time.UnixMilli(e.At).UTC().Format("15:04:05.000")
		}
		con.out.Line("    %d  term %d  %s  %s %s", e.Index, e.Term, at, e.Kind, e.By)
	}
	if why := cannotSignReason(s, self); why != "" {
		con.out.Line("  %s",
			term.Yellow.Paint(self+" is "+why+": after a recovery from this home, "+noProductionNotice))
	}
}

const noProductionNotice = "nothing is produced until another member has joined."

// cannotSignReason returns why a member never signs, or "" if it can.
func cannotSignReason(s *fsm.State, id string) string {
	switch m, ok := s.Members[id]; {
	case ok && !m.HasNode():
		return "a witness and has no node"
	case m.Reader:
		return "a reader and never signs"
	}
	return ""
}

func leaseText(l fsm.Lease) string {
	switch {
	case l.Epoch == 0:
		return "none yet"
	case l.Fenced():
		return fmt.Sprintf("epoch %d, from a recovery: without a holder, nothing is signed before slot %d",
			l.Epoch, l.Last+1)
	case l.Released:
		return fmt.Sprintf("epoch %d of %s, released at slot %d", l.Epoch, l.Holder, l.Last)
	}
	return fmt.Sprintf("epoch %d of %s, slots %d to %d (%s)", l.Epoch, l.Holder, l.First, l.Last,
		view.Stamp(time.UnixMilli(l.Last.UnixMilli())))
}

// clockProblem returns why the machine's clock may be wrong, or "" if it is synchronized.
func clockProblem(m machine) string {
	switch ok, err := m.synced(); {
	case err != nil:
		return fmt.Sprintf("possibly not synchronized: %v", err)
	case !ok:
		return "not synchronized, as far as the kernel knows"
	}
	return ""
}

// confirmClock makes the user confirm that an unsynchronized clock is right. If the clock is behind, slots that the
// lost members signed could be granted again.
func confirmClock(con *console, checked bool) error {
	why := clockProblem(con.machine)
	if why == "" || checked {
		return nil
	}
	if term.Columns(con.stdin) == 0 {
		return exit.Usagef("compare it with another clock, correct it if needed, and add --clock-checked; "+
			"or synchronize it (chrony, systemd-timesyncd)", "this machine's clock (%s) is %s", view.Stamp(con.now()), why)
	}
	con.err.Line("")
	con.err.Line("%s", term.Red.Paint("If this machine's clock is behind, slots may be signed twice. It is "+why+"."))
	con.err.Ask("It shows " + view.Stamp(con.now()) + ". Compare it with another clock; if it is right to the second, type yes:")
	answer, _ := textfile.ReadLine(con.stdin)
	if strings.TrimSpace(answer) != "yes" {
		return exit.New(exit.Failed, "the clock is not confirmed. Nothing was changed", "")
	}
	return nil
}

// confirmOff requires confirmation, by flag or prompt, that each lost member's node is off. For relays, only the
// manager must be off or have no raft log.
func confirmOff(con *console, lost, off []string, relays bool) error {
	what := "nodes"
	state := "off"
	risk := "If a lost member's node is still running, slots may be signed twice."
	if relays {
		what = "managers"
		state = "off or without a raft log"
		risk = "If lost members still use their raft logs, jobs and plans may run twice."
	}
	missing := func(list []string) (ids []string) {
		for _, id := range lost {
			if !slices.Contains(list, id) {
				ids = append(ids, id)
			}
		}
		return ids
	}
	for _, id := range off {
		if !slices.Contains(lost, id) {
			return exit.Usagef("list the same members as --lost", "--confirm-off names %s, which --lost does not", id)
		}
	}
	unconfirmedIDs := missing(off)
	if len(unconfirmedIDs) == 0 {
		return nil
	}
	if len(off) > 0 || term.Columns(con.stdin) == 0 {
		hint := fmt.Sprintf("when you have made sure that each of these %s is %s, add --confirm-off %s",
			what, state, strings.Join(lost, ","))
		return exit.Usagef(hint, "confirm that the %s of %s are %s", what, strings.Join(unconfirmedIDs, ", "), state)
	}
	con.err.Line("")
	con.err.Line("%s", term.Red.Paint(risk))
	con.err.Ask("Make sure that the lost members are " + state + ", then type their IDs (" + strings.Join(lost, ",") + "):")
	answer, _ := textfile.ReadLine(con.stdin)
	typed := strings.FieldsFunc(answer, func(r rune) bool { return r == ',' || r == ' ' || r == '\n' || r == '\r' })
	if unconfirmedIDs := missing(typed); len(unconfirmedIDs) > 0 {
		return exit.New(exit.Failed, "not confirmed: "+strings.Join(unconfirmedIDs, ", ")+". Nothing was changed", "")
	}
	return nil
}

// describeFence says what else the recovered cluster needs before it signs.
func describeFence(s *fsm.State) string {
	if control.HasNoTurns(s.Round.Schedule, s.Cluster.Ours) {
		return "The account is not in the schedule. After that time, make sure that the lost members are still off, " +
			"and run `roundtable takeover` here. Otherwise you will miss slots when you are voted in."
	}
	return "Signing also waits until one of our windows has stayed empty, which can take two more rounds."
}

func printRecoverySteps(con *console, self, join string, r *manager.Recovery, lost []string) {
	s := r.Found().State
	first := control.RecoveredFrom(s)
	con.out.Line("")
	con.out.Line("%s", term.Green.Paint("Recovered: "+self+" is the only member."))
	con.out.Line("  Its group is %s: members of the old group cannot connect to it.", r.Found().Group)
	if !s.Cluster.NoProducer {
		con.out.Line("  No member signs before slot %d (%s).", first, view.Stamp(time.UnixMilli(first.UnixMilli())))
		con.out.Line("  %s", describeFence(s))
	}
	con.out.Line("Now:")
	con.out.Line("  1. Start the manager of %s.", self)
	if why := cannotSignReason(s, self); why != "" {
		con.out.Line("     %s", term.Yellow.Paint("It is "+why+": "+noProductionNotice))
	}
	if s.Cluster.Maintenance {
		con.out.Line("     %s", term.Yellow.Paint("The cluster is in maintenance: nothing is produced until you end it "+
			"(roundtable maintenance off)."))
	}
	if s.Cluster.NoProducer {
		con.out.Line("  2. Once it is serving again, bring back %s, one at a time.", strings.Join(lost, ", "))
		con.out.Line("     If a member's config.toml has no manager.join, add this first: %s.", join)
		con.out.Line("     Move HOME/raft aside (nothing else), and start the manager, or reload it if it is running.")
		return
	}
	con.out.Line("  2. Once it is back in service, bring back %s. %s", strings.Join(lost, ", "),
		term.Red.Paint("Switch on one machine at a time, and never run `roundtable takeover` on the old group."))
	con.out.Line("     On each, stop the manager, move HOME/raft aside (nothing else), and start the manager.")
	con.out.Line("     If a member's config.toml has no manager.join, add this first: %s.", join)
	con.out.Line("     Wait until `roundtable raft` lists it as a voter. " +
		"Until three members vote, another loss stops the cluster again.")
}
