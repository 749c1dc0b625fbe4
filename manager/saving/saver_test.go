package saving

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/backup/backuptest"
	"roundtable/backup/record"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/test/kit"
)

// world is a member m2, with the CA key and one repository.
type world struct {
	t     *testing.T
	saver *Saver
	ca    *security.CA
	store backuptest.Memory

	mu    sync.Mutex
	state *fsm.State
	peers map[string]health.Peer
	away  bool
	puts  int

	home string
}

// newWorld takes more lines for config.toml. A repository named dead never answers.
func newWorld(t *testing.T, lines ...string) *world {
	t.Helper()
	home := t.TempDir()
	w := &world{t: t, state: fsm.New(), home: home}
	w.state.Cluster.Producers = []string{"bp"}
	w.state.Members = map[string]fsm.Member{"m1": {EntryVersion: 13}, "m2": {Incarnation: "i", EntryVersion: 13}}
	var err error
	if w.ca, _, err = security.Found(security.InHome(home), "c", time.Now()); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(home, "config.toml")
	kit.WriteFile(t, file, "[manager]\nid = \"m2\"\n[backup.repositories.main]\nurl = \"file:///mnt/backups\"\n"+
		strings.Join(lines, "\n"))
	c, err := config.Load(file, nil, nil)
	if c == nil { // it has no node, which the saver does not need
		t.Fatal(err)
	}
	w.saver = New(Config{
		Incarnation: "i", Settings: func() *config.Config { return c }, Files: security.InHome(home), Cluster: w,
		Repositories: w, SharedDigests: func() string { return "" }, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Scan: func(context.Context, string) error { return nil },
		Supersede: func(ctx context.Context, later int64) error {
			_, err := w.Propose(ctx, fsm.HoldCluster{Later: later}, "")
			return err
		},
	})
	go w.saver.Run(t.Context())
	return w
}

func (w *world) View() (*fsm.State, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state, nil
}

func (w *world) Peers() map[string]health.Peer {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.peers
}

func (*world) Barrier(context.Context) error { return nil }

func (*world) Origin() string { return "ab" }

func (w *world) Propose(_ context.Context, c fsm.Command, _ string) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next, result := w.state.Apply(fsm.Entry{Index: w.state.Index + 1, At: time.Now().UnixMilli(), Command: c})
	w.state = next
	return result.Index, result.Err
}

func (w *world) FindRecords(ctx context.Context, repository string, q record.Query) (record.Found, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.away || repository == "dead" {
		return record.Found{}, errors.New("it is away")
	}
	return record.Find(ctx, &w.store, q)
}

func (w *world) PutRecord(ctx context.Context, _ string, name record.Name, sealed []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.puts++
	return record.Put(ctx, &w.store, name, sealed)
}

// change edits the world, with a copy of its state.
func (w *world) change(edit func(s *fsm.State)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state = new(*w.state)
	edit(w.state)
}

func (w *world) wantRecords(after time.Duration, want int) {
	w.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.puts != want {
		w.t.Fatalf("got %d records, want %d; the report is %+v", w.puts, want, w.saver.Report())
	}
}

func (w *world) wantWait(after time.Duration, want string) {
	w.t.Helper()
	time.Sleep(after)
	err := w.saver.MaySign(w.t.Context())
	if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		w.t.Fatalf("got %v, want %q", err, want)
	}
}

func TestWhenARecordIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.wantRecords(time.Hour, 1)
		w.change(func(s *fsm.State) {
			s.History = []fsm.Event{{Index: 5, Kind: "token.removed"}, {Index: 6, Kind: "lease.granted"}}
		})
		w.wantRecords(2*tick, 2)
		w.change(func(s *fsm.State) {
			s.Jobs = map[string]fsm.Job{"claim": {Spec: fsm.JobSpec{Kind: fsm.JobAction}, Succeeded: 7}}
		})
		w.wantRecords(time.Minute, 2)
		w.wantRecords(paymentInterval, 3)
		w.wantRecords(23*time.Hour, 3)
		w.wantRecords(time.Hour, 4)
	})
}

func TestOnlyOneMemberSavesWhileItCan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		reports := func(r health.Record) {
			w.change(func(*fsm.State) {
				w.peers = map[string]health.Peer{"m1": {Alive: true, Report: health.Report{Record: r}}}
			})
		}
		reports(health.Record{CanSave: true})
		w.wantRecords(time.Hour, 0)
		reports(health.Record{CanSave: true, Problem: "denied"})
		w.wantRecords(2*tick, 1)
	})
}

func TestAFailureIsReportedAndRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.change(func(*fsm.State) { w.away = true })
		w.wantRecords(time.Hour, 0)
		if r := w.saver.Report(); !strings.Contains(r.Problem, "it is away") || time.Since(time.UnixMilli(r.Since)) < 59*time.Minute {
			t.Errorf("got the report %+v, want the problem since an hour", r)
		}
		w.change(func(*fsm.State) { w.away = false })
		w.wantRecords(maxRetryDelay+tick, 1)
	})
}

