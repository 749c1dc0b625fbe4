package spec

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/control/controltest"
	"roundtable/fsm"
)

// settled is long enough for any change to count.
const settled = 20 * time.Second

// group applies its members' proposals to one state.
type group struct {
	*controltest.Group
	t       *testing.T
	mu      sync.Mutex
	entries []string // "MEMBER KIND"
	down    error    // of every proposal
	noHead  error    // of FirstDue
	log     strings.Builder
}

type member struct {
	*group
	id, dir  string
	confines bool
	files    *Files
	stop     func()
}

// inGroup runs a test in virtual time with the members a and b.
func inGroup(t *testing.T, test func(g *group, a, b *member)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		g := &group{t: t, Group: controltest.NewGroup(fsm.New(), nil)}
		var members []*member
		for _, id := range []string{"a", "b"} {
			g.State.Members[id] = fsm.Member{ID: id, EntryVersion: fsm.EntryVersion}
			m := &member{group: g, id: id, confines: true, dir: filepath.Join(t.TempDir(), "jobs.d")}
			g.must(os.Mkdir(m.dir, 0o700))
			members = append(members, m)
		}
		for _, m := range members {
			m.start()
			defer func() { m.stop() }()
		}
		time.Sleep(scanInterval / 2) // the test acts between two looks
		test(g, members[0], members[1])
	})
}

func (m *member) start() {
	m.files = NewFiles(Config{
		Dir: m.dir, Member: m.id, Cluster: m, Log: slog.New(slog.NewTextHandler(m.group, nil)),
		Unconfined: func() string {
			if m.confines {
				return ""
			}
			return "old kernel"
		},
		FirstDue: func(s fsm.JobSpec) (int64, error) {
			m.mu.Lock()
			defer m.mu.Unlock()
			if m.noHead != nil {
				return 0, m.noHead
			}
			return time.Now().UnixMilli() + s.When.Every, nil
		},
	})
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { m.files.Run(ctx) })
	m.stop = func() { cancel(); wg.Wait() }
}

func (m *member) Propose(_ context.Context, cmd fsm.Command, _ string) (uint64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.entries = append(m.entries, m.id+" "+cmd.Kind()); m.down != nil {
		return 0, m.down
	}
	return m.Apply(fsm.Entry{At: time.Now().UnixMilli(), By: m.id, Command: cmd})
}

func (g *group) Write(line []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.log.Write(line)
}

func (g *group) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g *group) locked(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
}

func (g *group) job(id string) fsm.Job {
	state, _ := g.View()
	return state.Jobs[id]
}

// expect waits, and then compares the proposals since the last call, in any order.
func (g *group) expect(want ...string) {
	g.t.Helper()
	got := g.settle()
	if slices.Sort(want); !slices.Equal(got, want) {
		g.t.Fatalf("proposed %q, want %q", got, want)
	}
}

func (g *group) settle() (entries []string) {
	time.Sleep(settled)
	g.locked(func() { entries, g.entries = g.entries, nil })
	slices.Sort(entries)
	return entries
}

func (g *group) expectLogged(text string, times int) {
	g.t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	if n := strings.Count(g.log.String(), text); n != times {
		g.t.Errorf("%q was logged %d times, want %d:\n%s", text, n, times, &g.log)
	}
}

// expectFaults compares the member's reported faults with the beginnings of "FILE: PROBLEM".
func (m *member) expectFaults(want ...string) {
	m.t.Helper()
	state, _ := m.View()
	got := state.JobHosts[m.id].Faults
	if !slices.EqualFunc(got, want, func(f fsm.FileFault, w string) bool {
		return strings.HasPrefix(f.File+": "+f.Problem, w)
	}) {
		m.t.Errorf("the faults of %s are %q, want %q", m.id, got, want)
	}
}

// expectRuns checks that the member has the version in force, and its interval.
func (m *member) expectRuns(id string, every time.Duration) {
	m.t.Helper()
	local, ok := m.files.Lookup(id)
	if job := m.job(id); !ok || !job.HasFile(m.id) || local.Digest != job.File.Digest ||
		job.Spec.When.Every != every.Milliseconds() {
		m.t.Errorf("%s should run %s every %s; it has %+v, and the state %+v", m.id, id, every, local, job)
	}
}

