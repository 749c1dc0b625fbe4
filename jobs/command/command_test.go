package command

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/chain/nodefiles"
	"roundtable/fsm"
	"roundtable/jobs/runner"
	"roundtable/test/kit"
)

// testKey is the well-known key of development chains.
const testKey = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"

func TestHowACommandEnds(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		end    fsm.AttemptEnd
		text   string
	}{
		"silent":            {`true`, fsm.EndFinal, ""},
		"plain output":      {`echo hello; echo '[1]'`, fsm.EndFinal, ""},
		"no last newline":   {`printf '{"later":true,"message":"not yet"}'`, fsm.EndLater, "not yet"},
		"CR LF":             {`printf '{"error":"no price"}\r\n'`, fsm.EndError, "no price"},
		"final, then fails": {`echo '{"final":true}'; seq 5 >&2; exit 3`, fsm.EndError, "exit status 3; see job logs"},
		"error, then fails": {`echo '{"error":"no price"}'; exit 1`, fsm.EndError, "no price; exit status 1"},
		"signal":            {`kill -KILL $$`, fsm.EndError, "terminated by SIGKILL"},
		"two endings":       {`echo '{"final":true,"later":true}'`, fsm.EndError, "only one of"},
		"after the end":     {`echo '{"final":true}'; echo '{"error":"no"}'`, fsm.EndFinal, ""},
		"long plain line":   {`head -c 99999 /dev/zero | tr '\0' x`, fsm.EndFinal, ""},
		"endless output":    {`yes aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa`, fsm.EndError, "printed more than 200000 bytes"},
		"a key":             {`echo key ` + testKey + ` >&2; exit 1`, fsm.EndError, "exit status 1"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.command.Output = 200_000
			expect(t, r.shell(t.Context(), c.script), c.end, c.text)
			if strings.Contains(r.log.String(), testKey) {
				t.Error("the log has a private key")
			}
		})
	}
}

func TestWhatACommandGets(t *testing.T) {
	r := newRig(t)
	t.Setenv("MANAGER_SECRET", "x")
	r.command.Env = map[string]string{"OWN": "a b"}
	script := r.file(t, "home/jobs.d/show.sh", `#!/bin/sh
sed 's/^/request /'
echo "argument $1, own $OWN, inherited ${MANAGER_SECRET-none}, in $(pwd), nice $(nice)"
read score </proc/self/oom_score_adj; read pid name state parent group rest </proc/self/stat
echo "score $score, leads its group $((pid == group))"
for fd in 3 4 5 6 7; do (: <&$fd) 2>/dev/null && echo "descriptor $fd is open"; done
mkdir "$TMPDIR/d" && touch "$TMPDIR/d/f" && chmod 500 "$TMPDIR/d" && echo '{"progress":4}' >/dev/stdout
`)
	expect(t, r.run(t.Context(), script, "$HOME;*"), fsm.EndFinal, "")
	want := `request {"job":"j","firing":1,"attempt":7,"trigger":"","due":"","timeout_ms":0}` + "\n" +
		"argument $HOME;*, own a b, inherited none, in " + nodefiles.Resolve(r.work) + ", nice 19\n" +
		"score 1000, leads its group 1\n" + `{"progress":4}` + "\n"
	if got := r.log.String(); got != want || len(r.reports) != 1 || r.reports[0].Progress != 4 {
		t.Errorf("reported %v, and printed\n%s\nwant\n%s", r.reports, got, want)
	}
	if left, _ := os.ReadDir(filepath.Join(r.home, "jobs", "tmp")); len(left) > 0 {
		t.Errorf("the temporary folder is left: %v", left)
	}
	if _, err := findProgram("ionice", defaultPath); err == nil {
		if r.run(t.Context(), "ionice"); r.log.String() != "idle\n" {
			t.Errorf("the I/O class is %q", &r.log)
		}
	}
}

func TestAProgramThatCannotRun(t *testing.T) {
	r := newRig(t)
	plain := r.file(t, "home/jobs.d/plain", "")
	must(t, os.Chmod(plain, 0o600))
	for program, text := range map[string]string{
		"no-such-program":                  "there is no program",
		filepath.Join(r.root, "missing"):   "no such file",
		plain:                              "make it executable",
		r.file(t, "bare", "echo\n"):        "#!/bin/sh",
		r.file(t, "crlf", "#!/bin/sh\r\n"): "CR LF",

		r.file(t, "lost", "#!/usr/bin/env no-such-language\n"): "there is no program",
	} {
		expect(t, r.run(t.Context(), program), fsm.EndError, text)
		e, _ := r.prepare(program)
		if _, err := e.Check(r.command, r.work); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("the check of %s: %v", program, err)
		}
	}
	expect(t, r.run(t.Context(), r.file(t, "binary", "\x7fELF\x00")), fsm.EndError, "exec format error")
	e, a := r.prepare("true")
	e.cfg.Check = func(string) error { return os.ErrPermission }
	expect(t, e.Execute(t.Context(), a), fsm.EndError, "permission denied")
	a.Job.File.Digest = "newer"
	expect(t, e.Execute(t.Context(), a), fsm.EndLater, "has changed")
}

func TestARemovalRunsItsOwnProgram(t *testing.T) {
	r := newRig(t)
	r.request.Remove = &wire.WorkItem{Place: "s3://b/x"}
	expect(t, r.run(t.Context(), "true"), fsm.EndError, `set "remove"`)
	r.command.Remove = []string{"grep", "-q", "s3://b/x"}
	expect(t, r.run(t.Context(), "false"), fsm.EndFinal, "")
}

