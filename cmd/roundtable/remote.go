package main

import (
	"context"
	"sync"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/cmd/roundtable/target"
	"roundtable/cmd/roundtable/term"
)

// remote sets up a command that sends requests: it adds the output and connection flags and runs f with a client.
// With --url, the command reads a repository instead, and the client is nil.
func remote(cmd *cobra.Command, f func(*cobra.Command, []string, *console, *client.Client) error) *cobra.Command {
	return withoutManager(withConnection(cmd), func(cmd *cobra.Command, args []string, con *console) error {
		if stringFlag(cmd, "url") != "" { // the files for a connection may have been lost with the home
			return explain(f(cmd, args, con, nil))
		}
		var cl *client.Client
		var once sync.Once
		nameCluster := func(ctx context.Context) {
			once.Do(func() { printCluster(con.err, askClusterName(ctx, cl), localHome(cl)) })
		}
		con.beforePrompt = func() { nameCluster(cmd.Context()) }
		cl, err := connect(cmd, client.Config{Notify: printNotices(con.err), BeforeChange: nameCluster})
		if err != nil {
			return err
		}
		defer cl.Close()
		return explain(f(cmd, args, con, cl))
	})
}

func printNotices(w *term.Printer) func(client.Notice) {
	return func(n client.Notice) { w.Line("%s", n) }
}

// withConnection adds the flags that connect reads.
func withConnection(cmd *cobra.Command) *cobra.Command {
	addProfileFlags(cmd)
	cmd.Flags().String("context", "", "`NAME` of the context to use; see roundtable context (env: ROUNDTABLE_CONTEXT)")
	annotate(cmd, commonFlag, "context")
	completeFlag(cmd, "context", completeContexts)
	return cmd
}

// addProfileFlags adds the flags that profileOf reads.
func addProfileFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSlice("server", nil,
		"API `URL` of one or more members, tried in turn: https://, http:// or unix:///PATH (env: ROUNDTABLE_SERVER)")
	f.String("home", "", "home `DIR` of a local manager, whose socket needs no token (env: ROUNDTABLE_HOME)")
	f.String("token-file", "", "read the API token from `FILE`, or from stdin with - (env: ROUNDTABLE_TOKEN_FILE)")
	f.String("token", "", "API `TOKEN`; other local users can see it, so prefer --token-file or ROUNDTABLE_TOKEN")
	f.String("ca", "", "`FILE` with the cluster's CA certificate (env: ROUNDTABLE_CA)")
	annotate(cmd, commonFlag, "server", "home", "token-file", "token", "ca")
}

func profileOf(cmd *cobra.Command) target.Profile {
	servers, _ := cmd.Flags().GetStringSlice("server")
	return target.Profile{
		Servers: servers, Home: stringFlag(cmd, "home"), CA: stringFlag(cmd, "ca"),
		Token: target.Secret(stringFlag(cmd, "token")), TokenFile: stringFlag(cmd, "token-file"),
	}
}

// connect returns a client for the cluster that the flags, the environment or a context select.
func connect(cmd *cobra.Command, cfg client.Config) (*client.Client, error) {
	m := machineOf(cmd)
	p, err := target.Resolve(profileOf(cmd), stringFlag(cmd, "context"), m.getenv, m.socket)
	if err != nil {
		return nil, err
	}
	return p.Connect(cfg, m.stdin, m.now)
}

// request is a client method with its arguments bound.
type request[T any] = func(context.Context, ...client.Option) (T, error)

func bind[A, T any](f func(context.Context, A, ...client.Option) (T, error), a A) request[T] {
	return func(ctx context.Context, opts ...client.Option) (T, error) { return f(ctx, a, opts...) }
}

func bind2[A, B, T any](f func(context.Context, A, B, ...client.Option) (T, error), a A, b B) request[T] {
	return func(ctx context.Context, opts ...client.Option) (T, error) { return f(ctx, a, b, opts...) }
}

// get sends a request and prints the response. JSON and YAML show the body as received, including fields that this
// version does not know.
func get[T any](ctx context.Context, con *console, send request[T], render func(*term.Printer, T)) error {
	var raw []byte
	v, err := send(ctx, client.RawBody(&raw))
	if err != nil {
		return err
	}
	return con.show(raw, func(w *term.Printer) { render(w, v) })
}

// change is like get, for a request that modifies the cluster.
func change[T any](ctx context.Context, con *console, send request[T], render func(*term.Printer, T)) error {
	return explainUnconfirmed(get(ctx, con, send, render), "roundtable status")
}
