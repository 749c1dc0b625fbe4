package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api"
	"roundtable/web"
)

// dashboardAddress is tried first, so that a tunnel to it can stay as it is. No manager listens there by default.
const dashboardAddress = "127.0.0.1:9085"

func (a *app) dashboardCommand() *cobra.Command {
	listen := ""
	cmd := a.asks(&cobra.Command{
		Use: "dashboard", Short: "Show the cluster in a local browser", Args: cobra.NoArgs,
		Long: `Serves a web page that shows the cluster, and prints its address. The page uses this command's
credentials and switches members if one stops responding. Access requires the full URL. Ctrl-C stops
it.`,
		Example: "roundtable dashboard\nroundtable dashboard --context prod --listen 127.0.0.1:9086",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := interruptible(cmd)
			defer stop()
			l, err := listenPage(ctx, listen)
			if err != nil {
				return err
			}
			defer l.Close()
			var o api.Overview
			_, err = a.call(ctx, http.MethodGet, "/cluster", nil, &o)
			var no *refusal
			switch {
			case errors.As(err, &no):
				return err
			case err != nil: // the page says so as well, and goes on asking
				a.err.line("the cluster does not answer yet: %v", err)
			}
			d := newDashboard(a, a.servers)
			raw, err := json.Marshal(map[string]string{"address": d.address(l)})
			if err != nil {
				return err
			}
			if err := a.show(raw, func(w *printer) {
				w.line("%s", d.address(l))
				a.err.line("open this address in a browser; it is yours alone. ^C ends it")
			}); err != nil {
				return err
			}
			return d.serve(ctx, l)
		},
	})
	cmd.Flags().StringVar(&listen, "listen", "", "local listen `ADDRESS` (default: "+dashboardAddress+", or a free port if taken)")
	return cmd
}

// servePage serves the web page of the cluster that the servers belong to, on loopback at a free port, until ctx ends. It returns its address, which
// has the key to it.
func servePage(ctx context.Context, m machine, servers ...string) (address string, err error) {
	a := &app{machine: m}
	list, err := a.open(profile{Servers: servers})
	if err != nil {
		return "", err
	}
	l, err := listenPage(ctx, "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	d := newDashboard(a, list)
	go func() { _ = d.serve(ctx, l) }() // what goes wrong shows in the browser
	return d.address(l), nil
}

// listenPage listens on this machine only.
func listenPage(ctx context.Context, address string) (net.Listener, error) {
	wanted := firstOf(address, dashboardAddress)
	host, _, err := net.SplitHostPort(wanted)
	if err != nil || !onLoopback(host) {
		return nil, usagef("such as 127.0.0.1:9085; for others each manager serves the page itself, with a login", "--listen %q is no address of this machine alone", address)
	}
	var on net.ListenConfig
	l, err := on.Listen(ctx, "tcp", wanted)
	if address == "" && errors.Is(err, syscall.EADDRINUSE) {
		l, err = on.Listen(ctx, "tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, &failure{exitFailed, fmt.Sprintf("the page cannot be served: %v", err), "name another port: --listen 127.0.0.1:0 takes a free one"}
	}
	return l, nil
}

func onLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// dashboard serves the page, and passes on what it asks the cluster.
type dashboard struct {
	app  *app
	idle []func() // close the connections that are kept
	key  string   // which every request for the cluster must have: others on this machine can reach the port as well

	mu      sync.Mutex
	servers []*server // the one that answered last first
	learned time.Time // when the members were added to them
}

func newDashboard(a *app, servers []*server) *dashboard {
	lasting := map[*http.Client]*http.Client{}
	d := &dashboard{app: a, key: rand.Text()}
	for _, s := range servers { // it asks every second: connections stay
		if lasting[s.client] == nil {
			client := *s.client
			if t, ok := client.Transport.(*http.Transport); ok {
				t = t.Clone()
				t.DisableKeepAlives, t.IdleConnTimeout = false, time.Minute
				client.Transport = t
			}
			lasting[s.client] = &client
			d.idle = append(d.idle, client.CloseIdleConnections)
		}
		one := *s
		one.client = lasting[s.client]
		d.servers = append(d.servers, &one)
	}
	return d
}

// address has the key where no server and no other page sees it.
func (d *dashboard) address(l net.Listener) string {
	return fmt.Sprintf("http://%s/#key=%s", l.Addr(), d.key)
}

// passed are the requests that the page needs, and no others.
var passed = []string{
	"GET /cluster", "GET /cluster/history", "GET /cluster/operations/{id}", "GET /session",
	"POST /cluster/handoff", "POST /cluster/maintenance", "DELETE /cluster/operations/{id}",
}

func (d *dashboard) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { web.Serve(w, r, "") })
	mux.HandleFunc("GET /page/{name}", func(w http.ResponseWriter, r *http.Request) {
		if !web.Serve(w, r, r.PathValue("name")) {
			http.NotFound(w, r)
		}
	})
	for _, pattern := range passed {
		mux.HandleFunc(pattern, d.pass)
	}
	guarded := http.NewCrossOriginProtection().Handler(mux)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		if !onLoopback(strings.Trim(host, "[]")) { // another site's page, whose name leads here
			refuse(w, http.StatusForbidden, api.Error{Code: "cross_origin", Message: "this page answers to localhost and 127.0.0.1 alone", Hint: "open the address that roundtable dashboard printed"})
			return
		}
		guarded.ServeHTTP(w, r)
	})
}

