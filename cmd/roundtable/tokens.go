package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
)

func tokenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "token", Aliases: []string{"tokens"}, Short: "Manage API tokens and their roles", Args: onlyArgs(),
		Long: `A token identifies a client and gives it one of these roles:

  read     see the cluster's status
  operate  also run operations, such as handoffs and maintenance
  admin    also manage members and tokens
  worker   only claim job runs and report their results

The cluster stores only hashes, so a token is shown just once, when it is created. Managing tokens
needs the admin role.`,
		Example: "roundtable token create grafana --role read > grafana.token\nroundtable token list",
		RunE:    showHelp,
	}
	cmd.AddCommand(tokenListCommand(), tokenShowCommand(), tokenCreateCommand(), tokenRevokeCommand())
	return cmd
}

func tokenListCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "list", Short: "List tokens, without secrets", Args: cobra.NoArgs, Example: "roundtable token list",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, cl.Tokens, func(w *term.Printer, list []wire.Token) {
			printTokens(w, list, con.now())
		})
	})
}

func printTokens(w *term.Printer, list []wire.Token, now time.Time) {
	rows := [][]any{}
	for _, t := range list {
		rows = append(rows, []any{
			t.ID, t.Name, t.Role, view.Relative(t.Created, now), expiry(t.Expires, now), view.OrDash(t.Actor),
		})
	}
	w.Table([]string{"id", "name", "role", "created", "expires", "by"}, rows)
}

func tokenShowCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "show ID", Short: "Show a token, without its secret", Args: cobra.ExactArgs(1),
		Example: "roundtable token show alice", ValidArgsFunction: firstArg(completeTokens),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		t, err := findToken(cmd.Context(), cl, args[0])
		if err != nil {
			return err
		}
		return con.showValue(t, func(w *term.Printer) {
			w.Line("token %s (%s)", t.ID, t.Name)
			w.Line("  role      %s", t.Role)
			w.Line("  created   %s by %s", view.DateTime(t.Created), view.OrDash(t.Actor))
			w.Line("  expires   %s", expiry(t.Expires, con.now()))
		})
	})
}

func expiry(t string, now time.Time) any {
	at, err := time.Parse(time.RFC3339, t)
	switch {
	case err != nil:
		return "never"
	case at.After(now):
		return view.Relative(t, now)
	}
	return term.Red.Paint("expired " + view.Relative(t, now))
}

func tokenCreateCommand() *cobra.Command {
	role := ""
	ttl := ""
	cmd := remote(&cobra.Command{
		Use: "create NAME", Aliases: []string{"add"}, Short: "Create a token and print its secret once", Args: cobra.ExactArgs(1),
		Long: `Creates a token and prints it, and nothing else, to stdout. The token is not stored, so it cannot be
shown again. The event list records the token's name with every change made using the token. The roles are
read, operate, admin, and worker (for a job's remote worker).`,
		Example: "roundtable token create alice --role operate --ttl 90d > alice.token",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		switch role {
		case "read", "operate", "admin", "worker":
		default:
			return exit.Usagef(
				"read for status, operate for handoffs and maintenance, admin for membership, worker for jobs",
				"--role must be read, operate, admin or worker, not %q", role)
		}
		body := wire.TokenRequest{Name: args[0], Role: role, TTL: ttl}
		return change(cmd.Context(), con, bind(cl.CreateToken, body), func(w *term.Printer, v wire.NewToken) {
			until := "never expires"
			if v.Expires != "" {
				until = "is valid until " + view.DateTime(v.Expires)
			}
			con.err.Line("token %s (%s) has the role %s and %s; it will not be shown again:",
				v.ID, v.Name, v.Role, until)
			w.Line("%s", v.Token)
		})
	})
	cmd.Flags().StringVar(&role, "role", "", "the token's role: read, operate, admin or worker")
	addDurationFlag(cmd, &ttl, "ttl", "lifetime, such as 90d (default: until revoked)")
	completeFlag(cmd, "role", oneOf("read", "operate", "admin", "worker"))
	return cmd
}

func tokenRevokeCommand() *cobra.Command {
	return withYes(remote(&cobra.Command{
		Use: "revoke ID", Aliases: []string{"remove", "rm"}, Short: "Revoke a token", Args: cobra.ExactArgs(1),
		Long: `Revokes a token and closes the streams that were opened with it. Give the token's ID, or its name if
the name is unique.`,
		Example: "roundtable token revoke alice", ValidArgsFunction: firstArg(completeTokens),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		t, err := findToken(cmd.Context(), cl, args[0])
		if err != nil {
			return err
		}
		if err := con.confirm("revoke a token", func() (string, error) {
			return fmt.Sprintf("Revoke token %s (%s), with the role %s?", t.ID, t.Name, t.Role), nil
		}); err != nil {
			return err
		}
		return change(cmd.Context(), con, bind(cl.RevokeToken, t.ID), func(w *term.Printer, v wire.Removed) {
			w.Line("token %s (%s) is revoked", v.ID, t.Name)
		})
	}))
}

func findToken(ctx context.Context, cl *client.Client, name string) (wire.Token, error) {
	list, err := cl.Tokens(ctx)
	if err != nil {
		return wire.Token{}, err
	}
	var found []wire.Token
	var ids []string
	for _, t := range list {
		switch name {
		case t.ID:
			return t, nil
		case t.Name:
			found = append(found, t)
			ids = append(ids, t.ID)
		}
	}
	switch len(found) {
	case 0:
		return wire.Token{}, exit.New(exit.Failed, fmt.Sprintf("no token %q", name), "list them with: roundtable token list")
	case 1:
		return found[0], nil
	}
	return wire.Token{}, exit.Usagef("specify one of these IDs: "+strings.Join(ids, ", "),
		"%d tokens are named %q", len(found), name)
}
