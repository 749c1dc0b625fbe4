package main

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cluster/hostloss"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/instance"
)

func membersCommand() *cobra.Command {
	list := func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, cl.Members, unlessRemoved(cmd, cl, printMembers))
	}
	cmd := remote(&cobra.Command{
		Use: "members", Aliases: []string{"member"}, Short: "Manage members", Args: onlyArgs(),
		Example: "roundtable members\nroundtable members show m1",
	}, list)
	cmd.AddCommand(
		remote(&cobra.Command{
			Use: "list", Aliases: []string{"ls"}, Short: "List members, their nodes, and whether they are fit",
			Args:    cobra.NoArgs,
			Example: "roundtable members list",
		}, list),
		memberShowCommand(), memberAddCommand(), memberRemoveCommand(), memberSetCommand(),
		voteCommand("promote", "Give a member a raft vote", "Gives a demoted member its vote back, once it has caught up.", "voter"),
		voteCommand("demote", "Revoke a member's raft vote",
			"Revokes a member's raft vote, so the cluster survives fewer failures. The member still replicates "+
				"the log and may hold the lease.", "nonvoter"))
	return cmd
}

func printMembers(w *term.Printer, members []wire.Member) {
	view.Members(w, members)
	w.Line("")
	view.Versions(w, members)
}

// unlessRemoved wraps render, to print the status instead if the responding member says that it was removed. Such a
// member hears nobody, and would call all others dead.
func unlessRemoved[T any](cmd *cobra.Command, cl *client.Client, render func(*term.Printer, T)) func(*term.Printer, T) {
	return func(w *term.Printer, v T) {
		o, err := cl.Overview(cmd.Context())
		if err == nil && o.Standing == wire.StandingRemoved {
			view.Status(w, o, clusterSelectorOf(cmd).rewriteAlerts(o.Alerts))
			return
		}
		render(w, v)
	}
}

func memberShowCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "show ID", Short: "Show member details, including addresses", Args: cobra.ExactArgs(1),
		Example: "roundtable members show m1", ValidArgsFunction: firstArg(completeMembers),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, bind(cl.Member, args[0]), unlessRemoved(cmd, cl, view.Member))
	})
}

func memberAddCommand() *cobra.Command {
	ttl := "1h"
	cmd := withWait(remote(&cobra.Command{
		Use: "add ID", Short: "Invite a member and print its join string", Args: cobra.ExactArgs(1),
		Long: `Invites a member with this ID, and prints its join string. The string is a secret, works once, and
expires after --ttl. --wait waits until the member has joined and is a voter. Needs the admin role.`,
		Example: "roundtable members add m4\nroundtable members add m4 --ttl 24h --wait",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		id := args[0]
		overview := sync.OnceValues(func() (wire.Overview, error) { return cl.Overview(cmd.Context()) })
		err := change(cmd.Context(), con, bind(cl.InviteMember, wire.InviteRequest{ID: id, TTL: ttl}),
			func(w *term.Printer, v wire.Invited) {
				w.Line("%s is invited until %s (%s). As root on its machine:", v.ID, view.DateTime(v.Expires), view.Relative(v.Expires, con.now()))
				w.Line("")
				flags := " --join - --advertise HOST"
				if o, err := overview(); err == nil && o.NoProducer {
					flags += " --no-producer"
				}
				restoreFlags := ""
				if o, err := overview(); err == nil && o.Hold != nil && o.Hold.Record != "" {
					restoreFlags = " --restore URL --env-file FILE --ca-key FILE"
					if !o.NoProducer {
						restoreFlags += " --key-file FILE"
					}
				}
				if name := instance.Of(localHome(cl)); name != instance.Default {
					w.Raw("    ", "roundtable instance add "+name.String())
					flags += " --instance " + name.String()
				}
				w.Raw("    ", "roundtable init --start"+flags+restoreFlags)
				w.Line("")
				w.Line("If this chain's nodeos already runs there, use attach instead. It keeps the node's data:")
				w.Line("")
				w.Raw("    ", "roundtable attach"+flags)
				w.Line("")
				w.Line("Paste this string into that command, then press Enter. It is a secret, and works once:")
				w.Line("")
				w.Line("%s", v.Join)
				if v.Confirm != "" {
					w.Line("")
					w.Line("You used a token, so the new member has no vote until you run this on another member's host:")
					w.Line("")
					w.Line("    %s", v.Confirm)
				}
			})
		if err != nil {
			return err
		}
		if err := con.flush(); err != nil { // print the join string before waiting for the member
			return err
		}
		if o, err := overview(); err == nil {
			warnIfNoCAKey(con.err, o, id, localHome(cl))
		}
		return awaitMember(cmd, con, cl, "adding "+id, id+" has joined and votes", func(ctx context.Context) string {
			switch m, err := cl.Member(ctx, id); {
			case err != nil:
				return id + " has not joined yet"
			case !m.Alive:
				return id + " has joined but is not alive yet"
			}
			return suffrageMismatch(ctx, cl, id, "voter")
		})
	}), shortWaitTimeout)
	addDurationFlag(cmd, &ttl, "ttl", "how long the invitation is valid, up to 7d")
	return cmd
}