func refuse(w http.ResponseWriter, status int, e api.Error) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]api.Error{"error": e}) // the browser may be gone
}

// serve ends with ctx.
func (d *dashboard) serve(ctx context.Context, l net.Listener) error {
	srv := &http.Server{Handler: d.handler(), ReadHeaderTimeout: readTime, ReadTimeout: readTime, IdleTimeout: time.Minute, BaseContext: func(net.Listener) context.Context { return ctx }}
	stop := context.AfterFunc(ctx, func() { _ = srv.Close() })
	defer func() {
		stop()
		for _, done := range d.idle {
			done()
		}
	}()
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// maxAsked is how many bytes a request of the page may have.
const maxAsked = 64 << 10

// pass passes a request on to the cluster, and the answer back.
func (d *dashboard) pass(w http.ResponseWriter, r *http.Request) {
	if subtle.ConstantTimeCompare([]byte(r.Header.Get("Roundtable-Key")), []byte(d.key)) != 1 {
		refuse(w, http.StatusUnauthorized, api.Error{Code: "page_key", Message: "this is not the page's whole address, or the command was started again", Hint: "Open the address that roundtable dashboard printed, with all that follows the #."})
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxAsked))
	if err != nil || len(body) > 0 && !json.Valid(body) {
		refuse(w, http.StatusBadRequest, api.Error{Code: "bad_input", Message: "the request holds no JSON", Hint: "load the page again"})
		return
	}
	var given any
	if len(body) > 0 {
		given = json.RawMessage(body)
	}
	answer, err := d.ask(r, given)
	if err != nil {
		hint := ""
		var f *failure
		if errors.As(err, &f) {
			hint = f.hint
		}
		refuse(w, http.StatusBadGateway, api.Error{Code: "unreachable", Message: err.Error(), Hint: hint})
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(answer.status)
	_, _ = w.Write(answer.body)
}

// ask asks as any command does: the next member when one fails or is slow.
func (d *dashboard) ask(r *http.Request, body any) (reply, error) {
	d.learn(r.Context())
	one := *d.app
	one.err = &printer{Writer: io.Discard}
	d.mu.Lock()
	one.servers = d.servers
	d.mu.Unlock()
	var answer reply
	var err error
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		answer, err = one.try(r.Context(), http.MethodGet, r.URL.RequestURI(), nil)
	} else {
		answer, err = one.tryKeyed(r.Context(), r.Method, r.URL.RequestURI(), firstOf(r.Header.Get("Idempotency-Key"), rand.Text()), body)
	}
	if err != nil {
		return answer, err
	}
	first := one.servers[0]
	if r.URL.Path == "/cluster" && (leaderless(answer) || answer.status == http.StatusUnauthorized) { // one that has just started knows no tokens yet
		if s, better, ok := second(r.Context(), one.servers[1:]); ok {
			first, answer = s, better
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.servers = join([]*server{first}, one.servers, d.servers)
	return answer, nil
}

// join has each server once, by its name, where it comes first.
func join(lists ...[]*server) (all []*server) {
	for _, s := range slices.Concat(lists...) {
		if !slices.ContainsFunc(all, func(o *server) bool { return o.name == s.name }) {
			all = append(all, s)
		}
	}
	return all
}

// leaderless reports an overview by a member that knows no leader.
func leaderless(r reply) bool {
	var o struct{ Leader *string }
	return r.status == http.StatusOK && json.Unmarshal(r.body, &o) == nil && o.Leader != nil && *o.Leader == ""
}

// second asks the other members at once for an overview by one that knows a leader: the first one may be cut off from the rest.
func second(ctx context.Context, others []*server) (from *server, r reply, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*readHedge)
	defer cancel()
	type result struct {
		server *server
		reply  reply
		err    error
	}
	results := make(chan result, len(others))
	for _, s := range others {
		go func() {
			r, err := s.send(ctx, http.MethodGet, "/cluster", "", nil)
			results <- result{s, r, err}
		}()
	}
	for range others {
		if r := <-results; r.err == nil && r.reply.status == http.StatusOK && !leaderless(r.reply) && !bytes.Contains(r.reply.body, []byte(`"error"`)) {
			return r.server, r.reply, true
		}
	}
	return nil, reply{}, false
}

// learnTime is between two looks at who is in the cluster.
const learnTime = time.Minute

// learn adds the members to those that can be asked.
func (d *dashboard) learn(ctx context.Context) {
	d.mu.Lock()
	list, due := d.servers, time.Since(d.learned) > learnTime
	if due {
		d.learned = time.Now()
	}
	d.mu.Unlock()
	if !due {
		return
	}
	go func() {
		all, learned := d.app.withMembers(context.WithoutCancel(ctx), list, list[0])
		d.mu.Lock()
		defer d.mu.Unlock()
		if !learned {
			d.learned = time.Time{}
			return
		}
		d.servers = join(d.servers, all)
	}()
}
