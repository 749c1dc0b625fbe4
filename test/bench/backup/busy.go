package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/internal/clock"
	"roundtable/test/fakes"
)

// busyLine is the line of all situations.
var busyLine = fakes.LineConfig{Rate: 100e6 / 8, RoundTrip: 30 * time.Millisecond, Buffer: 200 * time.Millisecond, MTU: 1500}

const (
	headStart   = 6 * time.Second  // of the transfer or of the disturbance
	settling    = 15 * time.Second // after both have begun
	measuring   = 20 * time.Second
	busySetSize = 600 << 20 // more than the line carries meanwhile
)

// situation is a transfer, and something that delays its line.
type situation struct {
	name          string
	job           string
	disturb       func(context.Context, network) error
	disturbsFirst bool
}

var situations = []situation{
	{"restore beside one download", worker.DoRestore, download, false},
	{"the same, if that download began first", worker.DoRestore, download, true},
	{"backup beside one upload", worker.DoBackup, upload, false},
	{"restore after the route grows by 120 ms", worker.DoRestore, lengthenRoute, false},
	{"restore, round trip from 60 to 140 ms", worker.DoRestore, varyRoute, true},
}

func download(ctx context.Context, n network) error { return flood(ctx, n.store, n.neighbor) }
func upload(ctx context.Context, n network) error   { return flood(ctx, n.neighbor, n.store) }

func lengthenRoute(_ context.Context, n network) error {
	n.SetRoundTrip(busyLine.RoundTrip + 120*time.Millisecond)
	return nil
}

func varyRoute(ctx context.Context, n network) error {
	for began := time.Now(); clock.Sleep(ctx, 20*time.Millisecond) == nil; {
		n.SetRoundTrip(time.Duration(100+40*math.Sin(2*time.Since(began).Seconds())) * time.Millisecond)
	}
	return nil
}

// flood sends over one plain TCP connection until ctx ends.
func flood(ctx context.Context, from, to *fakes.Host) error {
	address := &net.TCPAddr{IP: to.Addr.AsSlice(), Port: 9001}
	var listener net.Listener
	if err := to.Run(func() (err error) { listener, err = net.ListenTCP("tcp", address); return err }); err != nil {
		return err
	}
	defer listener.Close()
	var sender net.Conn
	if err := from.Run(func() (err error) { sender, err = net.DialTCP("tcp", nil, address); return err }); err != nil {
		return err
	}
	defer sender.Close()
	receiver, err := listener.Accept()
	if err != nil {
		return err
	}
	defer receiver.Close()
	go func() { _, _ = io.Copy(io.Discard, receiver) }()
	for block := make([]byte, 64<<10); err == nil && ctx.Err() == nil; {
		_, err = sender.Write(block)
	}
	return err
}

// compareOnBusyLines prints the rate that each program gets in each situation. The situations run at the same time,
// each on its own line.
func (b *bench) compareOnBusyLines(ctx context.Context, programs []string, rounds int) error {
	b.far.line = busyLine
	if err := b.prepareBusy(ctx, programs[0]); err != nil {
		return err
	}
	for range rounds {
		for _, program := range programs {
			rates := make([]float64, len(situations))
			var all errgroup.Group
			for i, s := range situations {
				all.Go(func() error {
					return b.far.with(ctx, func(n network) (err error) {
						rates[i], err = b.measureRate(ctx, n, program, s)
						return err
					})
				})
			}
			if err := all.Wait(); err != nil {
				return err
			}
			for i, s := range situations {
				b.note(s.name, program, rates[i])
			}
		}
	}
	fmt.Fprintf(os.Stdout, "\nMbit/s of %d, medians: %v\n", busyLine.Rate*8/1e6, programs)
	for _, s := range situations {
		fmt.Fprintf(os.Stdout, "%-42s", s.name)
		for _, program := range programs {
			rate, _ := b.median(s.name, program)
			fmt.Fprintf(os.Stdout, "%6.0f", rate)
		}
		fmt.Fprintln(os.Stdout)
	}
	return nil
}

// prepareBusy writes random data, and puts a backup of it into the store's folder.
func (b *bench) prepareBusy(ctx context.Context, program string) error {
	data, repository := make([]byte, busySetSize), filepath.Join(b.dir, "busy")
	_, _ = rand.Read(data)
	err := errors.Join(os.MkdirAll(b.source, 0o700), os.MkdirAll(repository, 0o700),
		os.WriteFile(filepath.Join(b.source, "blocks.log"), data, 0o600))
	if err != nil {
		return err
	}
	job := worker.Job{ID: "first", Create: true, Repository: worker.Repository{URL: "file://" + repository}}
	for _, job.Do = range []string{worker.DoBackup, worker.DoCommit} {
		if err := b.runWorker(ctx, program, job); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) runWorker(ctx context.Context, program string, job worker.Job) error {
	job.Source = &backup.Source{Dir: b.source, Meta: backup.Meta{Kind: "data", Created: 1}, ReadBack: true}
	text, err := json.Marshal(job)
	if err == nil {
		_, _, err = execute(ctx, "", string(text), nil, program, "worker")
	}
	return err
}

// measureRate returns a transfer's Mbit/s on the wire, once the situation has settled.
func (b *bench) measureRate(ctx context.Context, n network, program string, s situation) (float64, error) {
	job := worker.Job{
		Do: s.job, ID: "first", Folder: filepath.Join(b.dir, rand.Text()),
		Repository: worker.Repository{URL: "s3://busy?endpoint=https://" + storeAt, Env: b.far.env()},
	}
	defer func() { _ = os.RemoveAll(job.Folder) }()
	direction := &n.Back
	if s.job == worker.DoBackup {
		job.ID, job.Cache, direction = rand.Text(), job.Folder, &n.Out
	}
	ctx, stop := context.WithCancel(ctx)
	running, ctx := errgroup.WithContext(ctx)
	defer func() { stop(); _ = running.Wait() }()
	earlier := func() error {
		err := n.client.Run(func() error { return b.runWorker(ctx, program, job) })
		return errors.Join(fmt.Errorf("%s: the transfer ended early", s.name), err)
	}
	later := func() error { return s.disturb(ctx, n) }
	if s.disturbsFirst {
		earlier, later = later, earlier
	}
	running.Go(earlier)
	_ = clock.Sleep(ctx, headStart)
	running.Go(later)
	_ = clock.Sleep(ctx, settling)
	before := direction.Stats().PerHost[n.client.Addr]
	_ = clock.Sleep(ctx, measuring)
	bytes := direction.Stats().PerHost[n.client.Addr] - before
	return float64(bytes) * 8e-6 / measuring.Seconds(), context.Cause(ctx)
}
