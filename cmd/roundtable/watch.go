package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/cobra"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/observe"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/clock"
	"roundtable/internal/fsutil"
	"roundtable/internal/netutil"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
)

func watchNodeCommand() *cobra.Command {
	var o watchOptions
	cmd := withoutManager(&cobra.Command{
		Use: "watch", Short: "Watch an unmanaged nodeos; needs no cluster, home or root", Args: cobra.NoArgs,
		Long: `Monitors a nodeos and shows alerts, whether you are producing, the current producer, the next window,
the slots missed since the command started, the head block, peers and votes. The command only reads
the node's HTTP API: it has no key and changes nothing. Data from a disabled API (producer_api,
net_api) is shown as not known.

On a terminal, the display is updated in place. Otherwise the command prints a line on each change,
and once a minute. --output json prints one object per second.

--once prints the status once, for scripts. The exit codes are like those of "roundtable status
--check":

  0  nothing is wrong
  1  there is a warning
  2  production has stopped or is at risk, or the node does not answer
  3  the command could not tell which node to watch, or whether you are producing

--chain-api asks a public API instead, once, whether the chain has the blocks of your last window.
It exits with 0 for all of them, 1 for some or an account that is not in the schedule, 2 for none,
and 3 if it cannot tell.`,
		Example: "roundtable watch\nroundtable watch --node http://127.0.0.1:8888 --producers mybp --listen 127.0.0.1:9099\n" +
			"roundtable watch --once",
	}, func(cmd *cobra.Command, _ []string, con *console) error {
		if o.once && o.listen != "" {
			return exit.Usagef("use only one", "--once exits immediately, but --listen serves until ^C")
		}
		ctx, stop := interruptible(cmd)
		defer stop()
		if cmd.Flags().Changed("chain-api") {
			return watchChain(ctx, con, o)
		}
		return watchNode(ctx, con, o)
	})
	f := cmd.Flags()
	f.StringVar(&o.node, "node", "", "nodeos API `URL`, such as http://127.0.0.1:8888 (default: the local nodeos)")
	f.StringVar(&o.chainAPI, "chain-api", "", "ask the public API at `URL` whether your last window was signed")
	f.StringSliceVar(&o.producers, "producers", nil, "producer `ACCOUNT`s to track (default: the node's)")
	f.StringVar(&o.listen, "listen", "", "serve /metrics for Prometheus and /health at `HOST:PORT`")
	f.BoolVar(&o.once, "once", false, "print once; the exit code reports health")
	return cmd
}

type watchOptions struct {
	node      string
	chainAPI  string
	producers []string
	listen    string
	once      bool
}

const (
	allAnswersTimeout  = 10 * time.Second // for a node to answer every query
	firstAnswerTimeout = 3 * time.Second  // for the node's first response
	lineInterval       = time.Minute      // between status lines if nothing changes
)

func watchNode(ctx context.Context, con *console, o watchOptions) error {
	n, err := findNode(con.err, o)
	if err != nil {
		if f, ok := errors.AsType[*exit.Error](err); ok && o.once {
			f.Code = nagios["unknown"].code
		}
		return err
	}
	nodeos, err := nodeapi.New(nodeapi.Config{Addr: n.address, Host: n.host})
	if err != nil {
		return exit.Usagef("for example: http://127.0.0.1:8888", "--node %s: %v", o.node, err)
	}
	defer nodeos.Close()
	w := observe.New(observe.Config{Node: n.address, Client: nodeos, Producers: n.producers, Now: con.now})
	ctx, cancel := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() { defer close(stopped); w.Run(ctx) }()
	defer func() { cancel(); <-stopped }()
	if o.listen != "" {
		stop, err := serveNode(ctx, con.err, w, o.listen)
		if err != nil {
			return err
		}
		defer stop()
	}
	if err := awaitFirstStatus(ctx, w); err != nil {
		if o.once {
			return exit.New(nagios["unknown"].code, "interrupted before the node answered", "")
		}
		return nil // Ctrl-C is the normal way to exit
	}
	if o.once {
		return showOnce(con, w.Status())
	}
	return followNode(ctx, con, w)
}

type watchedNode struct {
	address   string
	host      string   // required Host header; "" to use the address
	producers []string // accounts whose windows are counted
}

// findNode picks the node to watch, based on --node and the processes on this machine.
func findNode(notes *term.Printer, o watchOptions) (f watchedNode, err error) {
	all, hidden, err := running.Find()
	if err != nil {
		notes.Line("cannot list the processes on this machine: %v", err)
	}
	if o.node != "" {
		if f.address, err = nodeAddress(o.node); err != nil {
			return f, err
		}
		all = slices.DeleteFunc(all, func(n running.Node) bool { return !sameEndpoint(n.HTTP(), f.address) })
	}
	unmanaged := slices.DeleteFunc(slices.Clone(all), func(n running.Node) bool { return n.Managed })
	if len(unmanaged) > 0 {
		all = unmanaged
	}
	switch {
	case len(all) == 1 && o.node == "":
		f.address = all[0].HTTP()
		if f.address == "" {
			return f, exit.Usagef("for example: --node http://127.0.0.1:8888",
				"cannot find the HTTP API of nodeos, pid %d", all[0].PID)
		}
	case len(all) > 1 && o.node == "":
		var list []string
		for _, n := range all {
			list = append(list, fmt.Sprintf("pid %d at %s", n.PID, view.OrDash(n.HTTP())))
		}
		return f, exit.Usagef("choose one: --node http://HOST:PORT", "several nodeos run here: %s", strings.Join(list, ", "))
	case f.address == "":
		f.address = "127.0.0.1:8888"
		if hidden == 0 {
			notes.Line("no nodeos is running on this machine; trying %s", f.address)
		}
	}
	f.producers = o.producers
	if len(all) == 1 {
		f.host = all[0].Host()
		if len(f.producers) == 0 {
			f.producers = all[0].All("producer-name")
		}
	}
	return f, nil
}

