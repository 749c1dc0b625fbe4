package main

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api"
	"roundtable/cluster"
)

func (a *app) membersCommand() *cobra.Command {
	list := func(cmd *cobra.Command, _ []string) error {
		var members []api.Member
		return a.get(cmd.Context(), "/cluster/members", &members, func(w *printer) {
			printMembers(w, members, nil)
			w.line("")
			a.printHomes(w, members)
		})
	}
	cmd := a.asks(&cobra.Command{
		Use: "members", Aliases: []string{"member"}, Short: "Manage members", Args: only(),
		Example: "roundtable members\nroundtable members show m1", RunE: list,
	})
	cmd.AddCommand(
		a.asks(&cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List members, their nodes and lease eligibility", Args: cobra.NoArgs, Example: "roundtable members list", RunE: list}),
		a.memberShowCommand(), a.memberAddCommand(), a.memberRemoveCommand(), a.memberSetCommand(),
		a.voteCommand("promote", "Give a member a raft vote", "Gives a demoted member its vote back, once it has the newest entries.", "voter"),
		a.voteCommand("demote", "Revoke a member's raft vote", "Takes a member's vote: it follows, and may still hold the lease. The cluster then survives fewer losses.", "nonvoter"))
	return cmd
}

func memberPath(id string) string { return "/cluster/members/" + url.PathEscape(id) }

func (a *app) memberAddCommand() *cobra.Command {
	ttl := "1h"
	cmd := a.waits(a.asks(&cobra.Command{
		Use: "add ID", Short: "Invite a member and print its join string", Args: cobra.ExactArgs(1),
		Long: `Invites a member with this id, and prints its join string. The string is a secret, works once, and
expires after --ttl. --wait waits until the member is a voter. Needs the admin role.`,
		Example: "roundtable members add m4\nroundtable members add m4 --ttl 24h --wait",
		RunE: func(cmd *cobra.Command, args []string) error {
			length, err := span("--ttl", ttl)
			if err != nil {
				return err
			}
			var v api.Invited
			err = a.change(cmd.Context(), http.MethodPost, "/cluster/members", map[string]string{"id": args[0], "ttl": length}, &v, func(w *printer) {
				w.line("%s is invited until %s (%s). On its machine:", v.ID, moment(v.Expires), since(v.Expires, a.now()))
				w.line("")
				w.raw("    ", "runuser -u roundtable -- roundtable init --home /var/lib/roundtable --join - --advertise HOST")
				w.line("")
				w.line("Paste this string into that command, then press Enter. It is a secret, and works once:")
				w.line("")
				w.line("%s", v.Join)
				if v.Confirm != "" {
					w.line("")
					w.line("A token invited it, so it has no vote until you run this on the host of another member:")
					w.line("")
					w.line("    %s", v.Confirm)
				}
			})
			if err != nil {
				return err
			}
			return a.waitFor(cmd, "the joining of "+v.ID, func(ctx context.Context) (string, error) {
				var m api.Member
				if _, err := a.call(ctx, http.MethodGet, memberPath(v.ID), nil, &m); err != nil {
					return v.ID + " has not joined yet", err
				}
				if !m.Alive {
					return v.ID + " has joined and is not heard yet", nil
				}
				return a.suffrage(ctx, v.ID, "voter")
			}, v.ID+" has joined and votes")
		},
	}))
	cmd.Flags().StringVar(&ttl, "ttl", ttl, "invitation lifetime, up to 7d")
	return cmd
}

func (a *app) memberRemoveCommand() *cobra.Command {
	return a.mayAsk(a.waits(a.asks(&cobra.Command{
		Use: "remove ID", Aliases: []string{"rm"}, Short: "Remove a member permanently", Args: cobra.ExactArgs(1),
		Long: `Removes a member from the raft group and the state. Its id and its certificate are refused until it
is invited again. The holder cannot be removed: hand production over first. Needs the admin role.`,
		Example:           "roundtable members remove m3\nroundtable members remove m3 --yes --wait",
		ValidArgsFunction: a.completeMembers,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			if err := a.confirm("remove "+id, func() (string, error) { return a.removal(cmd.Context(), id) }); err != nil {
				return err
			}
			var v api.Removed
			if err := a.change(cmd.Context(), http.MethodDelete, memberPath(id), nil, &v, func(w *printer) {
				w.line("%s was removed. Stop its manager and node; it needs a new invitation to rejoin", v.ID)
			}); err != nil {
				return err
			}
			return a.waitFor(cmd, "the removal of "+id, func(ctx context.Context) (string, error) { return a.suffrage(ctx, id, "") }, id+" is out of the raft group")
		},
	})))
}

