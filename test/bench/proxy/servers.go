package main

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"syscall"
	"time"

	"roundtable/api/public"
	"roundtable/drill"
	"roundtable/internal/proc"
	roundtable "roundtable/node"
	"roundtable/node/nodeapi"
)

// install installs missing Debian packages, if permitted.
func install(ctx context.Context) error {
	var missing []string
	for _, name := range []string{"wrk", nginx, haproxy} {
		if _, err := exec.LookPath(name); err != nil {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	cmd := exec.CommandContext(ctx, "apt-get", append([]string{"install", "-y", "-qq", "--no-install-recommends"}, missing...)...)
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive", "RUNLEVEL=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("install %v: %w: %s", missing, err, out)
	}
	return nil
}

// server is a running one.
type server struct {
	addr string
	pid  int
}

// cpu is the processor time that it and its children have used.
func (s server) cpu() (used time.Duration) {
	all, _ := proc.Default.All() // the report then shows no processor time
	for _, p := range all {
		if p.PID == s.pid || p.Parent == s.pid {
			used += p.CPU
		}
	}
	return used
}

// serve starts the node and what stands before it, and waits until all answer. end stops them.
func serve(ctx context.Context, dir, program string) (all map[string]server, end func(), err error) {
	var running []*exec.Cmd
	end = func() {
		for _, cmd := range running {
			_ = cmd.Process.Signal(syscall.SIGTERM)
		}
		for _, cmd := range running {
			_ = cmd.Wait() // it was stopped
		}
	}
	addrs := map[string]string{}
	all = map[string]server{}
	for _, name := range []string{node, ours, nginx, haproxy, ceiling, "p2p"} {
		port, err := drill.FreePort()
		if err != nil {
			return nil, end, err
		}
		addrs[name] = fmt.Sprintf("127.0.0.1:%d", port)
	}
	self, err := os.Executable()
	if err != nil {
		return nil, end, err
	}
	nodeos := []string{self, "nodeos"}
	if program != "" {
		nodeos = []string{program}
	}
	user := ""
	if os.Geteuid() == 0 {
		user = "user root;"
	}
	for name, text := range map[string]string{
		"config.ini": fmt.Sprintf(`http-server-address = %s
http-validate-host = false
p2p-listen-endpoint = %s
producer-name = eosio
signature-provider = EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV=KEY:5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3
plugin = eosio::chain_api_plugin
`, addrs[node], addrs["p2p"]),
		"genesis.json": fmt.Sprintf(`{"initial_timestamp":%q,"initial_key":"EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"}`,
			time.Now().UTC().Truncate(time.Second).Format("2006-01-02T15:04:05.000")),
		"nginx.conf": fmt.Sprintf(`%s
daemon off;
worker_processes auto;
pid nginx.pid;
error_log stderr;
events { worker_connections 1024; }
http {
	access_log off;
	client_body_temp_path body;
	proxy_temp_path proxy;
	fastcgi_temp_path fastcgi;
	uwsgi_temp_path uwsgi;
	scgi_temp_path scgi;
	proxy_cache_path cache keys_zone=api:10m max_size=64m;
	upstream node { server %s; keepalive 64; }
	proxy_http_version 1.1;
	proxy_set_header Connection "";
	server {
		listen %s;
		keepalive_requests 100000000;
		location / { proxy_pass http://node; }
		location ~ ^/v1/chain/(get_info|get_block)$ {
			proxy_pass http://node;
			proxy_cache api;
			proxy_cache_methods GET HEAD POST;
			proxy_cache_key $uri|$request_body;
			proxy_cache_valid 200 1s;
			proxy_cache_lock on;
		}
	}
}
`, user, addrs[node], addrs[nginx]),
		"haproxy.cfg": fmt.Sprintf(`defaults
    mode http
    timeout connect 2s
    timeout client 30s
    timeout server 30s
    http-reuse always
listen api
    bind %s
    server node %s
`, addrs[haproxy], addrs[node]),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			return nil, end, err
		}
	}
	for _, s := range []struct {
		name string
		args []string
	}{
		{node, append(nodeos, "--config-dir", dir, "--data-dir", filepath.Join(dir, "data"), "--genesis-json", filepath.Join(dir, "genesis.json"), "-e")},
		{ours, []string{self, "public", addrs[node], addrs[ours]}},
		{ceiling, []string{self, ceiling, addrs[ceiling]}},
		{nginx, []string{nginx, "-p", dir, "-c", "nginx.conf"}},
		{haproxy, []string{haproxy, "-db", "-f", filepath.Join(dir, "haproxy.cfg")}},
	} {
		said, err := os.Create(filepath.Join(dir, s.name+".log"))
		if err != nil {
			return nil, end, err
		}
		cmd := exec.Command(s.args[0], s.args[1:]...) //nolint:noctx // end stops it with SIGTERM
		cmd.Stdout, cmd.Stderr = said, said
		err = cmd.Start()
		said.Close()
		if err != nil {
			return nil, end, err
		}
		running = append(running, cmd)
		all[s.name] = server{addrs[s.name], cmd.Process.Pid}
		if err := answers(ctx, addrs[s.name]); err != nil {
			text, _ := os.ReadFile(said.Name())
			return nil, end, fmt.Errorf("%s: %w: %s", s.name, err, text[max(0, len(text)-2000):])
		}
	}
	return all, end, nil
}

// answers waits until a server answers with 200.
func answers(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+"/v1/chain/get_info", nil)
		if err != nil {
			return err
		}
		resp, err := http.DefaultClient.Do(req)
		if err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
			err = fmt.Errorf("it answers %s", resp.Status)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return err
		}
	}
}

// constant responds to every request with as many bytes as get_info has.
func constant(listen string) error {
	runtime.GOMAXPROCS(1) // like the public API
	body := bytes.Repeat([]byte{' '}, 900)
	return http.ListenAndServe(listen, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(body)
	}))
}

// servePublicAPI serves the public API as a manager does, without the cluster.
func servePublicAPI(target, listen string) error {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1) // as beside a signing key
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if file := os.Getenv("ROUNDTABLE_BENCH_PROFILE"); file != "" {
		f, err := os.Create(file)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	client, err := nodeapi.New(nodeapi.Config{Addr: target})
	if err != nil {
		return err
	}
	monitor := roundtable.NewMonitor(roundtable.MonitorConfig{Client: client})
	go monitor.Run(ctx)
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", listen)
	if err != nil {
		return err
	}
	server := public.New(public.Config{
		Self: "m1", Node: target, Requests: 64, Running: func() bool { return true },
		Fallback: func() bool { return false },
		Log:      slog.New(slog.NewTextHandler(os.Stderr, nil)),
		Watch: func() (public.Condition, <-chan struct{}) {
			v, changed := monitor.View()
			c := public.Condition{Final: v.LIB}
			if !v.Running {
				c.Down = "it does not answer"
			}
			return c, changed
		},
		Settings: func() public.Settings {
			return public.Settings{Origin: "*", Connections: 1000, Timeout: 10 * time.Second, Cache: 64 << 20}
		},
	})
	return server.Serve(ctx, l)
}
