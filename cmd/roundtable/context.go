package main

import (
	"cmp"
	"context"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/target"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/fsutil"
)

// contextView is a context without its token.
type contextView struct {
	Name    string `json:"name"`
	Current bool   `json:"current"`
	target.Profile
	Token string `json:"token,omitempty"` // where the token is stored
}

func describeContext(c *target.Contexts, name string) contextView {
	p := c.Contexts[name]
	p.TokenFile = exit.Scrub(p.TokenFile) // it may be a token that was put there by mistake
	s := contextView{Name: name, Current: name == c.Current, Profile: p}
	switch {
	case p.Token != "":
		s.Token = "stored"
	case p.TokenFile != "":
		s.Token = "in " + p.TokenFile
	}
	return s
}

func contextCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "context", Short: "Manage your saved cluster connections", Args: onlyArgs(),
		Long: `A context is a saved connection to a cluster: its servers, its CA and a token. Contexts are stored
in $XDG_CONFIG_HOME/roundtable/contexts.toml (or in ~/.config/roundtable), which only you can read.
Commands use the context named by --context or ROUNDTABLE_CONTEXT, or the current context if no
server is given.`,
		Example: "roundtable context add prod --server https://m1:9080,https://m2:9080 --ca ca.pem --token-file operator.token\n" +
			"roundtable context use prod",
		RunE: showHelp,
	}
	cmd.AddCommand(contextListCommand(), contextShowCommand(), contextUseCommand(), contextAddCommand(), contextRemoveCommand())
	return cmd
}

func contextListCommand() *cobra.Command {
	return withoutManager(&cobra.Command{
		Use: "list", Short: "List contexts", Args: cobra.NoArgs, Example: "roundtable context list",
	}, func(_ *cobra.Command, _ []string, con *console) error {
		all, err := target.LoadContexts(con.getenv)
		if err != nil {
			return err
		}
		list := []contextView{}
		for _, name := range all.Names() {
			list = append(list, describeContext(all, name))
		}
		return con.showValue(list, func(w *term.Printer) {
			var rows [][]any
			for _, c := range list {
				current := ""
				name := any(c.Name)
				if c.Current {
					current, name = "*", term.Bold.Paint(c.Name)
				}
				rows = append(rows, []any{
					current, name, view.OrDash(cmp.Or(strings.Join(c.Servers, ", "), c.Home)), view.OrDash(c.CA), view.OrDash(c.Token),
				})
			}
			w.Table([]string{"", "name", "where", "ca", "token"}, rows)
		})
	})
}

func contextShowCommand() *cobra.Command {
	return withoutManager(&cobra.Command{
		Use: "show [NAME]", Short: "Show the named or current context, without its token", Args: cobra.MaximumNArgs(1),
		Example:           "roundtable context show prod",
		ValidArgsFunction: firstArg(completeContexts),
	}, func(_ *cobra.Command, args []string, con *console) error {
		all, err := target.LoadContexts(con.getenv)
		if err != nil {
			return err
		}
		name := all.Current
		if len(args) > 0 {
			name = args[0]
		}
		if name == "" {
			return exit.Usagef("select one with: roundtable context use NAME", "no context is current")
		}
		if _, err := all.Get(name); err != nil {
			return err
		}
		c := describeContext(all, name)
		return con.showValue(c, func(w *term.Printer) {
			w.Line("context   %s", c.Name)
			for _, s := range c.Servers {
				w.Line("server    %s", s)
			}
			if c.Home != "" {
				w.Line("home      %s", c.Home)
			}
			w.Line("ca        %s", view.OrDash(c.CA))
			w.Line("token     %s", view.OrDash(c.Token))
		})
	})
}

func contextUseCommand() *cobra.Command {
	return withoutManager(&cobra.Command{
		Use: "use NAME", Short: "Switch to a context", Args: cobra.ExactArgs(1), Example: "roundtable context use prod",
		ValidArgsFunction: firstArg(completeContexts),
	}, func(_ *cobra.Command, args []string, con *console) error {
		return changeContexts(con, args[0], "is now the current one", func(all *target.Contexts) error {
			all.Current = args[0]
			_, err := all.Get(args[0])
			return err
		})
	})
}

