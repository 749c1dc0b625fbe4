package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
	"roundtable/textfile"
)

func (a *app) configCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "config", Short: "Manage cluster-wide settings", Args: only(), Example: "roundtable config show\nroundtable config set slots=6",
		Long: `Settings that all members share. A member's own settings are in its config.toml.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.configGetCommand(), a.configSetCommand(), a.configCheckCommand())
	return cmd
}

// setting is one key of GET /cluster/config.
type setting struct{ key, value string }

func settingsOf(c api.ClusterConfig) []setting {
	return []setting{
		{"cluster", c.Cluster}, {"chain_id", c.ChainID}, {"producers", strings.Join(c.Producers, ",")}, {"slots", strconv.FormatUint(c.Slots, 10)},
		{"maintenance", strconv.FormatBool(c.Maintenance)}, {"overlay", c.Overlay}, {"take_over", strconv.FormatBool(c.TakeOver)},
	}
}

// print shows a setting; one of several lines below its key.
func (s setting) print(w *printer) {
	if s.key != "overlay" || s.value == "" {
		w.line("%-12s%s", s.key, dash(s.value))
		return
	}
	w.line("%s", s.key)
	w.raw("    ", s.value)
}

// printRollout shows whether all nodes have the overlay, and which nodes wait.
func printRollout(w *printer, c api.ClusterConfig) {
	switch r := c.Rollout; {
	case r != nil && r.Discarded != "":
		w.line("%s", yellow("the last overlay failed and was discarded; see: roundtable operations "+r.Discarded))
	case r != nil && r.State == operations.RolloutApplied:
	case r != nil && (r.State == operations.RolloutBlocked || r.State == operations.RolloutFailed):
		w.line("%s", yellow("not every node runs its configuration: "+r.Reason+"; see: roundtable rollout --help"))
	case len(c.Waiting) > 0:
		w.line("%s", yellow("a rollout of the configuration is due on "+strings.Join(c.Waiting, ", ")+"; see: roundtable operations"))
	case c.Pending:
		w.line("%s", yellow("not all nodes have the overlay yet: a rollout begins automatically a few seconds after the last change, unless "+
			"this one failed before; see: roundtable operations"))
	}
}

func (a *app) configGetCommand() *cobra.Command {
	return a.asks(&cobra.Command{
		Use: "get [KEY]", Aliases: []string{"show", "list"}, Short: "Show one or all cluster settings", Args: cobra.MaximumNArgs(1),
		ValidArgs: settingKeys, Example: "roundtable config get\nroundtable config get slots",
		RunE: func(cmd *cobra.Command, args []string) error {
			var c api.ClusterConfig
			raw, err := a.call(cmd.Context(), http.MethodGet, "/cluster/config", nil, &c)
			if err != nil {
				return err
			}
			list := settingsOf(c)
			if len(args) == 0 {
				return a.show(raw, func(w *printer) {
					for _, s := range list {
						s.print(w)
					}
					printRollout(w, c)
				})
			}
			for _, s := range list {
				if s.key == args[0] {
					value, err := json.Marshal(s.value)
					if err != nil {
						return err
					}
					return a.show(value, func(w *printer) { w.raw("", s.value) })
				}
			}
			return unknownSetting(args[0])
		},
	})
}

// settingKeys are the keys of config get.
var settingKeys = []string{"cluster", "chain_id", "producers", "slots", "maintenance", "overlay", "take_over"}

func unknownSetting(key string) error {
	return usagef("there are: "+strings.Join(settingKeys, ", "), "no setting %q", key)
}

func (a *app) configSetCommand() *cobra.Command {
	overlay, takeOver := "", false
	cmd := a.waitsUpTo(a.asks(&cobra.Command{
		Use: "set [KEY=VALUE...]", Short: "Change cluster settings",
		Long: `Changes cluster settings atomically. Needs the admin role.

  producers   the producer accounts that the cluster signs for, separated by commas
  slots       how far past the current slot the lease reaches: more slots survive a longer election, and are lost when a holder dies
  chain_id    binds the cluster to another chain, if it was first started with the wrong data; a member's node must be on it
  --overlay   lines of config.ini for every node, which override its own template; a rollout applies them, one node after another
  --take-over after a rollout the member whose node was restarted last takes production over

