package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/hint"
)

func configEditCommand() *cobra.Command {
	return followingRollout(remote(&cobra.Command{
		Use: "edit", Short: "Edit the config.ini lines that all nodes share", Args: cobra.NoArgs,
		Long: `Opens the overlay, the config.ini lines for every node, in $VISUAL or $EDITOR. It then shows the
difference, asks, and follows the rollout to one node after another. If somebody else has changed the
overlay meanwhile, nothing is stored, and your version stays in a file. Needs the admin role.

Keys, scripts and config.toml are not part of it: see "roundtable home export".`,
		Example: "roundtable config edit",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		if !con.canConfirm() {
			return exit.Usagef("add --yes, or use: roundtable config set --overlay FILE", "config edit needs a terminal")
		}
		current, _, err := overlayVersions(cmd.Context(), cl)
		if err != nil {
			return err
		}
		file, err := editText(cmd.Context(), con, current.Overlay)
		if err != nil {
			return err
		}
		text, err := readOverlay(file, nil)
		stored := false
		if err == nil {
			stored, err = replaceOverlay(cmd, con, cl, current, text)
		}
		if err != nil && !stored {
			con.err.Line("your version is in %s", hint.Quote(file))
			return err
		}
		return errors.Join(err, os.Remove(file))
	}))
}

// followingRollout adds the flags of a command that asks, and then waits by default.
func followingRollout(cmd *cobra.Command) *cobra.Command {
	wait := withYes(withWait(cmd, rollingWaitTimeout)).Flag("wait")
	wait.Usage = "follow the rollout; --wait=false returns once the change is stored"
	wait.DefValue = "true"
	_ = wait.Value.Set("true") // a valid value
	return cmd
}

// overlayVersions returns the current version of the overlay, and all known ones, newest first.
func overlayVersions(ctx context.Context, cl *client.Client) (current wire.Overlay, all []wire.Overlay, err error) {
	if all, err = cl.Overlays(ctx); err != nil {
		return current, nil, err
	}
	if len(all) == 0 {
		return current, nil, errors.New("the manager lists no version of the overlay")
	}
	return all[0], all, nil
}

// editText lets the user edit a text, and returns the file that has the result.
func editText(ctx context.Context, con *console, text string) (path string, err error) {
	f, err := os.CreateTemp("", "roundtable-overlay-*.ini")
	if err != nil {
		return "", err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	name := cmp.Or(con.getenv("VISUAL"), con.getenv("EDITOR"), "vi")
	editor := exec.CommandContext(ctx, "sh", "-c", name+` "$1"`, "sh", f.Name()) // the variable may have arguments
	editor.Stdin = con.stdin
	editor.Stdout = con.stderr // stdout may be meant for a program
	editor.Stderr = con.stderr
	if err := editor.Run(); err != nil {
		keepIfEdited(con, f.Name(), text)
		return "", exit.New(exit.Failed, fmt.Sprintf("nothing was changed, because the editor %s failed: %v", name, err),
			"name another one in the variable EDITOR")
	}
	return f.Name(), nil
}

// keepIfEdited removes a file that still has its original text. An editor may fail after the user has saved.
func keepIfEdited(con *console, path, original string) {
	if saved, err := os.ReadFile(path); err == nil && string(saved) == original {
		_ = os.Remove(path) // the editor's failure matters more
		return
	}
	con.err.Line("your version is in %s", hint.Quote(path))
}

// replaceOverlay shows what a text changes in the current overlay, asks, and stores it unless that is outdated by then.
func replaceOverlay(
	cmd *cobra.Command, con *console, cl *client.Client, current wire.Overlay, text string,
) (stored bool, err error) {
	if strings.TrimSpace(text) == strings.TrimSpace(current.Overlay) {
		return false, con.showLine(current, "nothing was changed")
	}
	if _, err := nodeargs.ParseINI(text); err != nil {
		return false, exit.New(exit.Failed, "nothing was changed: "+err.Error(), "write each line as: option = value")
	}
	shown := nodeargs.Difference(current.Overlay, text).String()
	err = con.confirm("change the overlay", func() (string, error) {
		printDifference(con.err, cmp.Or(shown, "only comments, spaces or the order of the lines"))
		return "Apply this to all nodes, one after another?", nil
	})
	if err != nil {
		return false, err
	}
	patch := wire.ConfigPatch{Overlay: &text, OverlayRevision: &current.Revision}
	send := func(ctx context.Context, opts ...client.Option) (wire.ConfigSet, error) {
		v, err := cl.UpdateSettings(ctx, patch, opts...)
		refusal, refused := errors.AsType[*client.Error](err)
		if refused && refusal.Confirm != "" && strings.HasSuffix(refusal.Message, ":\n"+shown) { // just agreed to
			v, err = cl.UpdateSettings(ctx, patch, append(opts, client.Confirm(refusal.Confirm))...)
		}
		stored = err == nil
		return v, err
	}
	err = setConfig(cmd, con, cl, send, []string{"overlay"})
	return stored, err
}

func configHistoryCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "history [REVISION]", Short: "List the last versions of the overlay, or print one", Args: cobra.MaximumNArgs(1),
		Long:    "The cluster keeps the last ten versions of the overlay. Needs the admin role.",
		Example: "roundtable config history\nroundtable config history 812",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if len(args) == 0 {
			return get(cmd.Context(), con, cl.Overlays, view.Overlays)
		}
		_, all, err := overlayVersions(cmd.Context(), cl)
		if err != nil {
			return err
		}
		v, err := findOverlay(all, args[0])
		if err != nil {
			return err
		}
		return con.showValue(v, func(w *term.Printer) { w.Raw("", v.Overlay) })
	})
}

