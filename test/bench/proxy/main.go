// Command proxy benchmarks the public API beside nginx and HAProxy, in front of the same node. Each round measures all of them in
// turns with wrk. It reports figures and is not a test. ROUNDTABLE_BENCH_PROFILE names a file for a CPU profile of the public API.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"roundtable/drill/standin"
)

func main() {
	if len(os.Args) > 1 { // this program is also three of the servers
		switch os.Args[1] {
		case "nodeos":
			os.Exit(standin.Main(os.Args[2:]))
		case "public":
			exit(servePublicAPI(os.Args[2], os.Args[3]))
		case ceiling:
			exit(constant(os.Args[2]))
		}
	}
	exit(run())
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// question is a kind of request and who is asked.
type question struct {
	name    string
	path    string
	body    string
	cached  bool
	servers []string
}

// The servers. The node is asked without anything before it.
const (
	node    = "node"
	ours    = "roundtable"
	nginx   = "nginx"
	haproxy = "haproxy"
	ceiling = "bare-http" // net/http with a handler that does no work: the most that the public API could reach
)

var questions = []question{
	{"get_info, cached", "/v1/chain/get_info", "", true, []string{node, ours, nginx, ceiling}},
	{"irreversible block, cached", "/v1/chain/get_block", `{"block_num_or_id":2}`, true, []string{node, ours, nginx}},
	{"get_producer_schedule, not cached", "/v1/chain/get_producer_schedule", "", false, []string{node, ours, nginx, haproxy}},
}

// figure is what wrk measured.
type figure struct {
	rate     float64 // requests a second
	requests float64
	p99      time.Duration
	cpu      time.Duration // processor time of the server for a request
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	rounds := flag.Int("rounds", 3, "how often")
	length := flag.Duration("for", 4*time.Second, "how long each server is asked in a round")
	clients := flag.Int("clients", 16, "connections")
	only := flag.String("only", "", "measure only the requests whose name has this text, such as get_info")
	installed, _ := exec.LookPath("nodeos")
	program := flag.String("nodeos", installed, "a nodeos to stand behind them; without it, a stand-in, which answers faster")
	flag.Parse()
	questions = slices.DeleteFunc(questions, func(q question) bool { return !strings.Contains(q.name, *only) })
	if len(questions) == 0 {
		return fmt.Errorf("-only: no request has %q in its name; try get_info, block or schedule", *only)
	}
	if err := install(ctx); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "roundtable-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	servers, end, err := serve(ctx, dir, *program)
	defer end()
	if err != nil {
		return err
	}
	got := map[string]map[string][]figure{}
	for round := range *rounds {
		for _, q := range questions {
			if got[q.name] == nil {
				got[q.name] = map[string][]figure{}
			}
			turn := round % len(q.servers)
			for _, server := range slices.Concat(q.servers[turn:], q.servers[:turn]) {
				before := servers[server].cpu()
				f, err := measure(ctx, dir, servers[server].addr, q, *clients, *length)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", server, q.name, err)
				}
				f.cpu = time.Duration(float64(servers[server].cpu()-before) / f.requests)
				got[q.name][server] = append(got[q.name][server], f)
			}
		}
	}
	report(got, *program != "")
	return nil
}

var (
	allLine  = regexp.MustCompile(`([0-9]+) requests in`)
	rateLine = regexp.MustCompile(`Requests/sec:\s+([0-9.]+)`)
	p99Line  = regexp.MustCompile(`(?m)^\s+99%\s+([0-9.]+(?:us|ms|s))$`)
	badLine  = regexp.MustCompile(`(?m)^\s*(Non-2xx.*|Socket errors:.*)$`)
)

// measure runs wrk once.
func measure(ctx context.Context, dir, addr string, q question, clients int, length time.Duration) (figure, error) {
	script := filepath.Join(dir, "request.lua")
	text := fmt.Sprintf("wrk.method = \"POST\"\nwrk.body = %q\nwrk.headers[\"Content-Type\"] = \"application/json\"\n", q.body)
	if err := os.WriteFile(script, []byte(text), 0o600); err != nil {
		return figure{}, err
	}
	out, err := exec.CommandContext(ctx, "wrk", "-t1", "-c"+strconv.Itoa(clients), "-d"+strconv.Itoa(int(length.Seconds()))+"s", "--latency", "-s", script,
		"http://"+addr+q.path).CombinedOutput()
	if err != nil {
		return figure{}, fmt.Errorf("%w: %s", err, out)
	}
	if bad := badLine.Find(out); bad != nil {
		return figure{}, errors.New(strings.TrimSpace(string(bad)))
	}
	all, rate, p99 := allLine.FindSubmatch(out), rateLine.FindSubmatch(out), p99Line.FindSubmatch(out)
	if all == nil || rate == nil || p99 == nil {
		return figure{}, fmt.Errorf("wrk wrote: %s", out)
	}
	var f figure
	if f.requests, err = strconv.ParseFloat(string(all[1]), 64); err != nil {
		return f, err
	}
	if f.rate, err = strconv.ParseFloat(string(rate[1]), 64); err != nil {
		return f, err
	}
	f.p99, err = time.ParseDuration(string(p99[1]))
	return f, err
}

// target is the rate of cached reads, relative to nginx with proxy_cache.
const target = 0.8

// report prints the medians and the ratios. The ratio to the node matters only if that is a real one.
func report(got map[string]map[string][]figure, genuine bool) {
	median := func(question, server string) figure {
		all := got[question][server]
		rates := slices.SortedFunc(slices.Values(all), func(a, b figure) int { return cmp.Compare(a.rate, b.rate) })
		times := slices.SortedFunc(slices.Values(all), func(a, b figure) int { return cmp.Compare(a.p99, b.p99) })
		cpus := slices.SortedFunc(slices.Values(all), func(a, b figure) int { return cmp.Compare(a.cpu, b.cpu) })
		return figure{rate: rates[len(all)/2].rate, p99: times[len(all)/2].p99, cpu: cpus[len(all)/2].cpu}
	}
	w := os.Stdout
	fmt.Fprintf(w, "%-36s%-12s%14s%12s%18s\n", "medians", "", "requests/s", "p99", "CPU per request")
	for _, q := range questions {
		for _, server := range q.servers {
			f := median(q.name, server)
			fmt.Fprintf(w, "%-36s%-12s%14.0f%12s%18s\n", q.name, server, f.rate, f.p99, f.cpu.Round(100*time.Nanosecond))
		}
	}
	fmt.Fprintln(w)
	for _, q := range questions {
		for _, other := range q.servers {
			if other == ours || other == node && !genuine {
				continue
			}
			ratio, verdict := median(q.name, ours).rate/median(q.name, other).rate, ""
			if other == nginx && q.cached {
				other, verdict = "nginx with proxy_cache", fmt.Sprintf("  >= %.1f  ok", target)
				if ratio < target {
					verdict = fmt.Sprintf("  < %.1f  MISSED", target)
				}
			}
			fmt.Fprintf(w, "%-60s%6.2f%s\n", q.name+": times "+other, ratio, verdict)
		}
	}
}
