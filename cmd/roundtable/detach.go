package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"roundtable/attach"
)

// detachCommand is `roundtable detach`.
func (a *app) detachCommand() *cobra.Command {
	home, keep := "", false
	c := &cobra.Command{
		Use:   "detach",
		Short: "Undo attach: restore nodeos' unit, container or scripts, config.ini and production",
		Long: `Undoes roundtable attach. The cluster produces until the end of our window, then the old node
starts with its old configuration and produces from the next window on. The manager's home is kept,
under another name. Safe to rerun if interrupted.`,
		Example: "roundtable detach\nroundtable detach --keep-production",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.prepare(); err != nil {
				return err
			}
			return explain(a.detach(cmd.Context(), home, keep))
		},
	}
	f := a.mayAsk(c).Flags()
	f.StringVar(&home, "home", filepath.Dir(localSocket), "manager's home `DIR`")
	f.BoolVar(&keep, "keep-production", false, "the other members keep producing; the old node stays stopped because it has the key")
	return c
}

func (a *app) detach(ctx context.Context, home string, keep bool) error {
	home, err := filepath.Abs(home)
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
	if err := a.confirm("detach nodeos", func() (string, error) { return r.Back(keep) + "\nGo on?", nil }); err != nil {
		return err
	}
	to := ""
	err = a.alone(func() (err error) {
		to, err = a.steps(home).Detach(ctx, r, keep)
		return err
	}, home, r.Data)
	if err != nil {
		return err
	}
	if keep {
		a.printf("The cluster goes on without this host. The old node stays stopped; once the cluster signs no more: roundtable detach --home %s", to)
		return nil
	}
	a.printf("The old node runs again, with its old configuration. The manager's home is kept: %s", to)
	return nil
}
