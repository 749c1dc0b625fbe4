package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"roundtable/config"
	"roundtable/manager/announce"
)

// notificationsCommand is `roundtable notify`.
func (a *app) notificationsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "notify", Short: "Test failover and alert notifications", Args: only(), Example: "roundtable notify test",
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.notifyTestCommand())
	return cmd
}

// tried is a receiver's answer for programs.
type tried struct {
	announce.Outcome
	OK    bool   `json:"ok"`
	Error string `json:"error,omitempty"`
}

func (a *app) notifyTestCommand() *cobra.Command {
	return a.atHome(&cobra.Command{
		Use: "test", Short: "Send a test message to the [notify] receivers in config.toml and show their responses", Args: cobra.NoArgs,
		Example: "roundtable notify test --home /var/lib/roundtable",
		RunE: func(cmd *cobra.Command, _ []string) error {
			home := cmp.Or(a.flags.home, a.environ("ROUNDTABLE_HOME"), filepath.Dir(a.socket))
			if owner, ok := ownerOf(home); ok && owner != os.Geteuid() { // what it may read and run is part of the trial
				return &failure{exitFailed, home + " belongs to another user, as whom the manager runs", fmt.Sprintf("sudo -u '#%d' roundtable notify test --home %s", owner, home)}
			}
			c, err := config.Load(filepath.Join(home, "config.toml"), os.Environ(), nil)
			if err != nil {
				return err
			}
			if !c.Notify.Active() {
				return &failure{exitFailed, "nobody is to be told: " + c.File() + " has no receiver", "write notify.webhook_file or notify.on_event into it: see Notifications in docs/monitoring.md"}
			}
			if err := c.CheckReceivers(); err != nil {
				return err
			}
			list, failed := []tried{}, 0
			for _, o := range announce.Try(cmd.Context(), c, a.now()) {
				t := tried{Outcome: o, OK: o.Err == nil}
				if o.Err != nil {
					t.Error = o.Err.Error()
					failed++
				}
				list = append(list, t)
			}
			raw, err := json.Marshal(list)
			if err != nil {
				return err
			}
			err = a.show(raw, func(w *printer) {
				for _, t := range list {
					if t.OK {
						w.line("%s: sent; it answered: %s", t.Receiver, cmp.Or(t.Answer, "nothing"))
					} else {
						w.line("%s: %s", t.Receiver, red("not sent: "+t.Error))
					}
				}
			})
			if err == nil && failed > 0 {
				err = &failure{exitFailed, fmt.Sprintf("%d of %d receivers did not take the message", failed, len(list)), ""}
			}
			return err
		},
	})
}

// ownerOf is the user that a folder belongs to.
func ownerOf(path string) (uid int, ok bool) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return int(stat.Uid), true
}