func (m *member) path(name string) string { return filepath.Join(m.dir, name) }

func (m *member) write(name, text string) {
	m.t.Helper()
	m.must(os.WriteFile(m.path(name), []byte(text), 0o600))
	m.date(name, time.Now())
}

func (m *member) date(name string, at time.Time) { m.must(os.Chtimes(m.path(name), at, at)) }

func every(interval string) string { return `every = "` + interval + `"` + report }

func TestNothingIsProposedWithoutJobs(t *testing.T) {
	inGroup(t, func(g *group, a, b *member) {
		g.must(os.Remove(b.dir))
		g.must(os.Chmod(a.dir, 0o777))
		for _, name := range []string{
			".x.toml", ".x.toml.swp", "x.toml~", "#x.toml#", "x.toml.bak", "x.toml.dpkg-old", "~$x.toml",
			"4913", "x.key",
		} {
			a.write(name, "junk")
		}
		g.must(os.Symlink("user@host.123", a.path(".#x.toml")))
		g.expect()
		g.expectLogged("\n", 0)
	})
}

func TestAFileIsAddedChangedAndWithdrawn(t *testing.T) {
	inGroup(t, func(g *group, a, b *member) {
		b.loseConfinement()
		a.write("x.toml", every("1m"))
		g.expect("a job.put", "a job.host", "b job.host")
		a.expectRuns("x", time.Minute)
		if state, _ := g.View(); state.JobHosts["b"].Unconfined != "old kernel" {
			t.Errorf("hosts: %+v", state.JobHosts)
		}
		a.write("x.toml", "# only a comment\n"+every("60s"))
		g.expect()
		a.stop()
		a.start()
		a.expectRuns("x", time.Minute)
		g.expect()
		a.write("x.toml", every("2m"))
		g.expect("a job.put")
		a.expectRuns("x", 2*time.Minute)
		g.must(os.Remove(a.path("x.toml")))
		g.expect("a job.withdraw")
		if _, ok := a.files.Lookup("x"); ok || !g.job("x").Orphaned() {
			t.Errorf("it is still there: %+v", g.job("x"))
		}
	})
}

func TestSavingAFileDoesNoHarm(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		text := every("1m") + "env.A = \"1\"\n"
		a.write("x.toml", text)
		g.settle()
		for _, step := range []struct {
			change func()
			lasts  time.Duration
		}{
			{func() { a.write("x.toml", every("1m")) }, time.Second}, // valid, but not all of it
			{func() { a.write("x.toml", text[:10]) }, 3 * time.Second},
			{func() { a.write("x.toml", "") }, 3 * time.Second},
			{func() { g.must(os.Remove(a.path("x.toml"))) }, 3 * time.Second},
		} {
			step.change()
			time.Sleep(step.lasts)
			a.expectRuns("x", time.Minute)
			a.write("x.toml", text)
			g.expect()
		}
		g.expectLogged("\n", 0)
	})
}

func TestDifferentVersionsDoNotTakeTurns(t *testing.T) {
	inGroup(t, func(g *group, a, b *member) {
		a.write("x.toml", every("1m"))
		g.settle()
		b.write("x.toml", every("2m"))
		b.date("x.toml", time.Now().Add(-time.Hour))
		g.expect("b job.put")
		a.expectRuns("x", time.Minute)

		b.date("x.toml", time.Now().AddDate(1, 0, 0)) // a wrong clock must not win forever
		g.expect("b job.put")
		b.expectRuns("x", 2*time.Minute)
		a.date("x.toml", time.Now())
		g.expect("a job.put")
		a.expectRuns("x", time.Minute)

		g.must(os.Remove(a.path("x.toml")))
		g.expect("a job.withdraw") // the older version does not come back by itself
		b.date("x.toml", time.Now())
		g.expect("b job.put")
		b.expectRuns("x", 2*time.Minute)
	})
}