func memberRemoveCommand() *cobra.Command {
	return withYes(withWait(remote(&cobra.Command{
		Use: "remove ID", Aliases: []string{"rm"}, Short: "Remove a member permanently", Args: cobra.ExactArgs(1),
		Long: `Removes a member from the cluster and its raft group. The member's ID and certificate are refused
until it is invited again. The holder cannot be removed: hand production over first. Needs the admin
role.`,
		Example:           "roundtable members remove m3\nroundtable members remove m3 --yes --wait",
		ValidArgsFunction: firstArg(completeMembers),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		id := args[0]
		o, _ := cl.Overview(cmd.Context()) // the removal itself reports an unreachable cluster
		known := len(o.Members) == 0 || slices.ContainsFunc(o.Members, func(m wire.Member) bool { return m.ID == id })
		if !known && !con.yes && !inRaftGroup(cmd.Context(), cl, id) && !wasRemoved(cmd.Context(), cl, id) {
			return exit.Usagef("see: roundtable members", "%.64q is not a member of %s", id, view.OrDash(o.Cluster))
		}
		warnAboutRemoval(con, o, id)
		if err := con.confirm("remove "+id, func() (string, error) { return removalPrompt(cmd.Context(), cl, id) }); err != nil {
			return err
		}
		if err := change(cmd.Context(), con, bind(cl.RemoveMember, id), func(w *term.Printer, v wire.Removed) {
			w.Line("%s was removed. Stop its manager and node; it needs a new invitation to rejoin", v.ID)
		}); err != nil {
			return err
		}
		return awaitMember(cmd, con, cl, "the removal of "+id, id+" is out of the raft group", func(ctx context.Context) string {
			return suffrageMismatch(ctx, cl, id, "")
		})
	}), shortWaitTimeout))
}

// inRaftGroup reports whether raft lists an id. An interrupted join or removal leaves it there without a record. On
// error it returns false, and nothing is removed without the operator's consent.
func inRaftGroup(ctx context.Context, cl *client.Client, id string) bool {
	s, _ := cl.Raft(ctx) // --yes skips this check
	return slices.ContainsFunc(s.Peers, func(p wire.RaftPeer) bool { return p.ID == id })
}

// wasRemoved reports whether the history has an id's removal. Operators repeat the line
// "members remove ID && members add ID", for example after the invitation has expired. On error it returns false, and
// the command refuses.
func wasRemoved(ctx context.Context, cl *client.Client, id string) bool {
	events, _ := cl.History(ctx, 0) // --yes skips this check
	return slices.ContainsFunc(events, func(e wire.Event) bool { return e.Kind == "member.removed" && e.Subject == id })
}

// warnAboutRemoval warns about what the cluster would lose by removing a member. It omits risks to the majority and the
// holder, because the cluster itself guards against those.
func warnAboutRemoval(con *console, o wire.Overview, id string) {
	for _, loss := range o.HostLosses {
		for _, risk := range loss.Risks {
			protected := risk.Need == hostloss.Majority || (risk.Need == hostloss.Standby && !o.NoProducer)
			if loss.Member == id && !protected && risk.Severity != hostloss.Unknown {
				con.err.Para(term.Yellow, "warning: ", "without "+id+", "+risk.Text)
			}
		}
	}
}

