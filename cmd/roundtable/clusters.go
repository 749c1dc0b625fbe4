package main

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/target"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
)

// clusterRow is one line of roundtable clusters.
type clusterRow struct {
	Instance string   `json:"instance,omitempty"`
	Context  string   `json:"context,omitempty"`
	Cluster  string   `json:"cluster,omitempty"`
	State    string   `json:"state"` // ok, warning, critical or unknown
	Holder   string   `json:"holder,omitempty"`
	Serving  []string `json:"serving,omitempty"` // in a cluster without a producer
	Problem  string   `json:"problem,omitempty"`

	profile target.Profile
}

func clustersCommand() *cobra.Command {
	return withoutManager(&cobra.Command{
		Use: "clusters", Short: "Show a line for each of your clusters, local or saved as a context", Args: cobra.NoArgs,
		Long: `Asks every instance on this host and every saved context, and shows each cluster's state, holder and
worst alert. The first column is the flag that selects the cluster in other commands. A cluster that
does not answer is "unknown". Local instances need root.

The exit code is 0 whatever the states are. For monitoring, use roundtable status --check.`,
		Example: "roundtable clusters\nroundtable clusters --output json",
	}, func(cmd *cobra.Command, _ []string, con *console) error {
		rows, err := listClusters(con.machine)
		if err != nil {
			return err
		}
		var wg sync.WaitGroup
		for _, row := range rows {
			wg.Go(func() { row.ask(cmd.Context(), con.machine) })
		}
		wg.Wait()
		return con.showValue(rows, func(w *term.Printer) { printClusters(w, rows) })
	})
}

// listClusters returns the instances, then the contexts. A context that points to an instance shares its row.
func listClusters(m machine) ([]*clusterRow, error) {
	installed, err := instance.List(m.root)
	if err != nil {
		return nil, err
	}
	contexts, err := target.LoadContexts(m.getenv)
	if err != nil {
		return nil, err
	}
	rows := []*clusterRow{}
	for _, i := range installed {
		rows = append(rows, &clusterRow{Instance: i.Name.String(), profile: target.Profile{Home: i.Home}})
	}
	for _, name := range contexts.Names() {
		p := contexts.Contexts[name]
		isItsHome := func(i instance.Installed) bool { return fsutil.SamePath(i.Home, p.Home) }
		if i := slices.IndexFunc(installed, isItsHome); i >= 0 {
			rows[i].Context = name
		} else {
			rows = append(rows, &clusterRow{Context: name, profile: p})
		}
	}
	return rows, nil
}

func (r *clusterRow) ask(ctx context.Context, m machine) {
	var o wire.Overview
	cl, err := r.profile.Connect(client.Config{}, strings.NewReader(""), m.now)
	if err == nil {
		defer cl.Close()
		o, err = cl.Overview(ctx)
	}
	if err != nil {
		r.State, r.Problem = "unknown", strings.ReplaceAll(exit.Scrub(err.Error()), "\n", "; ")
		if r.Instance != "" && errors.Is(err, fs.ErrPermission) {
			r.Problem = "permission denied: run this as root"
		}
		return
	}
	severity, text := worstAlert(alertsOf(o, localHome(cl)))
	if o.Production.Verdict == wire.VerdictUnknown && nagios[severity].code == exit.OK {
		severity, text = "unknown", o.Production.Text
	}
	r.Cluster = o.Cluster
	r.State = strings.ToLower(nagios[severity].word)
	r.Problem = exit.Scrub(text)
	r.Serving = o.Serving
	if isHeld(o.Lease) {
		r.Holder = o.Lease.Holder
	}
}

func printClusters(w *term.Printer, rows []*clusterRow) {
	if len(rows) == 0 {
		w.Line("This host has no manager, and you have no context. To save one: roundtable context add")
		return
	}
	styles := map[string]term.Style{"ok": term.Plain, "warning": term.Yellow, "critical": term.Red, "unknown": term.Yellow}
	var table [][]any
	for _, r := range rows {
		flag := "--context " + r.Context
		if r.Instance != "" {
			flag = "--instance " + r.Instance
		}
		table = append(table, []any{
			flag, view.OrDash(r.Cluster), styles[r.State].Paint(r.State), r.holderOrRelays(), view.OrDash(r.Problem),
		})
	}
	w.Table([]string{"select with", "cluster", "state", "holder", "problem"}, table)
}

func (r clusterRow) holderOrRelays() string {
	if len(r.Serving) > 0 {
		return "serving: " + strings.Join(r.Serving, ",")
	}
	return view.OrDash(r.Holder)
}
