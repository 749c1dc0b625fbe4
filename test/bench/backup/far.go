package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"roundtable/internal/child"
	"roundtable/internal/clock"
	"roundtable/test/fakes"
)

// The hosts at the ends of the line. All are network namespaces without any other link.
const (
	clientHost   = "192.0.2.1"
	storeHost    = "192.0.2.2"
	neighborHost = "192.0.2.3" // beside the client
	storeAt      = storeHost + ":9000"
)

// farStore is an S3 server with TLS at the end of a simulated line. Its buckets are the folders in dir.
type farStore struct {
	program string // versitygw
	dir     string
	line    fakes.LineConfig
}

func (f *farStore) certificate() string { return filepath.Join(f.dir, "store.crt") }

// env is what a client needs to use the store.
func (f *farStore) env() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=bench", "AWS_SECRET_ACCESS_KEY=bench-secret", "AWS_DEFAULT_REGION=us-east-1",
		"AWS_CA_BUNDLE=" + f.certificate(), "SSL_CERT_FILE=" + f.certificate(),
	}
}

func (f *farStore) key() string { return filepath.Join(f.dir, "store.key") }

func (f *farStore) createCertificate(ctx context.Context) error {
	_, _, err := execute(ctx, f.dir, "", nil, "openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc",
		"-subj", "/CN=store", "-addext", "subjectAltName=IP:"+storeHost, "-keyout", f.key(), "-out", f.certificate())
	return err
}

// network is a line with its hosts.
type network struct {
	*fakes.Line
	client, neighbor, store *fakes.Host
}

// with starts the store on a new network, and calls do on the client's host.
func (f *farStore) with(ctx context.Context, do func(network) error) error {
	neighbor, errNeighbor := fakes.NewHost(netip.MustParseAddr(neighborHost))
	near, errNear := fakes.NewHost(netip.MustParseAddr(clientHost))
	far, errFar := fakes.NewHost(netip.MustParseAddr(storeHost))
	defer func() { _, _, _ = neighbor.Close(), near.Close(), far.Close() }()
	if err := errors.Join(errNeighbor, errNear, errFar, os.Setenv("NO_PROXY", storeHost)); err != nil {
		return err
	}
	line, err := fakes.ConnectHosts(ctx, f.line, []*fakes.Host{near, neighbor}, []*fakes.Host{far})
	if err != nil {
		return err
	}
	defer func() { _ = line.Close() }()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	cmd := exec.CommandContext(ctx, f.program, "--access", "bench", "--secret", "bench-secret", "--port", storeAt,
		"--cert", f.certificate(), "--key", f.key(), "--keep-alive", "--quiet", "posix", f.dir)
	cmd.Stderr = os.Stderr
	server, err := child.Start(cmd, child.Options{Around: far.Run, DeathSignal: syscall.SIGKILL})
	if err != nil {
		return err
	}
	defer func() { stop(); _ = server.Wait() }()
	if err := clock.Sleep(ctx, time.Second); err != nil { // if it needs longer, the tools retry
		return err
	}
	err = near.Run(func() error { return do(network{line, near, neighbor, far}) })
	fmt.Fprintf(os.Stderr, "mean queue: %v to the store, %v back\n",
		line.Out.Stats().MeanQueue, line.Back.Stats().MeanQueue)
	return err
}

// reportFar compares our times with those of each restic.
func (b *bench) reportFar(w io.Writer) {
	fmt.Fprintf(w, "\n%d Mbit/s, round trip %v; medians of the ratios of each round\n",
		b.far.line.Rate*8/1e6, b.far.line.RoundTrip)
	for _, what := range []string{complete, restored} {
		for _, tool := range []string{"roundtable", "roundtable+age"} {
			for _, peer := range []string{"restic", "restic-8"} {
				if v, ok := b.ratio(what, tool, what, peer); ok {
					fmt.Fprintf(w, "%-30s%16s / %-10s%6.2f\n", what, tool, peer, v)
				}
			}
		}
	}
}
