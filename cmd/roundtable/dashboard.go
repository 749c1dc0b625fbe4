package main

import (
	"cmp"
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

	"roundtable/api/client"
	"roundtable/api/web"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/target"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/hint"
	"roundtable/internal/netutil"
)

// dashboardAddress is tried first, so that an SSH tunnel keeps working across restarts. No manager listens there by
// default.
const dashboardAddress = "127.0.0.1:9085"

// readTimeout is the HTTP read timeout of the dashboard and watch servers.
const readTimeout = 4 * time.Second

func dashboardCommand() *cobra.Command {
	listen := ""
	cmd := withoutManager(withConnection(&cobra.Command{
		Use: "dashboard", Short: "Show the cluster in a local browser", Args: cobra.NoArgs,
		Long: `Serves a web page that shows the cluster, and prints the page's URL. The page only opens with that
full URL. It uses this command's credentials, and switches to another member if one stops
responding. Press Ctrl-C to stop.`,
		Example: "roundtable dashboard\nroundtable dashboard --context prod --listen 127.0.0.1:9086",
	}), func(cmd *cobra.Command, _ []string, con *console) error {
		cl, err := connect(cmd, client.Config{KeepAlive: true}) // the page polls every second
		if err != nil {
			return err
		}
		defer cl.Close()
		ctx, stop := interruptible(cmd)
		defer stop()
		l, err := listenDashboard(ctx, listen)
		if err != nil {
			return err
		}
		defer l.Close()
		if _, err := cl.Overview(ctx); errors.As(err, new(*client.Error)) {
			return explain(err)
		} else if err != nil { // not fatal: the page shows the error and keeps retrying
			con.err.Line("the cluster is not responding yet: %v", err)
		}
		d := newDashboard(cl)
		result := struct {
			Address string `json:"address"`
		}{d.address(l)}
		if err := con.showValue(result, func(w *term.Printer) {
			w.Line("%s", d.address(l))
			con.err.Line("open this address in a browser; keep it private. ^C stops the server")
		}); err != nil {
			return err
		}
		if err := con.flush(); err != nil {
			return err
		}
		return d.serve(ctx, l)
	})
	cmd.Flags().StringVar(&listen, "listen", "", "local listen `ADDRESS` (default: "+dashboardAddress+", or a free port if taken)")
	return cmd
}

// serveDashboard serves the dashboard for the given servers on a free loopback port until ctx is done. It returns the
// page's URL, including the key.
func serveDashboard(ctx context.Context, m machine, servers ...string) (address string, err error) {
	cl, err := target.Profile{Servers: servers}.Connect(client.Config{KeepAlive: true}, m.stdin, m.now)
	if err != nil {
		return "", err
	}
	l, err := listenDashboard(ctx, "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	d := newDashboard(cl)
	go func() { _ = d.serve(ctx, l) }() // a failure shows in the browser
	return d.address(l), nil
}

func listenDashboard(ctx context.Context, address string) (net.Listener, error) {
	wanted := cmp.Or(address, dashboardAddress)
	host, _, err := net.SplitHostPort(wanted)
	if err != nil || !netutil.IsLoopback(host) {
		return nil, exit.Usagef("for example, 127.0.0.1:9085; for remote access, each manager serves the page with a login",
			"--listen %q is not a loopback address", address)
	}
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", wanted)
	if address == "" && errors.Is(err, syscall.EADDRINUSE) {
		l, err = lc.Listen(ctx, "tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, exit.New(exit.Failed, fmt.Sprintf("cannot serve the page: %v", err),
			"choose another port; --listen 127.0.0.1:0 picks a free one")
	}
	return l, nil
}

// dashboard serves the page and forwards its requests to the cluster.
type dashboard struct {
	cl  *client.Client
	key string // required in forwarded requests, because other local users can reach the port

	mu           sync.Mutex
	discoveredAt time.Time // when the member list was last refreshed
}

func newDashboard(cl *client.Client) *dashboard { return &dashboard{cl: cl, key: rand.Text()} }

// address returns the page's URL. The key is in the fragment, which browsers never send.
func (d *dashboard) address(l net.Listener) string {
	return fmt.Sprintf("http://%s/#key=%s", l.Addr(), d.key)
}

// forwardedRoutes lists the requests that the page needs. No others reach the cluster.
var forwardedRoutes = []string{
	"GET /cluster", "GET /cluster/timeline", "GET /cluster/history", "GET /cluster/report", "GET /session",
	"GET /cluster/operations", "GET /cluster/operations/{id}", "GET /cluster/backups", "GET /cluster/backups/{id}",
	"GET /cluster/jobs", "GET /cluster/jobs/{id}/logs",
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
	for _, pattern := range forwardedRoutes {
		mux.HandleFunc(pattern, d.forward)
	}
	guarded := http.NewCrossOriginProtection().Handler(mux)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
		if !netutil.IsLoopback(strings.Trim(host, "[]")) { // guards against DNS rebinding
			writeError(w, http.StatusForbidden, wire.Error{
				Code: wire.CodeCrossOrigin, Message: "this page is served only as localhost or 127.0.0.1",
				Hint: "open the address that roundtable dashboard printed",
			})
			return
		}
		guarded.ServeHTTP(w, r)
	})
}

