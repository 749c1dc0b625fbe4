package main

import (
	"fmt"
	"io"
	"os"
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
	"roundtable/internal/textfile"
)

func configCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "config", Short: "Edit the settings that all nodes share, or check a member's own", Args: onlyArgs(),
		Example: "roundtable config edit\nroundtable config show\nroundtable config set slots=6\nroundtable config check",
		Long: `A few settings are shared by all members and stored in the cluster. Everything else is in each
member's config.toml, which these commands never change: edit the file, check it, and apply it with
"roundtable reload".`,
		RunE: showHelp,
	}
	cmd.AddGroup(&cobra.Group{ID: "cluster", Title: "The cluster's settings:"},
		&cobra.Group{ID: "file", Title: "A member's own files:"})
	for _, c := range []*cobra.Command{
		configGetCommand(), configSetCommand(), configEditCommand(), configHistoryCommand(), configRevertCommand(),
	} {
		c.GroupID = "cluster"
		cmd.AddCommand(c)
	}
	for _, c := range []*cobra.Command{configCheckCommand(), configINICommand()} {
		c.GroupID = "file"
		cmd.AddCommand(c)
	}
	return cmd
}

// setting is one key of GET /cluster/config.
type setting struct{ key, value string }

func settingsOf(c wire.ClusterConfig) []setting {
	return []setting{
		{"cluster", c.Cluster}, {"chain_id", c.ChainID}, {"producers", strings.Join(c.Producers, ",")},
		{"slots", strconv.FormatUint(c.Slots, 10)}, {"fixed_lease", strconv.FormatBool(c.FixedLease)},
		{"maintenance", strconv.FormatBool(c.Maintenance)}, {"overlay", c.Overlay}, {"take_over", strconv.FormatBool(c.TakeOver)},
	}
}

func (s setting) print(w *term.Printer) {
	if s.key != "overlay" || s.value == "" {
		w.Line("%-12s%s", s.key, view.OrDash(s.value))
		return
	}
	w.Line("%s", s.key)
	w.Raw("    ", s.value)
}

func configGetCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "get [KEY]", Aliases: []string{"show", "list"}, Short: "Show one or all cluster settings", Args: cobra.MaximumNArgs(1),
		ValidArgs: settingKeys, Example: "roundtable config get\nroundtable config get slots",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		var raw []byte
		c, err := cl.Settings(cmd.Context(), client.RawBody(&raw))
		if err != nil {
			return err
		}
		list := settingsOf(c)
		if len(args) == 0 {
			return con.show(raw, func(w *term.Printer) {
				for _, s := range list {
					s.print(w)
				}
				view.Rollout(w, c)
			})
		}
		for _, s := range list {
			if s.key == args[0] {
				return con.showValue(s.value, func(w *term.Printer) { w.Raw("", s.value) })
			}
		}
		return unknownSetting(args[0])
	})
}

var settingKeys = []string{
	"cluster", "chain_id", "producers", "slots", "fixed_lease", "maintenance", "overlay", "take_over",
}

// settingOfFileKey maps config.toml keys to the corresponding cluster settings.
var settingOfFileKey = map[string]string{
	"cluster.name": "cluster", "cluster.producers": "producers",
	"lease.slots": "slots", "lease.fixed": "fixed_lease",
}

func unknownSetting(key string) error {
	if own, ok := settingOfFileKey[key]; ok {
		return exit.Usagef("that is its name in config.toml; the cluster's setting is "+own, "no setting %q", key)
	}
	if strings.Contains(key, ".") {
		return exit.Usagef("SECTION.KEY settings are in each member's config.toml; after editing it, run: roundtable reload",
			"no setting %q in the cluster", key)
	}
	return exit.Usagef("available: "+strings.Join(settingKeys, ", "), "no setting %q", key)
}

func configSetCommand() *cobra.Command {
	overlay := ""
	takeOver := false
	cmd := withWait(remote(&cobra.Command{
		Use: "set [KEY=VALUE...]", Short: "Change cluster settings",
		Long: `Changes cluster settings atomically. Needs the admin role. The keys are:

  producers    the accounts that the cluster signs for, separated by commas; change them in every
               member's config.toml first
  slots        4 to 14: how far the lease may reach; each slot above 4 adds one to the reserve
  fixed_lease  true or false: whether the lease always reaches that far
  chain_id     the chain that the cluster is bound to

A larger reserve helps if several disks stall at once, but a failover loses every slot in it. A
fixed lease loses the most on hosts that stall. Change chain_id after a first start with the wrong
data; at least one node must be on the new chain. That discards the old chain's record of slots, so
the command asks first if there is one.

--overlay replaces the config.ini lines for every node. They override each node's own template, and a
rollout applies them to one node after another. If that would drop a line of the present overlay, or
an entry of a list in a template, the command shows the difference and asks first. With --take-over,
production moves after a rollout to the member whose node was restarted last.

Only a change to the overlay takes time. With --wait, the exit code is 0 once every node runs with
the new overlay, and 1 if the rollout fails or cannot start.`,
		Example: "roundtable config set slots=5\n" +
			"roundtable config set producers=alice,bob\n" +
			"roundtable config get overlay > overlay.ini\n" +
			"roundtable config set --overlay overlay.ini --wait\nroundtable config set --take-over=false",
		ValidArgs: []string{"producers=", "slots=", "fixed_lease=", "chain_id="},
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		patch, keys, err := parseSettings(args)
		if err != nil {
			return err
		}
		if cmd.Flags().Changed("overlay") {
			text, err := readOverlay(overlay, con.stdin)
			if err != nil {
				return exit.Usagef("specify a file of config.ini lines", "--overlay: %v", err)
			}
			patch.Overlay = &text
			keys = append(keys, "overlay")
		}
		if cmd.Flags().Changed("take-over") {
			patch.TakeOver = &takeOver
			keys = append(keys, "take_over")
		}
		if len(keys) == 0 {
			return exit.Usagef("example: roundtable config set slots=6", "nothing to set")
		}
		return setConfig(cmd, con, cl, bind(cl.UpdateSettings, patch), keys)
	}), rollingWaitTimeout)
	cmd.Flags().StringVar(&overlay, "overlay", "",
		"`FILE` of config.ini lines for every node, - for stdin; an empty file clears the overlay")
	cmd.Flags().BoolVar(&takeOver, "take-over", false, "after a rollout, move production to the last restarted member")
	return withDropsYes(cmd)
}