func contextRemoveCommand() *cobra.Command {
	return withoutManager(&cobra.Command{
		Use: "remove NAME", Aliases: []string{"rm"}, Short: "Remove a context", Args: cobra.ExactArgs(1),
		Example:           "roundtable context remove old",
		ValidArgsFunction: firstArg(completeContexts),
	}, func(_ *cobra.Command, args []string, con *console) error {
		return changeContexts(con, args[0], "removed", func(all *target.Contexts) error {
			if _, err := all.Get(args[0]); err != nil {
				return err
			}
			delete(all.Contexts, args[0])
			if all.Current == args[0] {
				all.Current = ""
			}
			return nil
		})
	})
}

func changeContexts(con *console, name, outcome string, edit func(*target.Contexts) error) error {
	all, err := target.LoadContexts(con.getenv)
	if err != nil {
		return err
	}
	if err := edit(all); err != nil {
		return err
	}
	if err := all.Save(); err != nil {
		return err
	}
	result := struct {
		Context string `json:"context"`
		Current string `json:"current"`
	}{name, all.Current}
	return con.showLine(result, "context %s %s", name, outcome)
}

func contextAddCommand() *cobra.Command {
	use := false
	cmd := withoutManager(&cobra.Command{
		Use: "add NAME", Short: "Save a cluster connection", Args: cobra.ExactArgs(1),
		Long: `Saves the address of a cluster and the credentials for it. The first context becomes the current
one.

With --token-file FILE, the context stores the path, and each command reads the file. With --token,
or with --token-file - (stdin), the context stores the token itself.

If you name one server and it answers, the addresses of the other members are saved too, so that
commands still work when that server is down.`,
		Example: "roundtable context add prod --server https://m1:9080,https://m2:9080 --ca ca.pem --token-file operator.token\n" +
			"roundtable context add local --home /srv/roundtable --use",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		p, err := newContext(args[0], profileOf(cmd), con.stdin)
		if err != nil {
			return err
		}
		cl, err := p.Connect(client.Config{}, con.stdin, con.now)
		if err != nil {
			return err
		}
		defer cl.Close()
		done := "added"
		if more := otherServers(cmd.Context(), cl); len(more) > 0 {
			p.Servers = append(p.Servers, more...)
			done += ", with " + strings.Join(more, " and ")
		}
		return changeContexts(con, args[0], done, func(all *target.Contexts) error {
			if _, ok := all.Contexts[args[0]]; ok {
				return exit.Usagef("remove it first: roundtable context remove "+args[0], "context %q already exists", args[0])
			}
			all.Contexts[args[0]] = p
			if use || all.Current == "" {
				all.Current = args[0]
			}
			return nil
		})
	})
	addProfileFlags(cmd)
	cmd.Flags().BoolVar(&use, "use", false, "switch to this context")
	return cmd
}

// otherServers discovers the other members' URLs if the client has a single remote server that responds quickly.
func otherServers(ctx context.Context, cl *client.Client) (more []string) {
	if servers := cl.Servers(); len(servers) != 1 || servers[0].Local() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_ = cl.Discover(ctx) // on failure the context has only the named server
	for _, s := range cl.Servers()[1:] {
		more = append(more, s.URL)
	}
	return more
}

// newContext validates the profile of a new context and makes its paths absolute.
func newContext(name string, p target.Profile, stdin io.Reader) (_ target.Profile, err error) {
	switch {
	case !contextName.MatchString(name):
		return p, exit.Usagef("use letters, digits, dots, dashes and underscores", "%q is not a valid context name", name)
	case len(p.Servers) > 0 == (p.Home != ""):
		return p, exit.Usagef("--server https://HOST:9080,... or --home DIR",
			"a context needs its servers, or the home of a manager on this machine")
	case p.Token != "" && p.TokenFile != "":
		return p, exit.Usagef("use only one", "--token and --token-file are both given")
	case p.TokenFile == "-":
		if p.Token, err = target.ReadToken("-", stdin); err != nil {
			return p, err
		}
		p.TokenFile = ""
	}
	for _, path := range []*string{&p.Home, &p.CA, &p.TokenFile} {
		if *path == "" {
			continue
		}
		if *path, err = fsutil.Abs(*path); err != nil {
			return p, err
		}
	}
	return p, nil
}

var contextName = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z._-]{0,63}$`)