func TestAnOlderFileReturnsOnlyWhenTouched(t *testing.T) {
	older := func(m *member) {
		m.write("x.toml", every("2m"))
		m.date("x.toml", time.Now().Add(-time.Hour))
	}
	for name, lose := range map[string]func(g *group, a, b *member) (hasOlder *member){
		"a typo in the newer file": func(g *group, a, b *member) *member {
			older(b)
			g.settle()
			a.write("x.toml", "every = 1m")
			return b
		},
		"its host is removed": func(g *group, a, b *member) *member {
			older(b)
			g.settle()
			a.stop()
			_, err := b.Propose(context.Background(), fsm.RemoveMember{ID: "a"}, "")
			g.must(err)
			return b
		},
		"its host is restored with the older file": func(_ *group, a, _ *member) *member {
			a.stop()
			older(a)
			a.start()
			return a
		},
		"both hosts are restored with the older file": func(g *group, a, b *member) *member {
			b.write("x.toml", every("1m"))
			g.settle()
			for _, m := range []*member{a, b} {
				m.stop()
				older(m)
			}
			a.start()
			b.start()
			g.settle()
			g.must(os.Remove(b.path("x.toml")))
			return a
		},
		"the newer file was dated by a wrong clock": func(g *group, a, b *member) *member {
			a.write("x.toml", every("3m"))
			g.settle()
			older(b)
			a.write("x.toml", every("1m"))
			a.date("x.toml", time.Now().AddDate(1, 0, 0))
			g.settle()
			g.must(os.Remove(a.path("x.toml")))
			return b
		},
		"a host with the older file returns later": func(g *group, a, b *member) *member {
			g.must(os.Remove(a.path("x.toml")))
			g.settle()
			older(b)
			return b
		},
	} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, func(g *group, a, b *member) {
				a.write("x.toml", every("1m"))
				g.settle()
				m := lose(g, a, b)
				g.settle()
				if job := g.job("x"); !job.Orphaned() || job.Spec.When.Every != time.Minute.Milliseconds() {
					t.Fatalf("got the job %+v, want the newer version to wait for its file", job)
				}
				m.date("x.toml", time.Now())
				g.settle()
				m.expectRuns("x", 2*time.Minute)
				m.expectFaults()
			})
		})
	}
}

func TestNothingIsOfferedFromAnOutdatedState(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		g.Set(func(s *fsm.State) {
			s.Members["a"] = fsm.Member{ID: "a", Incarnation: "before", EntryVersion: fsm.EntryVersion}
		})
		a.write("x.toml", every("1m"))
		g.expect()
	})
}

func TestAnOperatorMayMoveAnOlderFileBack(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		a.write("x.toml", every("1m"))
		g.settle()
		a.write("x.toml", every("2m"))
		a.date("x.toml", time.Now().Add(-time.Hour))
		g.settle()
		a.expectRuns("x", 2*time.Minute)
	})
}

func TestBadFilesAreReportedAndTheOthersGoOn(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		a.write("good.toml", every("1m"))
		a.write("typo.toml", every("1m"))
		g.settle()
		a.write("typo.toml", `evrey = "1m"`+report)
		a.write("good.toml.txt", every("1m"))
		a.write("open.toml", every("1m"))
		g.must(os.Chmod(a.path("open.toml"), 0o646))
		g.must(syscall.Mkfifo(a.path("pipe.toml"), 0o600))
		g.must(os.Symlink("nowhere", a.path("link.toml")))
		g.expect("a job.withdraw", "a job.host")
		a.expectFaults("good.toml.txt: the name", "link.toml: it cannot be read", "open.toml: other users can write to it",
			"pipe.toml: it is not a regular file", "typo.toml: line 1: evrey: unknown key (hint: did you mean every?)")
		a.expectRuns("good", time.Minute)
		g.expect()
		g.expectLogged("job file refused", 5)

		for _, name := range []string{"good.toml.txt", "link.toml", "pipe.toml"} {
			g.must(os.Remove(a.path(name)))
		}
		g.must(os.Chmod(a.path("open.toml"), 0o644))
		a.write("typo.toml", every("1m"))
		g.settle()
		a.expectFaults()
		a.expectRuns("open", time.Minute)
		a.expectRuns("typo", time.Minute)
	})
}

func TestAnUnreadableFolderIsAFaultAndKeepsItsJobs(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		a.write("x.toml", every("1m"))
		g.settle()
		g.must(os.Rename(a.dir, a.dir+".real"))
		g.must(os.Symlink("nowhere", a.dir))
		g.expect("a job.host")
		a.expectFaults("jobs.d/: the folder cannot be read")
		a.expectRuns("x", time.Minute)

		g.must(os.Remove(a.dir))
		g.must(os.Symlink(a.dir+".real", a.dir))
		g.expect("a job.host")
		a.expectFaults()
	})
}

