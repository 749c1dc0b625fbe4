package main

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"roundtable/attach"
	"roundtable/security"
)

type detachOptions struct {
	home                          string
	keep, noSigner, allowOneStart bool
}

// detachCommand is `roundtable detach`.
func (a *app) detachCommand() *cobra.Command {
	var o detachOptions
	c := &cobra.Command{
		Use:   "detach",
		Short: "Undo attach: restore nodeos' unit, container or scripts, config.ini and production",
		Long: `Undoes roundtable attach. The cluster produces until the end of our window, then the old node
starts with its old configuration. Succeeds when that has signed a block or, if our window is far
away, is ready to. Otherwise production goes back to the cluster. The manager's home is kept, under
another name. Safe to rerun if interrupted.`,
		Example: "roundtable detach\nroundtable detach --keep-production",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.prepare(); err != nil {
				return err
			}
			return explain(a.detach(cmd.Context(), o))
		},
	}
	f := a.mayAsk(c).Flags()
	f.StringVar(&o.home, "home", filepath.Dir(localSocket), "manager's home `DIR`")
	f.BoolVar(&o.keep, "keep-production", false, "the other members keep producing; the old node stays stopped because it has the key")
	f.BoolVar(&o.noSigner, "confirm-no-signer", false,
		"confirm that the cluster has yielded or is stopped, if this host cannot reach it")
	f.BoolVar(&o.allowOneStart, "allow-one-start-options", false,
		"start the old node although an option such as --delete-all-blocks may take effect again")
	return c
}

func (a *app) detach(ctx context.Context, o detachOptions) error {
	home, err := filepath.Abs(o.home)
	if err != nil {
		return err
	}
	r, err := attach.ReadRecord(home)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		hint := "for another home: roundtable detach --home DIR"
		if complete(home) {
			hint = "its manager was set up by roundtable init; to take it out of its cluster: roundtable members remove ID; to go back to plain nodeos, see \"Go back to plain nodeos\" in the manual"
		}
		return &failure{exitFailed, "no node was attached here: " + filepath.Join(home, attach.RecordName) + " is missing", hint}
	case err != nil:
		return err
	case r.Manager.Start == "" && os.Geteuid() != 0:
		return usagef("run it as root: sudo roundtable detach", "only root can change services")
	}
	if err := a.confirm("detach nodeos", func() (string, error) { return r.Back(o.keep) + "\nGo on?", nil }); err != nil {
		return err
	}
	steps, done := a.steps(home)
	defer done()
	steps.NoSigner, steps.AllowOneStart = o.noSigner || othersYielded(ctx, r), o.allowOneStart
	to := ""
	err = exclusively(ctx, steps, func(ctx context.Context) (err error) {
		if r, err = attach.ReadRecord(home); err != nil { // another run may have changed it before the lock
			return err
		}
		to, err = steps.Detach(ctx, r, o.keep)
		return err
	}, home, r.Data)
	if err != nil {
		return err
	}
	if r.Step == attach.Kept {
		a.printf("The cluster goes on without this host, and the old node stays stopped.")
		a.printf("To start it, run roundtable yield on a member, then here: roundtable detach --home %s", to)
		return nil
	}
	a.printf("The old node runs again, with its old configuration. The manager's home is kept: %s", to)
	return nil
}

// othersYielded asks the cluster that this member has left whether it has yielded. A former member has no credentials,
// so it uses the health check.
func othersYielded(ctx context.Context, r *attach.Record) bool {
	if !r.Others || len(r.APIs) == 0 {
		return false
	}
	client, err := trust(security.InHome(r.Home).CA)
	if err != nil {
		return false
	}
	client.Timeout = readTime
	return allYielded(ctx, client, r.APIs)
}

// allYielded reports whether one member confirms the yield, and none contradicts.
func allYielded(ctx context.Context, client *http.Client, urls []string) (confirmed bool) {
	for _, url := range urls {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/health/yielded", nil)
		if err != nil {
			continue
		}
		resp, err := client.Do(req)
		if err != nil {
			continue
		}
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return false
		}
		confirmed = true
	}
	return confirmed
}