func nodeAddress(text string) (string, error) {
	const hint = "for example: http://127.0.0.1:8888 or unix:///PATH"
	if strings.HasPrefix(text, "unix:///") {
		return text, nil
	}
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	hasHost := err == nil && u.Hostname() != ""
	hasExtras := hasHost && (u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "")
	switch {
	case !hasHost || hasExtras:
		return "", exit.Usagef(hint, "--node is not a valid nodeos address")
	case u.Scheme != "http":
		return "", exit.Usagef(hint+"; for a public API, use --chain-api", "--node: nodeos speaks http, not %s", u.Scheme)
	case u.Port() == "":
		return net.JoinHostPort(u.Hostname(), "8888"), nil
	}
	return u.Host, nil
}

// awaitFirstStatus waits until the node has answered every query, or times out.
func awaitFirstStatus(ctx context.Context, w *observe.Watcher) error {

	for began := time.Now(); w.Complete() != nil; {
		waited := time.Since(began)
		if waited > allAnswersTimeout || (waited > firstAnswerTimeout && !w.Status().Answers) {
			return nil
		}
		if err := clock.Sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

func showOnce(con *console, s observe.Status) error {
	if err := con.showValue(s, func(w *term.Printer) { view.Node(w, s) }); err != nil {
		return err
	}
	code := nagios[worstSeverity(s)].code
	if code == exit.OK && s.Production.Verdict == wire.VerdictUnknown {
		code = nagios["unknown"].code
	}
	if code != exit.OK {
		return &exit.Error{Code: code}
	}
	return nil
}

// worstSeverity returns the severity of the worst alert, or "" if there is none.
func worstSeverity(s observe.Status) string {
	if len(s.Alerts) == 0 {
		return ""
	}
	return s.Alerts[0].Severity
}

// followNode prints the node's status until ctx is done.
func followNode(ctx context.Context, con *console, w *observe.Watcher) error {
	tick := time.NewTicker(refreshInterval)
	defer tick.Stop()
	shown := ""
	at := time.Time{}
	for {
		s := w.Status()
		var err error
		switch {
		case !con.human():
			var raw []byte
			if raw, err = json.Marshal(s); err == nil {
				err = con.showRecord(raw)
			}
		case con.out.Width > 0:
			err = con.out.Redraw(func(w *term.Printer) { view.Node(w, s) })
		default:
			if now := changeKey(s); now != shown || con.now().Sub(at) >= lineInterval {
				con.out.Line("%s", view.NodeLine(s))
				shown = now
				at = con.now()
			}
		}
		if err = errors.Join(err, con.out.Err); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// changeKey returns a value that changes whenever a new line should be printed: when the verdict or the alerts change,
// or after one of our windows.
func changeKey(s observe.Status) string {
	var parts []string
	for _, alert := range s.Alerts {
		parts = append(parts, alert.Code)
	}
	return fmt.Sprintf("%s %s %d", s.Production.Verdict, strings.Join(parts, " "), s.Round.Due)
}

// serveNode serves the node's metrics and health until the returned function is called.
func serveNode(ctx context.Context, notes *term.Printer, w *observe.Watcher, address string) (stop func(), err error) {
	registry := prometheus.NewRegistry()
	if err := registry.Register(api.ObservedMetrics(w.Metrics)); err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	mux.HandleFunc("GET /health", func(out http.ResponseWriter, _ *http.Request) {
		out.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if s := w.Status(); worstSeverity(s) == wire.Critical {
			out.WriteHeader(http.StatusServiceUnavailable)
			_, _ = fmt.Fprintln(out, s.Alerts[0].Code) // the text may quote nodeos, and this needs no token
			return
		}
		_, _ = fmt.Fprintln(out, "ok")
	})
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, exit.New(exit.Failed, fmt.Sprintf("--listen %s: %v", address, err),
			"use a free port, such as --listen 127.0.0.1:9099")
	}
	notes.Line("metrics are at http://%s/metrics", l.Addr())
	srv := &http.Server{Handler: mux, ReadTimeout: readTimeout, WriteTimeout: 15 * time.Second, IdleTimeout: time.Minute}
	go func() { _ = srv.Serve(netutil.RetryingListener(l, nil)) }()
	return func() { _ = srv.Close() }, nil
}

// sameEndpoint reports whether two addresses of nodeos' API, each a host:port or a unix:// URL, name the same one.
func sameEndpoint(a, b string) bool {
	first, firstIsSocket := strings.CutPrefix(a, "unix://")
	second, secondIsSocket := strings.CutPrefix(b, "unix://")
	if firstIsSocket || secondIsSocket {
		return firstIsSocket && secondIsSocket && fsutil.SamePath(first, second)
	}
	return netutil.SameAddress(a, b)
}