func findOverlay(all []wire.Overlay, revision string) (wire.Overlay, error) {
	i := slices.IndexFunc(all, func(v wire.Overlay) bool { return strconv.FormatUint(v.Revision, 10) == revision })
	if i < 0 {
		return wire.Overlay{}, exit.New(exit.Failed, fmt.Sprintf("the cluster has no revision %q of the overlay", revision),
			"list them with: roundtable config history")
	}
	return all[i], nil
}

func configRevertCommand() *cobra.Command {
	return followingRollout(remote(&cobra.Command{
		Use: "revert REVISION", Short: "Put an earlier version of the overlay back", Args: cobra.ExactArgs(1),
		Long: `Stores a version from "roundtable config history" again, as a new revision. Like "roundtable config edit",
it shows the difference, asks, and follows the rollout. Needs the admin role.`,
		Example: "roundtable config revert 812",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		current, all, err := overlayVersions(cmd.Context(), cl)
		if err != nil {
			return err
		}
		earlier, err := findOverlay(all, args[0])
		if err != nil {
			return err
		}
		_, err = replaceOverlay(cmd, con, cl, current, earlier.Overlay)
		return err
	}))
}

func configINICommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "ini [MEMBER]", Short: "Show the config.ini that a member's node was started with",
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: firstArg(completeMembers),
		Long: `Shows the file that the manager has built from the member's nodeos.ini, the overlay and its own lines.
Values that may be secret are hidden. On a member's host, MEMBER defaults to that member. Needs the
operate role.`,
		Example: "roundtable config ini\nroundtable config ini m2",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		member, err := namedOrLocalMember(cmd.Context(), args, cl)
		if err != nil {
			return err
		}
		files, err := cl.Support(cmd.Context(), member)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(files, func(f wire.SupportFile) bool { return f.Name == "config.ini" })
		switch {
		case i < 0:
			return exit.New(exit.Failed, member+" is a witness: it has no node", "name a member that has one")
		case files[i].Problem != "":
			return exit.New(exit.Failed, member+" cannot read its node's config.ini: "+files[i].Problem,
				"the manager writes it when it first starts the node; see: roundtable status")
		}
		return con.showValue(files[i], func(w *term.Printer) { w.Raw("", files[i].Text) })
	})
}