func removalPrompt(ctx context.Context, cl *client.Client, id string) (string, error) {
	o, err := cl.Overview(ctx)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(o.Members, func(m wire.Member) bool { return m.ID == id })
	if i < 0 && !inRaftGroup(ctx, cl, id) {
		return fmt.Sprintf("%s was already removed from %s. Remove it again, and revoke any newer invitation?", id,
			view.OrDash(o.Cluster)), nil
	}
	if i < 0 {
		return fmt.Sprintf("%s is not a member of %s, but is still in its raft group. Remove it?", id, view.OrDash(o.Cluster)), nil
	}
	state := "is not alive"
	if o.Members[i].Alive {
		state = "is alive, a " + o.Members[i].Role
	}
	return fmt.Sprintf("Remove %s from %s, leaving %s? It %s, and can rejoin only with a new invitation.", id,
		view.OrDash(o.Cluster), view.Plural(len(o.Members)-1, "member"), state), nil
}

func memberSetCommand() *cobra.Command {
	priority := 0
	nofailover := false
	cmd := remote(&cobra.Command{
		Use: "set ID", Short: "Set a member's failover preferences", Args: cobra.ExactArgs(1),
		Long: `Sets a member's priority, or excludes the member from automatic failover. When the cluster chooses a
new holder, it prefers the fit member with the highest priority. A member with --nofailover produces
only if a handoff names it. Needs the operate role.`,
		Example:           "roundtable members set m2 --priority 10\nroundtable members set m3 --nofailover=false",
		ValidArgsFunction: firstArg(completeMembers),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		body := wire.MemberPatch{Priority: ifChanged(cmd, "priority", priority), NoFailover: ifChanged(cmd, "nofailover", nofailover)}
		if body == (wire.MemberPatch{}) {
			return exit.Usagef("--priority N, --nofailover or --nofailover=false", "nothing to set")
		}
		return change(cmd.Context(), con, bind2(cl.UpdateMember, args[0], body), func(w *term.Printer, v wire.MemberSet) {
			w.Line("%s: priority %d, nofailover %v", v.Member.ID, v.Member.Priority, v.Member.NoFailover)
		})
	})
	cmd.Flags().IntVar(&priority, "priority", 0, "priority as holder; higher is preferred")
	cmd.Flags().BoolVar(&nofailover, "nofailover", false, "never make this member the holder automatically")
	return cmd
}

func voteCommand(name, short, long, suffrage string) *cobra.Command {
	return withWait(remote(&cobra.Command{
		Use: name + " ID", Short: short, Args: cobra.ExactArgs(1),
		Long:    long + "\n--wait waits until raft has applied the change. Needs the admin role.",
		Example: "roundtable members " + name + " m3 --wait", ValidArgsFunction: firstArg(completeMembers),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		id := args[0]
		if err := change(cmd.Context(), con, bind2(cl.UpdateMember, id, wire.MemberPatch{Voter: new(suffrage == "voter")}),
			func(w *term.Printer, v wire.MemberSet) {
				w.Line("%s will become a %s", v.Member.ID, suffrage)
			}); err != nil {
			return err
		}
		return awaitMember(cmd, con, cl, "the vote change for "+id, id+" is a "+suffrage,
			func(ctx context.Context) string {
				return suffrageMismatch(ctx, cl, id, suffrage)
			})
	}), shortWaitTimeout)
}

// awaitMember implements --wait: it polls until pending returns "", then prints result.
func awaitMember(cmd *cobra.Command, con *console, cl *client.Client, name, result string,
	pending func(context.Context) string) error {
	if !shouldWait(cmd) {
		return nil
	}
	w, ctx, stop := newWaiter(cmd, con, cl)
	defer stop()
	s := &waitTarget{name: name, check: "see: roundtable members, and: roundtable raft"}
	err := w.poll(ctx, s, func(ctx context.Context, p *term.Progress) (string, bool, error) {
		text := pending(ctx)
		if text != "" && ctx.Err() == nil {
			p.Show(text)
		}
		return text, text == "", nil
	})
	if err == nil && con.human() {
		con.out.Line("%s", result)
	}
	return err
}

// suffrageMismatch describes how a member's place in the raft group differs from want (voter, nonvoter, or "" for
// absent). It returns "" once they match.
func suffrageMismatch(ctx context.Context, cl *client.Client, id, want string) string {
	s, err := cl.Raft(ctx)
	if err != nil {
		return "the raft membership is unknown"
	}
	actual := ""
	if i := slices.IndexFunc(s.Peers, func(p wire.RaftPeer) bool { return p.ID == id }); i >= 0 {
		actual = s.Peers[i].Suffrage
	}
	switch {
	case actual == want && len(s.Peers) > 0:
		return ""
	case actual == "":
		return id + " is not in the raft group"
	}
	return id + " is a " + actual + " in the raft group"
}
