package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/view"
	"roundtable/node/versions"
)

func upgradeCommand() *cobra.Command {
	var req wire.UpgradeRequest
	var rowText string
	cmd := withYes(withWait(remote(&cobra.Command{
		Use: "upgrade TAG", Short: "Upgrade nodeos member by member without missing a slot", Args: oneTag,
		Long: `Installs the nodeos version TAG on every member, from "roundtable node stage" or the source in
[upgrade] of config.toml. It then switches the nodes one by one, as "roundtable restart --rolling"
does. The switch starts immediately, or when the condition of --at-block, --feature or --row is met. A
downgrade works the same way.

No node is stopped until all members have the new version. A node that does not come back returns to
its previous version. If the new version may be unable to read a node's state, that member takes a
chain snapshot before it switches, and keeps the snapshot for a rollback. The last good node waits
until another one has signed a window with the new version, and has run it for upgrade.min_ready.
A crash fails the upgrade.

Needs the operate role. Prints the operation's ID and returns; --wait waits for the operation to
finish.

To finalize an upgrade of Roundtable itself, see "roundtable cluster-version".`,
		Example: "roundtable upgrade v1.2.3 --wait\nroundtable upgrade v1.2.3 --at-block 412345678 --yes\n" +
			"roundtable upgrade v1.2.3 --row eosio/eosio/global//nodeos=v1.2.3 --undo all\n" +
			"roundtable upgrade v2.0.0 --at-block 412345678 --hard-fork",
		ValidArgsFunction: firstArg(completeVersions),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		req.Tag = args[0]
		if cmd.Flags().Changed("at-block") && req.AtBlock == 0 {
			return exit.Usagef("to upgrade now, leave --at-block out", "there is no block 0")
		}
		if req.HardFork && req.AtBlock == 0 {
			return exit.Usagef("add --at-block N, the block at which all nodes switch", "a hard fork needs a block number")
		}
		if rowText != "" {
			row, err := parseRow(rowText)
			if err != nil {
				return err
			}
			req.Row = &row
		}
		if err := con.confirm("upgrade to "+args[0], func() (string, error) {
			return upgradePrompt(cmd.Context(), cl, req, rowText)
		}); err != nil {
			return err
		}
		return start(cmd, con, cl, bindWithDowntime(con, cl.Upgrade, &req, &req.AcceptDowntime))
	}), rollingWaitTimeout))
	f := cmd.Flags()
	f.Uint32Var(&req.AtBlock, "at-block", 0,
		"start when the head reaches block `N`; with --hard-fork, switch all nodes at that block")
	f.StringVar(&req.Feature, "feature", "", "start when this protocol feature (`NAME` or digest) activates")
	f.StringVar(&rowText, "row", "",
		"start when a table `ROW` matches CODE/SCOPE/TABLE/KEY/FIELD=VALUE; an empty KEY means the first row")
	f.StringVar(&req.SHA256, "sha256", "",
		"SHA-256 checksum of the download (default: taken from the release's checksum file, and shown)")
	f.BoolVar(&req.HardFork, "hard-fork", false, "stop all nodes at the block, switch them together, then resume production")
	f.StringVar(&req.Undo, "undo", "",
		"what to roll back if a node fails: member (only that node; the default) or all (every upgraded node)")
	f.BoolVar(&req.Snapshot, "snapshot", false, "take chain snapshots even if the new version can read the state")
	f.StringSliceVar(&req.Members, "members", nil, "upgrade only the members `ID,ID` (default: all members with a node)")
	addRollingFlags(cmd, &req.Limit, &req.Queue)
	completeFlag(cmd, "members", completeMembers)
	completeFlag(cmd, "undo", oneOf(wire.UndoMember, wire.UndoAll))
	return cmd
}

// mistakenSubcommands maps words that look like subcommands of upgrade to the real commands.
var mistakenSubcommands = map[string]string{
	"finalize": "cluster-version finalize",
	"finalise": "cluster-version finalize",
	"status":   "operations",
	"list":     "operations",
	"show":     "operations",
	"cancel":   "operations cancel ID",
	"abort":    "operations cancel ID",
	"help":     "upgrade --help",
}

// oneTag accepts exactly one argument, a nodeos version tag.
func oneTag(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		if meant, ok := mistakenSubcommands[strings.ToLower(args[0])]; ok {
			return exit.Usagef("did you mean: roundtable "+meant+"?", "upgrade takes a version of nodeos, not %q", args[0])
		}
	}
	return cobra.ExactArgs(1)(cmd, args)
}

func parseRow(text string) (wire.TableRow, error) {
	path, value, ok := strings.Cut(text, "=")
	parts := strings.Split(path, "/")
	namesField := len(parts) == 5 && parts[0] != "" && parts[2] != "" && parts[4] != ""
	if !ok || !namesField {
		return wire.TableRow{}, exit.Usagef("for example: --row eosio/eosio/global//nodeos=v1.2.3",
			"--row %q is not CODE/SCOPE/TABLE/KEY/FIELD=VALUE", text)
	}
	return wire.TableRow{Code: parts[0], Scope: parts[1], Table: parts[2], Key: parts[3], Field: parts[4], Value: value}, nil
}

// upgradePrompt returns the confirmation prompt for an upgrade. row is the text of --row.
func upgradePrompt(ctx context.Context, cl *client.Client, req wire.UpgradeRequest, row string) (string, error) {
	o, err := cl.Overview(ctx)
	if err != nil {
		return "", err
	}
	var nodes, current []string
	for _, m := range o.Members {
		if m.Role == wire.RoleWitness || (len(req.Members) > 0 && !slices.Contains(req.Members, m.ID)) {
			continue
		}
		nodes = append(nodes, m.ID)
		version := m.NodeVersion
		if m.Home != nil && m.Home.RunsTag != versions.Genesis { // that tag says nothing about the version
			version = cmp.Or(m.Home.RunsTag, version)
		}
		version = view.OrDash(version)
		if !slices.Contains(current, version) {
			current = append(current, version)
		}
	}
	when := "now"
	switch {
	case req.AtBlock != 0:
		when = fmt.Sprintf("at block %d", req.AtBlock)
	case req.Feature != "":
		when = "when " + req.Feature + " is activated"
	case row != "":
		when = "when the table matches " + row
	}
	how := "one after another, the holder last"
	if req.HardFork {
		how = "all at once; production pauses meanwhile"
	}
	return fmt.Sprintf("Upgrade nodeos on %s of %s from %s to %s, %s, %s?", strings.Join(nodes, ", "),
		view.OrDash(o.Cluster), strings.Join(current, ", "), req.Tag, when, how), nil
}