// setConfig changes the settings. With --wait, it waits until a new overlay (shared config.ini lines) is rolled out.
// keys lists the settings that send changes.
func setConfig(cmd *cobra.Command, con *console, cl *client.Client, send request[wire.ConfigSet], keys []string) error {
	hasOverlay := slices.Contains(keys, "overlay")
	changed := func(w *term.Printer, v wire.ConfigSet) {
		for _, s := range settingsOf(v.Config) {
			switch {
			case s.key == "overlay" && v.Difference != "":
				w.Line("overlay")
				printDifference(w, v.Difference)
			case slices.Contains(keys, s.key):
				s.print(w)
			}
		}
		if v.Difference == "" { // otherwise it has already named the dropped lines
			view.Warning(w, v.Warning)
		}
	}
	send = confirmingDrops(con, send)
	if !hasOverlay || !shouldWait(cmd) {
		return change(cmd.Context(), con, send, func(w *term.Printer, v wire.ConfigSet) {
			changed(w, v)
			if hasOverlay {
				view.Rollout(w, v.Config)
			}
		})
	}
	w, ctx, stop := newWaiter(cmd, con, cl)
	defer stop()
	v, err := send(ctx)
	if err != nil {
		return explainUnconfirmed(err, "roundtable config get")
	}
	if con.human() {
		changed(con.out, v)
	}
	if v.Config.Rollout == nil {
		return errNoRolloutStatus
	}
	// A revision is the raft log index of its change, so a revision above v.Index belongs to a later change.
	r, err := awaitRollout(ctx, w, min(v.Config.Rollout.Revision, v.Index))
	if err != nil {
		return err
	}
	v.Config = r.config
	return con.showValue(v, r.summary)
}

// parseSettings parses KEY=VALUE arguments. keys lists the settings that they change.
func parseSettings(args []string) (patch wire.ConfigPatch, keys []string, err error) {
	for _, arg := range args {
		key, value, ok := strings.Cut(arg, "=")
		if slices.Contains(keys, key) {
			return patch, nil, exit.Usagef("", "%s is set twice", key)
		}
		keys = append(keys, key)
		switch {
		case !ok:
			return patch, nil, exit.Usagef("example: roundtable config set slots=6", "%q is not KEY=VALUE", arg)
		case key == "producers":
			patch.Producers = new(strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' }))
		case key == "slots":
			n, err := strconv.ParseUint(value, 10, 32)
			if err != nil {
				return patch, nil, exit.Usagef("for example: slots=6", "slots must be a number, not %q", value)
			}
			patch.Slots = &n
		case key == "fixed_lease":
			if value != "true" && value != "false" {
				return patch, nil, exit.Usagef("example: fixed_lease=true", "fixed_lease must be true or false, not %q", value)
			}
			patch.FixedLease = new(value == "true")
		case key == "overlay":
			return patch, nil, exit.Usagef("roundtable config set --overlay FILE", "the overlay is read from a file")
		case key == "take_over":
			return patch, nil, exit.Usagef("roundtable config set --take-over, or --take-over=false", "take_over is a flag")
		case key == "maintenance":
			return patch, nil, exit.Usagef("use: roundtable maintenance on|off", "config set does not change maintenance")
		case key == "chain_id":
			patch.ChainID = new(strings.ToLower(value))
		case key == "cluster":
			return patch, nil, exit.Usagef("it is the cluster's identity", "%s cannot be changed", key)
		default:
			return patch, nil, unknownSetting(key)
		}
	}
	return patch, keys, nil
}

// readOverlay reads config.ini lines from file, or from in if file is "-", as clean UTF-8 with LF.
func readOverlay(file string, in io.Reader) (string, error) {
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return "", err
		}
		defer f.Close()
		in = f
	}
	text, err := textfile.ReadAll(in, file) // the server enforces the overlay's size limit
	if err != nil {
		return "", err
	}
	lines := textfile.UnixLines(string(text))
	if err := nodeargs.CheckINI(lines); err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return strings.ToValidUTF8(nodeargs.CleanINI(lines), "?"), nil // only comments can still have invalid bytes
}
