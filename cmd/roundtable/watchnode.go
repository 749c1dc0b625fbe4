package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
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
	"roundtable/node"
	nodes "roundtable/node/running"
	"roundtable/observe"
)

// watchNodeCommand is `roundtable watch`.
func (a *app) watchNodeCommand() *cobra.Command {
	var o watched
	cmd := a.prints(&cobra.Command{
		Use: "watch", Short: "Watch an unmanaged nodeos; needs no cluster, home or root", Args: cobra.NoArgs,
		Long: `Monitors a nodeos: alerts, the current producer, its next window, slots missed while watching,
head, peers and votes. It only reads the node's HTTP API: it has no key and sends no command. Data
from disabled APIs (producer_api, net_api) is shown as not known.

On a terminal the page is updated in place. Otherwise it prints a line on each change and once a
minute; --output json prints one object per second.

--once shows it once, for scripts, and exits as status --check does: 0 nothing is wrong, 1 a
warning, 2 production is at risk or the node does not answer, 3 the node could not be determined.`,
		Example: "roundtable watch\nroundtable watch --node http://127.0.0.1:8888 --producers mybp --listen 127.0.0.1:9099\nroundtable watch --once",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.once && o.listen != "" {
				return usagef("leave one of them out", "--once ends at once, and --listen serves until ^C")
			}
			ctx, stop := interruptible(cmd)
			defer stop()
			return a.watchNode(ctx, o)
		},
	})
	f := cmd.Flags()
	f.StringVar(&o.node, "node", "", "nodeos API `URL`, such as http://127.0.0.1:8888 (default: the local nodeos)")
	f.StringSliceVar(&o.producers, "producers", nil, "producer `ACCOUNT`s to track (default: the node's)")
	f.StringVar(&o.listen, "listen", "", "serve /metrics for Prometheus and /health at `HOST:PORT`")
	f.BoolVar(&o.once, "once", false, "print once; the exit code reports health")
	return cmd
}

// watched is what `roundtable watch` was asked for.
type watched struct {
	node      string
	producers []string
	listen    string
	once      bool
}

const (
	completeTime = 10 * time.Second // for a node to answer everything
	silentTime   = 3 * time.Second  // for one to answer at all
	lineTime     = time.Minute      // between two lines where nothing changes
)

func (a *app) watchNode(ctx context.Context, o watched) error {
	found, err := a.findNode(o)
	if err != nil {
		var f *failure
		if o.once && errors.As(err, &f) {
			f.code = checks["unknown"].code
		}
		return err
	}
	client, err := node.NewClient(node.ClientConfig{Addr: found.address, Host: found.host})
	if err != nil {
		return usagef("such as http://127.0.0.1:8888", "--node %s: %v", o.node, err)
	}
	defer client.Close()
	w := observe.New(observe.Config{Node: found.address, Client: client, Producers: found.producers, Now: a.now})
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() { defer close(ended); w.Run(ctx) }()
	defer func() { cancel(); <-ended }()
	if o.listen != "" {
		stop, err := a.serveNode(ctx, w, o.listen)
		if err != nil {
			return err
		}
		defer stop()
	}
	if err := answered(ctx, w); err != nil {
		return nil // ^C is how it ends
	}
	if o.once {
		return a.showOnce(w.Status())
	}
	return a.follow(ctx, w)
}

// found is the node to watch.
type found struct {
	address   string
	host      string   // that it wants in requests; "": the address
	producers []string // whose windows count
}