Only the overlay takes time. With --wait the exit code is 0 once every node runs it, and 1 if its
rollout fails or cannot start.`,
		Example: "roundtable config set slots=6\nroundtable config set producers=alice,bob\nroundtable config set --overlay overlay.ini --wait\nroundtable config set --take-over=false", ValidArgs: []string{"producers=", "slots="},
		RunE: func(cmd *cobra.Command, args []string) error {
			body, err := settingsBody(args)
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("overlay") {
				if body["overlay"], err = a.readOverlay(overlay); err != nil {
					return err
				}
			}
			if cmd.Flags().Changed("take-over") {
				body["take_over"] = takeOver
			}
			if len(body) == 0 {
				return usagef("such as: roundtable config set slots=6", "nothing to set is named")
			}
			return a.setConfig(cmd, body)
		},
	}), rollTime)
	cmd.Flags().StringVar(&overlay, "overlay", "", "`FILE` of config.ini lines for every node, - for stdin; an empty file clears the overlay")
	cmd.Flags().BoolVar(&takeOver, "take-over", false, "after a rollout, move production to the last restarted member")
	return cmd
}

// setConfig changes the settings, and with --wait follows a new overlay to the nodes.
func (a *app) setConfig(cmd *cobra.Command, body map[string]any) error {
	var v api.ConfigSet
	changed := func(w *printer) {
		for _, s := range settingsOf(v.Config) {
			if _, ok := body[s.key]; ok {
				s.print(w)
			}
		}
	}
	if _, overlay := body["overlay"]; !overlay || !a.flags.wait {
		return a.change(cmd.Context(), http.MethodPatch, "/cluster/config", body, &v, func(w *printer) {
			if changed(w); overlay {
				printRollout(w, v.Config)
			}
		})
	}
	ctx, stop := interruptible(cmd)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, a.flags.timeout)
	defer cancel()
	if _, err := a.call(ctx, http.MethodPatch, "/cluster/config", body, &v); err != nil {
		return unknown(err, "whether it happened", "look with: roundtable config get")
	}
	if a.flags.output == "table" {
		changed(a.out)
	}
	if v.Config.Rollout == nil {
		return errNoRolloutStatus
	}
	// A revision is the index of its entry. A higher one is somebody else's change, made since.
	w, err := a.awaitRollout(ctx, min(v.Config.Rollout.Revision, v.Index), a.flags.timeout)
	if err != nil {
		return err
	}
	raw, err := json.Marshal(api.ConfigSet{Index: v.Index, Config: w.config})
	if err != nil {
		return err
	}
	return a.show(raw, w.summary)
}

// settingsBody reads KEY=VALUE arguments.
func settingsBody(args []string) (map[string]any, error) {
	body := map[string]any{}
	for _, arg := range args {
		key, value, ok := strings.Cut(arg, "=")
		if _, twice := body[key]; twice {
			return nil, usagef("", "%s is set twice", key)
		}
		switch {
		case !ok:
			return nil, usagef("such as: roundtable config set slots=6", "%q is not KEY=VALUE", arg)
		case key == "producers":
			body[key] = strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' })
		case key == "slots":
			n, err := strconv.ParseUint(value, 10, 32)
			if err != nil {
				return nil, usagef("such as slots=6", "slots must be a number, not %q", value)
			}
			body[key] = n
		case key == "overlay":
			return nil, usagef("roundtable config set --overlay FILE", "the overlay is read from a file")
		case key == "take_over":
			return nil, usagef("roundtable config set --take-over, or --take-over=false", "take_over is a flag")
		case key == "maintenance":
			return nil, usagef("roundtable maintenance on|off does", "config set does not change maintenance")
		case key == "chain_id":
			body[key] = strings.ToLower(value)
		case key == "cluster":
			return nil, usagef("they are the cluster's identity", "%s cannot be changed", key)
		default:
			return nil, unknownSetting(key)
		}
	}
	return body, nil
}

// readOverlay reads the lines of an overlay; its end of line is the plain one.
func (a *app) readOverlay(file string) (string, error) {
	in := a.stdin
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return "", usagef("a file with lines of config.ini", "--overlay: %v", err)
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, fsm.MaxOverlay+1)) // the server refuses one that is too long
	if err != nil {
		return "", usagef("a file with lines of config.ini", "--overlay: %v", err)
	}
	if text, err = textfile.Decode(text); err != nil {
		return "", usagef("a file with lines of config.ini", "--overlay: %v", err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n"), nil
}