func TestAFolderThatOthersCanWriteIsRefused(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		a.write("x.toml", every("1m"))
		g.settle()
		g.must(os.Chmod(a.dir, 0o777))
		a.write("y.toml", every("1m"))
		g.expect("a job.withdraw", "a job.host")
		a.expectFaults("jobs.d/: other users can write to it (mode 0777) (hint: chmod go-w ")
	})
}

func TestAFileOfAnotherUserIsRefused(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file away")
	}
	inGroup(t, func(g *group, a, _ *member) {
		a.write("group.toml", every("1m"))
		g.must(os.Chmod(a.path("group.toml"), 0o664))
		a.write("user.toml", every("1m"))
		g.must(os.Chown(a.path("user.toml"), 1, 1))
		g.expect("a job.host")
		a.expectFaults("group.toml: other users can write to it", "user.toml: it belongs to user 1")
	})
}

func TestAFileDropsNothingOfAJobFromTheAPI(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		const worker = "retries = 0\n[worker]\n"
		added, err := ParseRequest("x", []byte(worker))
		g.must(err)
		_, err = a.Propose(g.t.Context(), fsm.PutJob{Spec: added}, "")
		g.must(err)
		a.write("x.toml", "[worker]\n")
		g.settle()
		a.expectFaults("x.toml: " + errDropsSettings.Error())
		if got := g.job("x"); got.File != nil {
			g.t.Errorf("got %+v, want the job from the API", got.Spec)
		}
		a.write("x.toml", "every = \"1h\"\n"+worker)
		g.settle()
		a.expectRuns("x", time.Hour)
		a.expectFaults()
	})
}

func TestAFileOverALimitWaitsWithoutProposals(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		for i := range fsm.MaxHourlyFirings / 3600 {
			a.write(fmt.Sprintf("busy%d.toml", i), every("1s"))
		}
		g.settle()
		a.write("x.toml", every("1m"))
		g.expect("a job.host")
		a.expectFaults("x.toml: " + fsm.ErrJobLimit.Message)
		g.expect()
		g.expectLogged("job file refused", 1)
		a.write("busy0.toml", every("1h"))
		g.expect("a job.put", "a job.put", "a job.host")
		a.expectRuns("x", time.Minute)
		a.expectFaults()
	})
}

// The firing could never end if the member forgot the version that it runs.
func TestAChangeWaitsForTheFiring(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		a.write("x.toml", every("1s"))
		g.settle()
		job := g.job("x")
		fire := fsm.FireJob{ID: "x", Revision: job.Revision, Firing: 1, Due: job.Due, Next: job.Due + 1}
		_, err := a.Propose(t.Context(), fire, "")
		g.must(err)
		a.write("x.toml", every("2m")+"[range]")
		g.expect("a job.fire", "a job.host")
		a.expectFaults("x.toml: " + fsm.ErrJobBusy.Message)
		a.expectRuns("x", time.Second)

		a.stop()
		a.start() // and no longer has that version
		g.settle()
		if g.job("x").HasFile("a") {
			t.Error("a still offers a version that it cannot run")
		}
		_, err = a.Propose(t.Context(), fsm.CancelFiring{ID: "x", Firing: 1, Outcome: fsm.JobCanceled}, "")
		g.must(err)
		g.expect("a job.cancel", "a job.put", "a job.host")
		a.expectRuns("x", 2*time.Minute)
	})
}

func TestAFileFromTheFutureDoesNotWinBackAtARestart(t *testing.T) {
	inGroup(t, func(g *group, a, b *member) {
		a.write("x.toml", every("1m"))
		a.date("x.toml", time.Now().AddDate(1, 0, 0))
		g.settle()
		b.write("x.toml", every("2m"))
		g.settle()
		a.stop()
		a.start()
		g.settle()
		if got := g.job("x").Spec.When.Every; got != 120_000 {
			g.t.Errorf("got an interval of %d ms, want the later edit's 120000", got)
		}
	})
}