// findNode finds the node to watch.
func (a *app) findNode(o watched) (f found, err error) {
	all, hidden, err := nodes.Find()
	if err != nil {
		a.err.line("what runs on this machine is not known: %v", err)
	}
	if o.node != "" {
		if f.address, err = nodeAddress(o.node); err != nil {
			return f, err
		}
		all = slices.DeleteFunc(all, func(n nodes.Node) bool { return n.HTTP() != f.address })
	}
	if foreign := slices.DeleteFunc(slices.Clone(all), func(n nodes.Node) bool { return n.Managed }); len(foreign) > 0 {
		all = foreign
	}
	switch {
	case len(all) == 1 && o.node == "":
		if f.address = all[0].HTTP(); f.address == "" {
			return f, usagef("such as --node http://127.0.0.1:8888", "nodeos, pid %d, runs, and has no HTTP API that can be found from here", all[0].PID)
		}
	case len(all) > 1 && o.node == "":
		var list []string
		for _, n := range all {
			list = append(list, fmt.Sprintf("pid %d at %s", n.PID, dash(n.HTTP())))
		}
		return f, usagef("name one: --node http://HOST:PORT", "several nodeos run here: %s", strings.Join(list, ", "))
	case f.address == "":
		f.address = "127.0.0.1:8888"
		if hidden == 0 {
			a.err.line("no nodeos runs on this machine; asking %s", f.address)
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

// nodeAddress reads --node.
func nodeAddress(text string) (string, error) {
	const hint = "such as http://127.0.0.1:8888 or unix:///PATH"
	if strings.HasPrefix(text, "unix:///") {
		return text, nil
	}
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "":
		return "", usagef(hint, "--node is no address of a nodeos")
	case u.Scheme != "http":
		return "", usagef(hint, "--node: nodeos speaks http, not %s", u.Scheme)
	case u.Port() == "":
		return net.JoinHostPort(u.Hostname(), "8888"), nil
	}
	return u.Host, nil
}

// answered waits until the node has answered everything, or is not going to.
func answered(ctx context.Context, w *observe.Watcher) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); w.Complete() != nil; {
		if waited := time.Since(began); waited > completeTime || waited > silentTime && !w.Status().Answers {
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// showOnce is --once.
func (a *app) showOnce(s observe.Status) error {
	raw, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := a.show(raw, func(w *printer) { printNode(w, s) }); err != nil {
		return err
	}
	if code := checks[worstOf(s)].code; code != exitDone {
		return &failure{code: code}
	}
	return nil
}

// worstOf is the severity of the worst alert; "" for none.
func worstOf(s observe.Status) string {
	if len(s.Alerts) == 0 {
		return ""
	}
	return s.Alerts[0].Severity
}

// follow shows the node until ctx ends.
func (a *app) follow(ctx context.Context, w *observe.Watcher) error {
	tick := time.NewTicker(watchTime)
	defer tick.Stop()
	said, at := "", time.Time{}
	for {
		s := w.Status()
		var err error
		switch {
		case a.flags.output != "table":
			err = a.object(s)
		case a.out.width > 0:
			a.out.width = columns(a.stdout) // it may have been resized
			page := &strings.Builder{}
			printNode(&printer{Writer: page, colour: a.out.colour, width: a.out.width}, s)
			_, err = io.WriteString(a.out, "\x1b[H\x1b[2J"+page.String())
		default:
			if now := turn(s); now != said || a.now().Sub(at) >= lineTime {
				a.out.line("%s", nodeLine(s))
				said, at = now, a.now()
			}
		}
		if err = errors.Join(err, a.out.failed); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// object writes a status for programs: a line of JSON, or a document of YAML.
func (a *app) object(s observe.Status) error {
	raw, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if a.flags.output == "json" {
		_, err = fmt.Fprintf(a.out, "%s\n", raw)
		return err
	}
	if _, err := fmt.Fprintln(a.out, "---"); err != nil {
		return err
	}
	return a.show(raw, nil)
}

// turn is what makes a new line: what is wrong, and our last window.
func turn(s observe.Status) string {
	var parts []string
	for _, alert := range s.Alerts {
		parts = append(parts, alert.Code)
	}
	return fmt.Sprintf("%s %d", strings.Join(parts, " "), s.Round.Due)
}

// nodeLine is the node in a line.
func nodeLine(s observe.Status) string {
	parts := []string{"ok"}
	if len(s.Alerts) > 0 {
		parts = nil
		for _, alert := range s.Alerts {
			parts = append(parts, alert.Severity+": "+alert.Text)
		}
	}
	if s.Answers {
		parts = append(parts, fmt.Sprintf("head %d, irreversible %d", s.Head.Num, s.LIB))
		if len(s.Round.Producers) > 0 {
			parts = append(parts, roundLine(s.Round), "missed "+sinceWatch(s.Round))
		}
	}
	return clockUTC(s.At) + "  " + strings.Join(parts, "; ")
}

// sinceWatch is what was missed since the watch began.
func sinceWatch(r api.Round) string {
	if len(r.Uncounted) > 0 {
		return totalText(api.Total{Due: r.Due, Missed: r.Missed}) + " that were counted; " + uncountedText(r.Uncounted[0])
	}
	if r.Due == 0 {
		return "not known yet: no window has ended since the watch began"
	}
	return totalText(api.Total{Due: r.Due, Missed: r.Missed}) + " since the watch began"
}

// printNode begins with what is wrong, as the status of a cluster does.
func printNode(w *printer, s observe.Status) {
	printAlerts(w, s.Alerts[:min(len(s.Alerts), maxAlerts)])
	w.line("")
	w.para("", "node      ", fmt.Sprintf("nodeos %s at %s; seen at %s", dash(s.Version), s.Node, clockUTC(s.At)))
	if !s.Answers {
		return
	}
	w.para("", "round     ", roundLine(s.Round))
	if len(s.Round.Producers) > 0 {
		w.para("", "missed    ", sinceWatch(s.Round))
	}
	w.para("", "head      ", fmt.Sprintf("block %d by %s, %.1f s old; irreversible up to %d", s.Head.Num, dash(s.HeadProducer), max(s.LagSeconds, 0), s.LIB))
	if s.Peers != nil {
		w.para("", "peers     ", count(*s.Peers, "peer")+" connected")
	}
	if s.Paused != nil {
		w.para("", "producing ", map[bool]string{true: "paused", false: "not paused"}[*s.Paused])
	}
	if f := s.Finalizer; f != nil && f.Votes && f.LastAt == "" {
		w.para("", "votes     ", "unknown: none seen yet")
	} else if f != nil {
		w.para("", "votes     ", fmt.Sprintf("%s, with the key %s...; last for a block of %s", map[bool]string{true: "yes", false: "no"}[f.Votes], f.Key[:min(len(f.Key), 16)], clockUTC(f.LastAt)))
	}
	if d := s.DB; d != nil {
		w.para("", "state     ", fmt.Sprintf("%d of %d MiB used", d.Used>>20, d.Size>>20))
	}
	for _, text := range s.Unknown {
		w.para(yellow("").ink, "not known ", text)
	}
}

// serveNode serves the node's metrics and health until the returned function is called.
func (a *app) serveNode(ctx context.Context, w *observe.Watcher, address string) (stop func(), err error) {
	registry := prometheus.NewRegistry()
	if err := registry.Register(api.ObservedMetrics(w.Metrics)); err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	mux.HandleFunc("GET /health", func(out http.ResponseWriter, _ *http.Request) {
		out.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if s := w.Status(); worstOf(s) == api.Critical {
			out.WriteHeader(http.StatusServiceUnavailable)
			_, _ = fmt.Fprintln(out, s.Alerts[0].Text)
			return
		}
		_, _ = fmt.Fprintln(out, "ok")
	})
	var on net.ListenConfig
	l, err := on.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, &failure{exitFailed, fmt.Sprintf("--listen %s: %v", address, err), "such as --listen 127.0.0.1:9099, a port that nobody listens on"}
	}
	a.err.line("metrics are at http://%s/metrics", l.Addr())
	srv := &http.Server{Handler: mux, ReadHeaderTimeout: readTime, ReadTimeout: readTime, WriteTimeout: changeTime, IdleTimeout: time.Minute}
	go func() { _ = srv.Serve(l) }()
	return func() { _ = srv.Close() }, nil
}
