package main

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/fsm"
	"roundtable/internal/instance"
)

// version is set by the linker: -X main.version=v1.2.3. Otherwise it is the tag or commit that the go command recorded.
var version string

func init() {
	if version == "" {
		info, _ := debug.ReadBuildInfo()
		version = versionOf(info)
	}
}

// versionOf formats a build's version like `git describe --always --dirty`, or returns "dev" if it was built outside a
// repository.
func versionOf(info *debug.BuildInfo) string {
	if info == nil {
		return "dev"
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	tag, _, _ := strings.Cut(info.Main.Version, "+dirty")
	revision := settings["vcs.revision"]
	short := revision[:min(7, len(revision))]
	if tag == "(devel)" || (short != "" && strings.Contains(tag, "-"+short)) { // no tag, or a pseudo-version
		tag = short
	}
	switch {
	case tag == "":
		return "dev"
	case settings["vcs.modified"] == "true":
		return tag + "-dirty"
	}
	return tag
}

const versionTimeout = 2 * time.Second

// versionReport is the machine-readable output of the version command.
type versionReport struct {
	Client wire.Version  `json:"client"`
	Server *wire.Version `json:"server,omitempty"`
	Error  string        `json:"error,omitempty"` // why Server is missing
}

func versionCommand() *cobra.Command {
	clientOnly := false
	cmd := withoutManager(withConnection(&cobra.Command{
		Use: "version", Short: "Show client and manager versions", Args: cobra.NoArgs,
		Long: `Shows the version of this program and of the manager that answers. Succeeds even if no manager is
reachable.`,
		Example: "roundtable version\nroundtable version --client",
	}), func(cmd *cobra.Command, _ []string, con *console) (err error) {
		v := versionReport{Client: wire.Version{Version: version, Go: runtime.Version(), EntryVersion: fsm.EntryVersion}}
		var cl *client.Client
		if !clientOnly {
			cl, err = connect(cmd, client.Config{Notify: printNotices(con.err)})
			if err != nil {
				return err
			}
			defer cl.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), versionTimeout)
			defer cancel()
			if server, err := cl.Version(ctx); err != nil {
				v.Error = exit.Scrub(err.Error())
			} else {
				v.Server = &server
			}
		}
		return con.showValue(v, func(w *term.Printer) {
			w.Line("client    %s", versionLine(v.Client))
			switch {
			case v.Server != nil:
				w.Line("server    %s", versionLine(*v.Server))
				if v.Server.Version != v.Client.Version && len(cl.Servers()) == 1 && cl.Servers()[0].Local() {
					w.Para("", "          ", "This machine's manager runs a different version from this command. "+
						upgradeAdvice(*v.Server, localHome(cl)))
				}
			case v.Error != "":
				w.Para("", "server    ", v.Error)
			}
		})
	})
	cmd.Flags().BoolVar(&clientOnly, "client", false, "show only the version of this program")
	return cmd
}

func versionLine(v wire.Version) string {
	return fmt.Sprintf("roundtable %s, built with %s, log entries up to version %d", v.Version, v.Go, v.EntryVersion)
}

// upgradeAdvice says how to replace the manager of a home with this program.
func upgradeAdvice(running wire.Version, home string) string {
	if running.EntryVersion < fsm.Floor {
		return "It is too old to reload: stop all members, upgrade them, and start them again."
	}
	return "Reload the members one at a time: systemctl reload " + instance.Of(home).Service()
}