func TestMembersWhoseClocksAreAheadDoNotWriteACorrectedTimeBack(t *testing.T) {
	inGroup(t, func(g *group, a, b *member) {
		leaderTime := time.Now().Add(-time.Hour).UnixMilli()
		g.Set(func(s *fsm.State) { s.Continuity.At = leaderTime })
		a.write("x.toml", every("1m"))
		g.settle()
		b.write("x.toml", every("2m"))
		g.settle()
		_, err := g.Apply(fsm.Entry{At: leaderTime, Command: fsm.CorrectTimes{}})
		g.must(err)
		g.expect()
	})
}

func TestFilesWaitForALeaderAndAHead(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		g.locked(func() { g.down = errors.New("no leader") })
		a.write("x.toml", every("1m"))
		g.settle()
		g.settle()
		if tries := len(g.settle()); tries > 3 {
			t.Errorf("%d proposals in %s", tries, settled)
		}
		g.expectLogged("have not reached the cluster", 1)
		g.locked(func() { g.down, g.noHead = nil, errors.New("no head") })
		g.expect("a job.host")
		a.expectFaults("x.toml: the time of its first run is unknown: no head")
		g.locked(func() { g.noHead = nil })
		g.expect("a job.put", "a job.host", "b job.host")
		a.expectRuns("x", time.Minute)
	})
}

// loseConfinement restarts the member on a kernel that cannot confine commands.
func (m *member) loseConfinement() {
	m.stop()
	m.confines = false
	m.start()
}

func TestAMemberThatCannotConfineLeavesACommandToOthers(t *testing.T) {
	const command = "[command]\nrun = [\"true\"]\n"
	inGroup(t, func(g *group, a, b *member) {
		for _, m := range []*member{a, b} {
			m.write("plain.toml", command)
			m.write("allowed.toml", command+"allow_unconfined = true\n")
			m.write("worker.toml", "[worker]\n")
		}
		g.settle()
		b.loseConfinement()
		g.settle()
		for id, wantOnB := range map[string]bool{"plain": false, "allowed": true, "worker": true} {
			_, usable := b.files.Lookup(id)
			if j := g.job(id); !j.HasFile("a") || j.HasFile("b") != wantOnB || usable != wantOnB {
				g.t.Errorf("%s: got the files %v and usable on b %t, want %t", id, j.Files, usable, wantOnB)
			}
		}
		state, _ := g.View()
		faults := state.JobHosts["b"].Faults
		if len(faults) != 1 || faults[0].File != "plain.toml" || !strings.Contains(faults[0].Problem, "old kernel") {
			g.t.Errorf("got the faults %+v, want one that names the cause", faults)
		}
	})
}

func TestRefusedFilesBeyondTheListAreCounted(t *testing.T) {
	inGroup(t, func(g *group, a, _ *member) {
		for _, name := range strings.Fields("a b c d e f g h i j") {
			a.write(name+".toml", `evrey = "1m"`+report)
		}
		g.settle()
		a.expectFaults("a", "b", "c", "d", "e", "f", "g", "h.toml: (and 2 more, see: roundtable logs a) line 1")
	})
}

func TestAScheduleIsRefusedOnlyIfItIsNew(t *testing.T) {
	for text, want := range map[string]string{
		"cron = \"*/5 * * * *\"\njitter = \"1h\"" + report: "job.toml: line 2: jitter: must be shorter",
		`cron = "0 0 32W * *"` + report:                    "job.toml: line 1: cron: ",
	} {
		inGroup(t, func(g *group, a, b *member) {
			a.write("job.toml", text)
			g.settle()
			a.expectFaults(want)
			if _, err := ParseRequest("job", []byte(strings.Replace(text, report, worker, 1))); err == nil {
				t.Errorf("%q: got no error, want the API to refuse it", text)
			}

			stored, _ := a.files.Lookup("job") // as an earlier release has proposed it
			file := &fsm.JobFile{Digest: stored.Digest, Modified: time.Now().UnixMilli()}
			_, err := a.Propose(t.Context(), fsm.PutJob{Spec: stored.Spec, File: file, Due: time.Now().UnixMilli()}, "")
			g.must(err)
			a.stop()
			a.start()
			b.write("job.toml", text)
			g.settle()
			for _, m := range []*member{a, b} {
				m.expectFaults()
				m.expectRuns("job", 0)
			}
		})
	}
}
