package main

import (
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cluster/hostloss"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/cmd/roundtable/target"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/netutil"
	"roundtable/internal/security"
	"roundtable/node/attach"
	"roundtable/node/finalizer"
)

type detachOptions struct {
	home, nodeos                  string
	keep, noSigner, allowOneStart bool
}

func detachCommand() *cobra.Command {
	var o detachOptions
	c := interactive(&cobra.Command{
		Use:   "detach",
		Short: "Undo attach: restore nodeos' unit, container or scripts, config.ini and production",
		Long: `Undoes "roundtable attach". The cluster produces until the end of your producer's window, then the
old node starts with its old configuration.

Before it asks, it checks that the old node could start, receive blocks and sign for every account,
and shows how its configuration differs from the running one.

The command succeeds once the old node has signed a block or, if your next window is far away, is
ready to sign. Otherwise production goes back to the cluster. The manager's home is renamed, not
deleted. The command is safe to rerun if interrupted.`,
		Example: "roundtable detach\nroundtable detach --keep-production",
		Args:    cobra.NoArgs,
	}, func(cmd *cobra.Command, _ []string, con *console) error {
		if err := checkMemberHost(cmd); err != nil {
			return err
		}
		o.home = homeOf(cmd)
		return explainAttach(runDetach(cmd.Context(), con, o))
	})
	addHomeFlag(c)
	f := withYes(c).Flags()
	f.BoolVar(&o.keep, "keep-production", false,
		"leave production with the other members; the old node stays stopped because it has the key")
	f.BoolVar(&o.noSigner, "confirm-no-signer", false,
		"confirm that the cluster has yielded or is stopped, and that no other node signs, if this host cannot tell")
	f.BoolVar(&o.allowOneStart, "allow-one-start-options", false,
		"start the old node even if an option meant for a single start, such as --delete-all-blocks, may apply again")
	f.StringVar(&o.nodeos, "nodeos", "",
		"the `PATH` of the nodeos that the old node runs, if it has changed since attach")
	return c
}

func runDetach(ctx context.Context, con *console, o detachOptions) error {
	home, err := fsutil.Abs(o.home)
	if err != nil {
		return err
	}
	r, err := attach.ReadRecord(home)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		hint := "to select another home: roundtable detach --home DIR, or --instance NAME"
		if setup.IsComplete(home) {
			hint = "its manager was set up by roundtable init; to take it out of its cluster: roundtable members remove ID; " +
				"to go back to plain nodeos, see \"Go back to plain nodeos\" in the manual"
		}
		return exit.New(exit.Failed, "no node was attached here: "+filepath.Join(home, attach.RecordName)+" is missing", hint)
	case err != nil:
		return err
	case r.Manager.Start == "" && os.Geteuid() != 0:
		return exit.Usagef("run it as root: sudo roundtable detach", "only root can change services")
	}
	steps, done, err := newSteps(con, home)
	if err != nil {
		return err
	}
	defer done()
	steps.AllowOneStart = o.allowOneStart
	steps.NoSigner = o.noSigner
	if err := chooseOldProgram(steps, r, o.nodeos); err != nil {
		return err
	}
	items, err := steps.PlanDetach(ctx, r, o.keep)
	if err != nil {
		return err
	}
	text := "- " + strings.Join(append(items, caKeyWarning(ctx, home)...), "\n- ")
	if con.yes {
		con.printf("%s", text)
	}
	question := func() (string, error) { return text + "\nNothing has changed yet. Continue?", nil }
	if err := con.confirm("detach nodeos", question); err != nil {
		return err
	}
	steps.NoSigner = o.noSigner || othersYielded(ctx, r)
	program := r.Program
	image := r.Image
	to := ""
	result := "The old node is running again, with its old configuration."
	if r.Step == attach.Preparing {
		result = "The old node is left as it is."
	}
	err = withLock(ctx, steps, func(ctx context.Context) (err error) {
		if r, err = attach.ReadRecord(home); err != nil { // another run may have changed it before we took the lock
			return err
		}
		r.Program = program
		r.Image = image
		to, err = steps.Detach(ctx, r, o.keep)
		return err
	}, home, r.Data)
	if err != nil {
		return err
	}
	if r.Step == attach.Kept {
		con.printf("The cluster continues without this host, and the old node stays stopped.")
		con.printf("To start it, run roundtable yield on a member, then here: roundtable detach --home %s",
			hint.Quote(to))
		return nil
	}
	con.out.Line("%s The manager's home is kept: %s", result, to)
	if files := keyFilesIn(to); len(files) > 0 {
		con.printf("That folder still contains secret keys, in: %s", strings.Join(files, ", "))
	}
	if r.Relay {
		con.printf("If your proxy uses a public API that you added, or checks /v1/health, point it back at nodeos.")
	}
	return nil
}

