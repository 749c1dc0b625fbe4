package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/backup/store"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
)

const (
	chainAPITimeout   = 10 * time.Second
	repositoryTimeout = time.Minute
)

func doctorCommand() *cobra.Command {
	var chainAPI string
	var strict, quiet bool
	cmd := atHomeAsRoot(&cobra.Command{
		Use: "doctor", Short: "Check this host and its home, before the first start or while the manager runs",
		Args: cobra.NoArgs,
		Long: `Checks config.toml, permissions, disk space and latency, the clock, ports, the other members and
their stalls, nodeos and its configuration, the chain id, the signing and finalizer keys, jobs, backup
repositories and a reader's store. Each line has the measured value and, for a problem, the fix. A
check that could not be made is "unknown" and says why. An item of the install guide's production
checklist that is not set up is "missing", which never changes the exit code. A terminal shows what is
not ok and counts the rest; a pipe or a file gets every check.

Run it on every host. When run as root, it checks as the home's owner. It is safe on the holder: it
tests nodeos' configuration only while this member's node is down. Until the node is in sync, keys
and permissions can only be checked through --chain-api.

The exit code is 1 if a check failed, and with --strict also after a warning or a check that could
not be made. The "deletion" check affects it only if a bucket's rule destroys data.`,
		Example: "roundtable doctor\nroundtable doctor --chain-api https://api.example.org\n" +
			"roundtable doctor --home /var/lib/roundtable --strict --output json",
	}, func(cmd *cobra.Command, _ []string, con *console) (err error) {
		if err := checkHomeLink(homeOf(cmd)); err != nil {
			return err
		}
		o, err := doctorOptions(cmd.Context(), con, homeOf(cmd))
		if err != nil {
			return err
		}
		if chainAPI != "" {
			if o.ChainAPI, err = nodeapi.NewRemote(chainAPI, chainAPITimeout); err != nil {
				return exit.Usagef("for example: --chain-api https://api.example.org", "--chain-api is not an http or https URL")
			}
			defer o.ChainAPI.Close()
		}
		if err := becomeOwner(o.Home); err != nil {
			return err
		}
		ctx, stop := interruptible(cmd)
		defer stop()
		report := doctor.Examine(ctx, o)
		if ctx.Err() != nil {
			return exit.New(exit.Failed, "interrupted before all checks were made", "")
		}
		clusterSelectorOf(cmd).rewriteFixes(report.Checks)
		return showReport(con, report, strict, quiet)
	})
	f := cmd.Flags()
	f.StringVar(&chainAPI, "chain-api", "", "`URL` of a chain API, to check keys while the node is not in sync")
	f.BoolVar(&strict, "strict", false, "exit with 1 unless every check was made and passed")
	f.BoolVarP(&quiet, "quiet", "q", false,
		"print only warnings and failures, and with --strict what was not checked")
	return cmd
}

// doctorOptions gathers information that only root can read: the other instances, their nodes, and the service's
// variables.
func doctorOptions(ctx context.Context, con *console, home string) (o doctor.Options, err error) {
	o = doctor.Options{Host: doctor.ThisHost(), Repository: diagnoseRepository}
	if o.Home, err = fsutil.Abs(home); err != nil {
		return o, err
	}
	o.Environment = con.environment.WithRunning(ctx, o.Host, o.Home)
	nodes, hidden, findErr := o.Host.Nodes()
	o.Host.Nodes = func() ([]running.Node, int, error) { return nodes, hidden, findErr }
	o.Neighbors, err = setup.FindNeighbors(con.root, o.Home)
	return o, err
}

func showReport(con *console, r doctor.Report, strict, quiet bool) error {
	err := con.showValue(r, func(w *term.Printer) {
		if quiet {
			r.PrintProblems(w, strict)
		} else {
			r.Print(w)
		}
	})
	if err != nil {
		return err
	}
	if r.Fails(strict) {
		return exit.New(exit.Failed, "", "")
	}
	return nil
}

// diagnoseRepository runs "backup check" on a repository.
func diagnoseRepository(ctx context.Context, name string, r config.Repository) (doctor.Check, store.DeletionFinding) {
	ctx, cancel := context.WithTimeout(ctx, repositoryTimeout)
	defer cancel()
	v := checkRepository(ctx, configuredRepository(name, r))
	return diagnoseAccess(v, r.ReadOnly), v.Deletion
}

func diagnoseAccess(v repositoryCheck, readOnly bool) doctor.Check {
	switch {
	case v.Problem != "":
		return doctor.Check{Status: doctor.Failed, Detail: v.Problem, Fix: v.Hint}
	case len(v.Unused) > 0:
		return doctor.Check{
			Status: doctor.Warning, Fix: "correct or remove them",
			Detail: "these variables in its env_file have no effect: " + strings.Join(v.Unused, ", "),
		}
	}
	access := "written, read and listed"
	if readOnly {
		access = "read and listed"
	}
	return doctor.Check{
		Status: doctor.OK,
		Detail: fmt.Sprintf("%s can be %s, and has %s", v.URL, access, view.Plural(v.Backups, "backup")),
	}
}