func TestNoOutputEndsAProgram(t *testing.T) {
	for line, fails := range map[string]bool{
		`echo '{"final":'`: false, `echo '{"finale":true}'`: false, `echo '{"cursor":"1"}'`: false, `echo '{}{}'`: false,
		`echo '{"cursor":7}'`: false, `printf '{\n"price": 1\n}\n'`: false, `head -c 99999 /dev/zero | tr '\0' '{'`: false,
		`head -c 17000000 /dev/zero`:   false,
		`echo '{"error":"not found"}'`: true, `echo '{"items":[{"size":1}]}'; echo '{"progress":1}'`: true,
	} {
		for _, noReports := range []bool{false, true} {
			r := newRig(t)
			r.command.NoReports = noReports
			got := r.shell(t.Context(), line+`; sleep 0.05; echo >second-step`)
			_, err := os.Stat(filepath.Join(r.work, "second-step"))
			if err != nil || (got.End == fsm.EndError) != (fails && !noReports) || len(r.reports) > 1 {
				t.Errorf("%s, reports off %t: %+v, %v, reports %+v", line, noReports, got, err, r.reports)
			}
		}
	}
}

func TestDataIsAllOfStdout(t *testing.T) {
	r := newRig(t)
	for script, want := range map[string]string{
		`echo note >&2; printf '{\n"final": 1\n}'`: "{\n\"final\": 1\n}\n", `echo '{}'; exit 1`: "", `yes '{'`: "",
	} {
		e, a := r.prepare("sh", "-c", script)
		output, err := e.Data(t.Context(), a)
		if data := output.Reveal(); (err == nil) != (want != "") || err == nil && data != want {
			t.Errorf("%s: got %q, %v", script, data, err)
		}
	}
}

func TestMemoryIsLimited(t *testing.T) {
	if raceDetector {
		t.Skip("the race detector's memory counts, too")
	}
	r := newRig(t)
	r.command.Memory = 192 << 20
	expect(t, r.run(t.Context(), self(t), "act", "allocate", "16"), fsm.EndFinal, "")
	expect(t, r.run(t.Context(), self(t), "act", "allocate", "256", "stay"), fsm.EndError, "memory")
	r.command.Read = []string{self(t)}
	expect(t, r.shell(t.Context(), `for i in 1 2 3 4; do "$1" act allocate 56 stay & done; wait`, self(t)),
		fsm.EndError, "may use 192 MiB")
	if _, err := findProgram("python3", defaultPath); err == nil {
		const small = "import asyncio; asyncio.run(asyncio.sleep(0)); bytearray(16<<20)"
		expect(t, r.run(t.Context(), "python3", "-c", small), fsm.EndFinal, "")
		expect(t, r.run(t.Context(), "python3", "-c", "bytearray(256<<20)"), fsm.EndError, `the "memory" limit`)
	}
}

func TestNoProcessOutlivesItsAttempt(t *testing.T) {
	t.Run("the program ends", func(t *testing.T) {
		r := newRig(t)
		expect(t, r.shell(t.Context(), `(setsid sleep 3600 & echo $! >pids)`), fsm.EndFinal, "")
		if allEnded(r.pids(t)) != nil {
			t.Error("the daemon still runs")
		}
	})
	for name, trap := range map[string]string{"it ignores SIGTERM": `trap '' TERM; `, "it is stopped": ""} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			done := make(chan runner.Result, 1)
			go func() { done <- r.shell(ctx, trap+daemonScript) }()
			pids := r.pids(t)
			stop()
			if expect(t, <-done, fsm.EndError, "stopped"); allEnded(pids) != nil {
				t.Error("a process still runs")
			}
		})
	}
	t.Run("the launcher is killed", func(t *testing.T) {
		r := newRig(t)
		done := make(chan runner.Result, 1)
		go func() { done <- r.shell(t.Context(), `sleep 3600 & echo $PPID $$ $! >draft; mv draft pids; wait`) }()
		pids := r.pids(t)
		must(t, syscall.Kill(pids[0], syscall.SIGKILL))
		expect(t, <-done, fsm.EndError, "launcher exited early")
		kit.Await(t, waitLimit, "the group is dead", func() error { return allEnded(pids) })
	})
	for signal, patience := range map[syscall.Signal]string{syscall.SIGKILL: "1h", syscall.SIGSTOP: "10s"} {
		t.Run("the manager is "+signal.String(), func(t *testing.T) {
			r := newRig(t)
			manager := exec.CommandContext(t.Context(), self(t), "act", "manager", r.root, patience)
			must(t, manager.Start())
			t.Cleanup(func() { _ = manager.Wait() })
			pids := r.pids(t)
			must(t, manager.Process.Signal(signal))
			kit.Await(t, waitLimit, "the processes are dead", func() error { return allEnded(pids) })
		})
	}
}

func TestExitingOnSIGTERMIsNoSuccess(t *testing.T) {
	r := newRig(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan runner.Result, 1)
	go func() { done <- r.shell(ctx, `trap 'exit 0' TERM; echo $$ >pids; while :; do sleep 1; done`) }()
	r.pids(t)
	stop()
	expect(t, <-done, fsm.EndError, "stopped")
}

func BenchmarkLaunch(b *testing.B) {
	r := rigIn(b.TempDir())
	if err := os.MkdirAll(r.work, 0o700); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if got := r.run(b.Context(), "true"); got.End != fsm.EndFinal {
			b.Fatal(got)
		}
	}
}