// caKeyWarning returns a line for the question if the other members would be left without the CA key.
func caKeyWarning(ctx context.Context, home string) []string {
	const limit = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if _, err := os.Stat(security.InHome(home).CAKey); err != nil {
		return nil
	}
	var o wire.Overview
	cl, err := socketClient(home)
	if err == nil {
		o, _ = cl.Overview(ctx) // without an answer, the line says that it is not known
	}
	return describeCAKeyLoss(o)
}

// describeCAKeyLoss says what the departure of a member that has the CA key means for the others.
func describeCAKeyLoss(o wire.Overview) []string {
	const effect = "Without it, the others can neither renew their certificates nor admit a host: " +
		"first copy tls/ca.key to one of them."
	switch {
	case len(o.Members) == 0:
		return []string{"This member has the CA key, and may be the only one. " + effect}
	case len(o.Members) > 1 && hostloss.LastWithCAKey(o) == o.Member:
		return []string{o.Member + " takes the only CA key along. " + effect}
	}
	return nil
}

// keyFilesIn finds the non-empty key files in a home by their default names. With keosd, or on a relay, the home has no
// producer key.
func keyFilesIn(home string) (found []string) {
	patterns := []string{
		"keys", "keys.retained-*", finalizer.File, "*.key", "replaced/keys.*", "replaced/" + finalizer.File + ".*",
	}
	tlsKeys := []string{"*.key", "key.pem", security.NextKeyFile("ca.key"), security.LastCAKeyFile("ca.key"), security.NextKeyFile("key.pem")}
	for _, folder := range []string{"tls/", "replaced/tls.*/"} {
		for _, name := range tlsKeys {
			patterns = append(patterns, folder+name)
		}
	}
	for _, pattern := range patterns {
		names, _ := fs.Glob(os.DirFS(home), pattern) // the patterns are valid
		for _, name := range names {
			info, err := os.Lstat(filepath.Join(home, name))
			if err == nil && info.Mode().IsRegular() && info.Size() > 0 {
				found = append(found, name)
			}
		}
	}
	return found
}

// othersYielded reports whether this member's former cluster has given up production to an outside node. It uses the
// health endpoint, since a former member has no credentials. On error it returns false, so the cluster is assumed to
// sign.
func othersYielded(ctx context.Context, r *attach.Record) bool {
	if !r.Others || len(r.APIs) == 0 {
		return false
	}
	cfg, err := target.TLSConfig(security.InHome(r.Home).CA)
	return err == nil && allYielded(ctx, cfg, r.APIs)
}

// allYielded reports whether at least one member says that production was given up, and none denies it. On error a
// member neither confirms nor denies: a yield is committed, so one member's word proves it.
func allYielded(ctx context.Context, cfg *tls.Config, urls []string) (confirmed bool) {
	direct := &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true} // as between members: no proxy
	race := netutil.AskRace[string, *client.Response]{
		Members: urls,
		Ask: func(ctx context.Context, url string) *client.Response {
			cl, err := client.New(client.Config{Servers: []string{url}, TLS: cfg, Transport: direct, Direct: true})
			if err != nil {
				return nil
			}
			resp, _ := cl.Do(ctx, http.MethodGet, "/health/yielded", nil) // nil on failure
			return resp
		},
	}
	for resp := range race.Answers(ctx) {
		if resp == nil {
			continue
		}
		if resp.Status != http.StatusOK {
			return false
		}
		confirmed = true
	}
	return confirmed && ctx.Err() == nil
}
