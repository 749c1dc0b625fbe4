package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"roundtable/api"
	"roundtable/cluster"
)

func (a *app) raftCommand() *cobra.Command {
	all := false
	cmd := a.asks(&cobra.Command{
		Use: "raft", Short: "Show one or every member's raft state", Args: only("show"), Example: "roundtable raft --all",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if all {
				var list []api.RaftAll
				return a.get(cmd.Context(), "/cluster/raft?all=true", &list, func(w *printer) { printRaft(w, list) })
			}
			var s cluster.RaftStatus
			return a.get(cmd.Context(), "/cluster/raft", &s, func(w *printer) {
				printRaft(w, []api.RaftAll{{Member: s.ID, Raft: &s}})
				w.line("")
				printPeers(w, s)
			})
		},
	})
	cmd.Flags().BoolVar(&all, "all", false, "ask every member")
	return cmd
}

func printRaft(w *printer, list []api.RaftAll) {
	rows := [][]any{}
	for _, m := range list {
		if m.Raft == nil {
			rows = append(rows, []any{m.Member, red("no answer")})
			continue
		}
		s := m.Raft
		contact := "never"
		if s.LastContactMs >= 0 {
			contact = fmt.Sprintf("%d ms", s.LastContactMs)
		}
		var state any = s.State
		if s.Stalled {
			state = red(s.State + ", its disk does not answer")
		}
		rows = append(rows, []any{
			m.Member, state, s.Term, dash(s.Leader), s.LastIndex, s.CommitIndex, s.AppliedIndex, contact, fmt.Sprintf("%.1f MiB", float64(s.LogBytes)/(1<<20)),
		})
	}
	w.table([]string{"member", "state", "term", "leader", "last", "commit", "applied", "contact", "folder"}, rows)
	for _, m := range list {
		if m.Raft == nil {
			w.line("%s: %s", m.Member, m.Error)
		}
	}
}

func printPeers(w *printer, s cluster.RaftStatus) {
	rows := [][]any{}
	for _, p := range s.Peers {
		rows = append(rows, []any{p.ID, p.Address, p.Suffrage, good(p.Alive), p.AppliedIndex})
	}
	w.table([]string{"server", "address", "suffrage", "alive", "applied"}, rows)
}