func TestARepositoryThatIsAwayStopsActionsOnlyForAReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.change(func(*fsm.State) { w.away = true })
		w.wantWait(time.Hour, "")

		w.change(func(s *fsm.State) { s.Unrecorded.Until = time.Now().UnixMilli() })
		w.wantWait(outageWait-time.Second, "the cluster was down")
		w.wantWait(2*time.Second, "")

		w.change(func(*fsm.State) {
			now := chain.SlotAt(time.Now().UnixMilli())
			block := &health.ForeignBlock{Producer: "bp", Slot: now, Until: now + 100}
			w.peers = map[string]health.Peer{"m1": {Report: health.Report{Foreign: block}}}
		})
		w.wantWait(0, "another node produces")
	})
}

func TestALaterGenerationStopsActionsAtOnceAndHoldsTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.wantRecords(time.Minute, 1)
		name := record.Name{Origin: "ab", Generation: 9, Number: 1, Key: record.KeyID(&w.ca.PrivateKey().PublicKey)}
		if err := w.saver.put(t.Context(), record.Record{}, name, w.ca); err != nil {
			t.Fatal(err)
		}
		w.wantWait(actionLookAge, "has taken over")
		w.wantRecords(2*maxRecordAge, 2)
		if s, _ := w.View(); s.Hold == nil || s.Hold.Later != 9 {
			t.Errorf("got the hold %+v, want one for generation 9", s.Hold)
		}
	})
}

func TestJobsWaitUntilATakeoverIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.change(func(s *fsm.State) {
			w.away = true
			s.Generation = fsm.Generation{Origin: "cd", Number: 9, Unsaved: new(int64(1))}
		})
		w.wantRecords(time.Hour, 0)
		if s, _ := w.View(); s.JobsWait() == "" {
			t.Fatal("jobs run without a record")
		}
		w.change(func(*fsm.State) { w.away = false })
		w.wantRecords(maxRetryDelay+time.Minute, 1)
		if s, _ := w.View(); s.JobsWait() != "" {
			t.Errorf("jobs still wait: %s", s.JobsWait())
		}
	})
}

func TestADeadRepositoryCausesNoRecordsInAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "[backup.repositories.dead]", `url = "file:///mnt/dead"`)
		w.wantRecords(time.Hour, 1)
		if r := w.saver.Report(); !strings.Contains(r.Problem, "repository dead") || r.Saved == 0 {
			t.Errorf("got the report %+v, want a record and a problem", r)
		}
	})
}

func TestAnUnusableFileDoesNotStopTheRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		kit.WriteFile(t, filepath.Join(w.home, "jobs.d", "copy.key"), kit.ReadFile(t, security.InHome(w.home).CAKey))
		kit.WriteFile(t, filepath.Join(w.home, "jobs.d", "broken.toml"), "every =")
		w.wantRecords(time.Hour, 1)
		name := record.Name{Origin: "ab", Number: 1, Key: record.KeyID(&w.ca.PrivateKey().PublicKey)}
		r, err := record.Read(t.Context(), &w.store, name, w.ca.PrivateKey())
		if err != nil || strings.Contains(string(r.Settings), "copy.key") || !strings.Contains(string(r.Settings), "broken.toml") {
			t.Errorf("got %s, %v, want the job's file without the CA key", r.Settings, err)
		}
		if got := w.saver.Report().Problem; !strings.Contains(got, "lacks a file") || len(r.Omitted) != 2 {
			t.Errorf("got the problem %q and the omissions %q", got, r.Omitted)
		}
	})
}

func TestWorkWaitsForTheFirstLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		waits := func(other health.Look) bool {
			s, _ := w.View()
			return health.MayBeSuperseded(s, map[string]health.Peer{
				"m1": {Alive: true, Report: health.Report{Record: health.Record{Look: other}}},
				"m2": {Alive: true, Report: health.Report{Record: w.saver.Report()}},
			})
		}
		if !waits(health.LookPending) || waits(health.LookDone) {
			t.Error("want a wait after a start of all members, and none after that of one")
		}
		w.wantRecords(2*tick, 1)
		if waits(health.LookPending) || !waits(health.LookSuperseded) {
			t.Error("want no wait after a look, unless it has found another cluster")
		}
	})
}

func TestARepositoryThatIsAwayConfirmsNoRestoredRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		wantLook := func(want health.Look, edit func(s *fsm.State)) {
			t.Helper()
			w.change(edit)
			w.wantRecords(heldLookInterval+2*tick, 0)
			if got := w.saver.Report().Look; got != want {
				t.Errorf("got the look %d, want %d", got, want)
			}
		}
		wantLook(health.LookDone, func(s *fsm.State) { s.Hold = &fsm.Hold{NewestIn: "main"} })
		wantLook(health.LookPending, func(*fsm.State) { w.away = true })
		wantLook(health.LookNone, func(s *fsm.State) { s.Hold = &fsm.Hold{NewestIn: "removed"} })
		wantLook(health.LookDone, func(s *fsm.State) { s.Hold = &fsm.Hold{} })
	})
}