// removal describes a removal and what it would leave, to be confirmed.
func (a *app) removal(ctx context.Context, id string) (string, error) {
	var o api.Overview
	if _, err := a.call(ctx, http.MethodGet, "/cluster", nil, &o); err != nil {
		return "", err
	}
	i := slices.IndexFunc(o.Members, func(m api.Member) bool { return m.ID == id })
	if i < 0 {
		return fmt.Sprintf("%s is no member of %s. Remove it all the same?", id, dash(o.Cluster)), nil
	}
	how := "is not alive"
	if o.Members[i].Alive {
		how = "is alive, a " + o.Members[i].Role
	}
	return fmt.Sprintf("Remove %s from %s, leaving %s? It %s, and comes back only with a new invitation.", id, dash(o.Cluster), count(len(o.Members)-1, "member"), how), nil
}

func (a *app) memberSetCommand() *cobra.Command {
	priority, nofailover := 0, false
	cmd := a.asks(&cobra.Command{
		Use: "set ID", Short: "Set a member's failover preferences", Args: cobra.ExactArgs(1),
		Long: `Sets a member's priority (the fit member with the highest is chosen), or excludes it from automatic
failover (nofailover); planned handoffs may still name it. Needs the operate role.`,
		Example:           "roundtable members set m2 --priority 10\nroundtable members set m3 --nofailover=false",
		ValidArgsFunction: a.completeMembers,
		RunE: func(cmd *cobra.Command, args []string) error {
			body := map[string]any{}
			if cmd.Flags().Changed("priority") {
				body["priority"] = priority
			}
			if cmd.Flags().Changed("nofailover") {
				body["nofailover"] = nofailover
			}
			if len(body) == 0 {
				return usagef("--priority N, --nofailover or --nofailover=false", "nothing to set is named")
			}
			var v api.MemberSet
			return a.change(cmd.Context(), http.MethodPatch, memberPath(args[0]), body, &v, func(w *printer) {
				w.line("%s: priority %d, nofailover %v", v.Member.ID, v.Member.Priority, v.Member.NoFailover)
			})
		},
	})
	cmd.Flags().IntVar(&priority, "priority", 0, "higher is preferred")
	cmd.Flags().BoolVar(&nofailover, "nofailover", false, "never choose this member automatically")
	return cmd
}

func (a *app) voteCommand(name, short, long, suffrage string) *cobra.Command {
	return a.waits(a.asks(&cobra.Command{
		Use: name + " ID", Short: short, Args: cobra.ExactArgs(1), Long: long + "\n--wait waits until raft has applied the change. Needs the admin role.",
		Example: "roundtable members " + name + " m3 --wait", ValidArgsFunction: a.completeMembers,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			var v api.MemberSet
			if err := a.change(cmd.Context(), http.MethodPatch, memberPath(id), map[string]bool{"voter": suffrage == "voter"}, &v, func(w *printer) {
				w.line("%s is to be a %s", v.Member.ID, suffrage)
			}); err != nil {
				return err
			}
			return a.waitFor(cmd, "the change of "+id, func(ctx context.Context) (string, error) { return a.suffrage(ctx, id, suffrage) }, id+" is a "+suffrage)
		},
	}))
}

// suffrage looks for a member in the raft group: want is voter, nonvoter, or "" for out of it. What is missing is "" when
// it is so.
func (a *app) suffrage(ctx context.Context, id, want string) (missing string, err error) {
	var s cluster.RaftStatus
	if _, err := a.call(ctx, http.MethodGet, "/cluster/raft", nil, &s); err != nil {
		return "the raft group is not known", err
	}
	is := ""
	if i := slices.IndexFunc(s.Peers, func(p cluster.RaftPeer) bool { return p.ID == id }); i >= 0 {
		is = s.Peers[i].Suffrage
	}
	switch {
	case is == want && len(s.Peers) > 0:
		return "", nil
	case is == "":
		return id + " is not in the raft group", nil
	}
	return id + " is a " + is + " of the raft group", nil
}

// spans puts those of the flags that were given into a body.
func spans(body map[string]any, flags map[string]string) error {
	for name, text := range flags {
		if text == "" {
			continue
		}
		length, err := span("--"+name, text)
		if err != nil {
			return err
		}
		body[name] = length
	}
	return nil
}

// span reads a length of time that may be in days, and writes it as the API takes it.
func span(flag, text string) (string, error) {
	if n, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		return fmt.Sprintf("%dh", n*24), nil
	}
	if d, err := time.ParseDuration(text); err != nil || d <= 0 {
		return "", usagef("such as 1h or 30d", "%s %q is not a length of time", flag, text)
	}
	return text, nil
}
