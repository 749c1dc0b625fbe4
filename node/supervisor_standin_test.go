package node

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/internal/durable"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
	"roundtable/test/kit"
)

// buildSim builds simnodeos: not for -short.
func buildSim(t *testing.T) string {
	t.Helper()
	return filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
}

func newGenesis(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "genesis.json")
	stamp := time.Now().UTC().Truncate(time.Second).Format("2006-01-02T15:04:05.000")
	if err := os.WriteFile(path, fmt.Appendf(nil, `{"initial_timestamp": %q, "initial_key": %q}`, stamp, devPub), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestWithSimnodeos runs the whole package against the real simnodeos binary: configuration, start, log, API, pause, SIGKILL, replay, stop.
func TestWithSimnodeos(t *testing.T) {
	bin := buildSim(t)
	version := must[Version](t)(ReadVersion(t.Context(), Program{Path: bin}))
	if version.Major != 1 {
		t.Error(version)
	}

	dir := t.TempDir()
	genesis := newGenesis(t)
	http, p2p := kit.LoopbackAddress(t), kit.LoopbackAddress(t)
	prepare := func() error {
		b, err := Build(Settings{HTTP: http, P2P: p2p, AgentName: "a", Template: "chain-state-db-size-mb = 64\n"})
		if err != nil {
			return err
		}
		// There is no gate here, so the node gets its key.
		b.Text = append(b.Text, "producer-name = eosio\nsignature-provider = "+devPub+"=KEY:"+devPriv+"\n"...)
		logging, err := BuildLogging(nil)
		if err != nil {
			return err
		}
		if err := durable.Write(dir+"/config/logging.json", logging); err != nil {
			return err
		}
		return durable.Write(dir+"/config/config.ini", b.Text)
	}
	if err := prepare(); err != nil {
		t.Fatal(err)
	}

	var mu sync.Mutex
	seen := map[nodelog.EventKind]int{}
	produced := map[uint32]string{}
	foreign := 0 // lines on stdout that are not producer_plugin's
	var m *Monitor
	r := newRig(t, "", func(c *Config) {
		c.Path, c.ConfigDir, c.DataDir, c.Env = bin, dir+"/config", dir+"/data", nil
		c.StartDown = true
		c.Pipeline = nodelog.NewPipeline(nodelog.PipelineConfig{OnEvent: func(e nodelog.Event) {
			mu.Lock()
			defer mu.Unlock()
			seen[e.Kind]++
			if e.Kind == nodelog.EventProduced {
				produced[e.Block.Num] = e.Block.ID
			}
			m.Event(e)
		}})
		c.Client = must[*nodeapi.Client](t)(nodeapi.New(nodeapi.Config{Addr: http}))
		c.Stdout = func() (*os.File, error) {
			rd, wr, err := os.Pipe()
			if err != nil {
				return nil, err
			}
			go func() {
				defer func() { _ = rd.Close() }()
				var all bytes.Buffer
				_, _ = all.ReadFrom(rd)
				mu.Lock()
				defer mu.Unlock()
				for line := range strings.SplitSeq(strings.TrimSpace(all.String()), "\n") {
					if l, ok := nodelog.Parse(line); ok && l.File != "producer_plugin.cpp" {
						foreign++
					}
				}
				seen["stdout"]++
			}()
			return wr, nil
		}
	})
	defer r.cfg.Pipeline.Close()
	defer r.cfg.Client.Close()
	client := r.cfg.Client
	blocks := make(chan chain.Block, 1000)
	b := &bench{t: t, Monitor: NewMonitor(MonitorConfig{Client: client, Watch: r.Watch, Producers: []string{"eosio"}, Poll: 50 * time.Millisecond,
		Slow: 200 * time.Millisecond, OnBlock: func(blk nodeapi.BlockInfo) { blocks <- blk.Block() }})}
	m = b.Monitor
	go b.Run(t.Context())

	if err := r.Start(t.Context(), "--genesis-json", genesis); err != nil {
		t.Fatal(err, r.cfg.Pipeline.Lines(20))
	}
	v := b.until("up", func(v *View) bool { return v.Healthy && v.PausedKnown && v.ScheduleKnown })
	if !v.Paused || v.Schedule.Names()[0] != "eosio" || v.Schedule.Producers[0].Keys[0] != devPub {
		t.Errorf("%+v", *v)
	}
	if err := client.Resume(t.Context()); err != nil {
		t.Fatal(err)
	}
	m.Poke()
	b.until("producing", func(v *View) bool { return v.Head.Num >= 5 && v.LIB > 2 && !v.Paused && v.Healthy })
	if err := Prove(t.Context(), ProveConfig{Monitor: b, Now: time.Now}); err != nil { // its own blocks count
		t.Error(err)
	}
	if err := client.Pause(t.Context()); err != nil {
		t.Fatal(err)
	}
	m.Poke()
	b.until("paused", func(v *View) bool { return v.Paused })
	next := uint32(0)
	for len(blocks) > 0 {
		blk := <-blocks
		if next != 0 && blk.Num != next {
			t.Errorf("#%d after #%d", blk.Num, next-1)
		}
		next = blk.Num + 1
		mu.Lock()
		if id := produced[blk.Num]; id != "" && !chain.SameID(id, blk.ID) {
			t.Errorf("#%d: %s on the chain, the log says %s", blk.Num, blk.ID, id)
		}
		mu.Unlock()
	}
	if next < 5 {
		t.Errorf("blocks up to #%d only", next)
	}

	pid := r.Status().PID
	r.Kill()
	st := r.until("replayed", func(s Status) bool { return s.State == StateRunning && s.PID != pid })
	if !st.Replaying || st.LastExit.Cause != CauseDirty {
		t.Error(st)
	}
	if v = b.until("up again", func(v *View) bool { return v.Healthy && v.PausedKnown }); !v.Paused {
		t.Error("started unpaused after a crash")
	}
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if e := r.Status().LastExit; e.Cause != CauseClean {
		t.Error(e)
	}

	// As after a kill in the middle of an append: the index lacks the last block, and the state is moved aside.
	l := r.Layout()
	index := must[os.FileInfo](t)(os.Stat(l.index()))
	if err := errors.Join(os.Truncate(l.index(), index.Size()-8), os.RemoveAll(l.State)); err != nil {
		t.Fatal(err)
	}
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err, r.cfg.Pipeline.Lines(20))
	}
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	kit.AwaitEqual(t, 5*time.Second, "lines from stdout", func() int {
		mu.Lock()
		defer mu.Unlock()
		return seen["stdout"]
	}, 4)
	mu.Lock()
	defer mu.Unlock()
	if foreign != 0 {
		t.Errorf("%d lines on stdout that are not producer_plugin's", foreign)
	}
	for _, kind := range []nodelog.EventKind{nodelog.EventStarted, nodelog.EventChainStarted, nodelog.EventHTTPUp, nodelog.EventP2PUp, nodelog.EventProduced, nodelog.EventDirty, nodelog.EventExiting} {
		if seen[kind] == 0 {
			t.Errorf("no event %s: %v", kind, seen)
		}
	}
	if s := r.cfg.Pipeline.Stats(); s.Unknown != 0 || s.Dropped != 0 {
		t.Errorf("%+v", s)
	}
}