func writeError(w http.ResponseWriter, status int, e wire.Error) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(wire.ErrorBody{Error: &e}) // the browser may have disconnected
}

func (d *dashboard) serve(ctx context.Context, l net.Listener) error {
	srv := &http.Server{Handler: d.handler(), ReadTimeout: readTimeout, IdleTimeout: time.Minute,
		BaseContext: func(net.Listener) context.Context { return ctx }}
	stop := context.AfterFunc(ctx, func() { _ = srv.Close() })
	defer d.cl.Close()
	defer stop()
	if err := srv.Serve(netutil.RetryingListener(l, nil)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

const maxRequestBytes = 64 << 10

// forward checks the key, sends a request to the cluster and copies the response.
func (d *dashboard) forward(w http.ResponseWriter, r *http.Request) {
	if subtle.ConstantTimeCompare([]byte(r.Header.Get("Roundtable-Key")), []byte(d.key)) != 1 {
		writeError(w, http.StatusUnauthorized, wire.Error{
			Code: "page_key", Message: "the page's address is incomplete, or the command was restarted",
			Hint: "Open the address that roundtable dashboard printed, including the part after #.",
		})
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBytes))
	if err != nil || (len(body) > 0 && !json.Valid(body)) {
		writeError(w, http.StatusBadRequest,
			wire.Error{Code: wire.CodeBadInput, Message: "the request is not valid JSON", Hint: "reload the page"})
		return
	}
	var payload any
	if len(body) > 0 {
		payload = json.RawMessage(body)
	}
	resp, err := d.send(r, payload)
	if err != nil {
		writeError(w, http.StatusBadGateway,
			wire.Error{Code: "unreachable", Message: err.Error(), Hint: hint.Of(explain(err))})
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	wire.WriteOmitted(w.Header(), resp.Omitted)
	w.WriteHeader(resp.Status)
	_, _ = w.Write(resp.Body)
}

// leaderless reports whether r is an overview from a member that has no leader.
func leaderless(r *client.Response) bool {
	var o struct{ Leader *string }
	return r.Status == http.StatusOK && json.Unmarshal(r.Body, &o) == nil && o.Leader != nil && *o.Leader == ""
}

func (d *dashboard) send(r *http.Request, body any) (*client.Response, error) {
	ctx := r.Context()
	uri := r.URL.RequestURI()
	d.discover(ctx)
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return d.cl.Do(ctx, r.Method, uri, body, client.IdempotencyKey(cmp.Or(r.Header.Get("Idempotency-Key"), rand.Text())))
	}
	resp, err := d.cl.Do(ctx, http.MethodGet, uri, nil)
	// A member without a leader may be partitioned, and one that has just started does not know any tokens yet.
	if err == nil && r.URL.Path == "/cluster" && (leaderless(resp) || resp.Status == http.StatusUnauthorized) {
		return cmp.Or(d.betterOverview(ctx, resp.Server), resp), nil
	}
	return resp, err
}

// betterOverview asks the other members and returns the first overview that names a leader, or nil. The client prefers
// that member from then on.
func (d *dashboard) betterOverview(ctx context.Context, except client.Server) *client.Response {
	ctx, cancel := context.WithTimeout(ctx, 600*time.Millisecond)
	defer cancel()
	others := slices.DeleteFunc(d.cl.Split(), func(c *client.Client) bool { return c.Servers()[0].URL == except.URL })
	race := netutil.AskRace[*client.Client, *client.Response]{
		Members: others,
		Ask: func(ctx context.Context, c *client.Client) *client.Response {
			resp, _ := c.Do(ctx, http.MethodGet, "/cluster", nil) // nil on failure
			return resp
		},
	}
	for resp := range race.Answers(ctx) {
		if resp != nil && resp.Status == http.StatusOK && !leaderless(resp) {
			d.cl.Prefer(resp.Server)
			return resp
		}
	}
	return nil
}

// discover refreshes the member list in the background, once a minute. After a failure, the next call retries.
func (d *dashboard) discover(ctx context.Context) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.discoveredAt) < time.Minute {
		return
	}
	d.discoveredAt = time.Now()
	go func() {
		if d.cl.Discover(context.WithoutCancel(ctx)) != nil {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.discoveredAt = time.Time{}
		}
	}()
}
