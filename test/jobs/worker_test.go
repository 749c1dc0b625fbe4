package jobs

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// curlWorker reports the first block of each piece, and then the rest. It notes the blocks of each accepted report in
// $OUT. With $FREEZE it stops itself between the two reports of its first piece, and prints the answer to the second.
const curlWorker = `
post() {
	curl -sS --cacert "$CA" -H "Authorization: Bearer $TOKEN" -H 'Content-Type: application/json' \
		-d "$2" "$API/cluster/work/$1"
}
field() { printf %s "$work" | sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p"; }
report() {
	for try in 1 2 3 4 5 6 7 8 9 10; do
		answer=$(post report "{\"job\":\"index\",\"attempt\":$attempt,$1}")
		case $answer in
		'{"order":'*) return 0 ;;
		*'"code":"job.'*) return 1 ;;
		esac
		sleep 1
	done
	return 1
}
while :; do
	work=$(post 'claim?wait=20s' "{\"worker\":\"$NAME\",\"can\":[\"index\"]}")
	attempt=$(field attempt) from=$(field from) to=$(field to)
	[ -n "$attempt" ] || { sleep 1; continue; }
	report "\"order\":1,\"cursor\":$from" || continue
	echo "$from $from" >>"$OUT"
	[ -z "$FREEZE" ] || kill -STOP $$
	report "\"order\":2,\"cursor\":$to,\"final\":true" && echo "$from $to" >>"$OUT"
	[ -z "$FREEZE" ] || { echo "$answer" >"$FREEZE"; exit; }
done
`

func TestFrozenCurlWorkerIsReplaced(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("needs curl")
	}
	t.Parallel()
	const first, last = 2, 21
	c := newCluster(t, drill.Options{Secure: true})
	c.Up()
	token := box.Call(t, c.API().CreateToken, wire.TokenRequest{Name: "indexers", Role: fsm.RoleWorker}).Token
	box.Call(t, c.API().AddJob, wire.JobRequest{ID: "index", TOML: fmt.Sprintf(
		"backoff = \"1s\"\n[worker]\n[range]\nfrom = %d\nto = %d\npiece = 5\n", first, last)})

	out, late := filepath.Join(c.Dir, "blocks"), filepath.Join(c.Dir, "late")
	start := func(name string, m *drill.Member, freeze string) *os.Process {
		cmd := exec.Command("sh", "-c", curlWorker)
		cmd.Env = append(os.Environ(), "NAME="+name, "API="+m.API, "CA="+m.Files().CA, "TOKEN="+token,
			"OUT="+out, "FREEZE="+freeze, "no_proxy=*")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		box.Must(t, cmd.Start())
		t.Cleanup(func() {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
			_ = cmd.Wait()
		})
		return cmd.Process
	}
	awaitFile := func(file, what, text string) {
		c.Eventually(patience, what, func(context.Context) error {
			got, err := os.ReadFile(file)
			if err == nil && !strings.Contains(string(got), text) {
				err = fmt.Errorf("%s has %q", file, got)
			}
			return err
		})
	}

	frozen := start("frozen", c.Members[0], late)
	awaitFile(out, "the first worker reports a block", "\n")
	start("spare", c.Members[1], "")
	awaitFile(out, "the second worker finishes the range", fmt.Sprintf(" %d\n", last))
	box.Must(t, frozen.Signal(syscall.SIGCONT))
	awaitFile(late, "the late report is refused", `"code":"job.attempt"`)

	done := first - 1
	for line := range strings.Lines(kit.ReadFile(t, out)) {
		var from, to int
		if _, err := fmt.Sscan(line, &from, &to); err != nil || from > done+1 {
			t.Errorf("after block %d came %q (%v)", done, line, err)
		}
		done = max(done, to)
	}
	c.Eventually(patience, "the cursor is at the end", func(ctx context.Context) error {
		job, err := c.API().Job(ctx, "index")
		if err == nil && (job.Cursor != last || job.Status != wire.JobFinished) {
			err = fmt.Errorf("it is %s at block %d", job.Status, job.Cursor)
		}
		return err
	})

	// The members serve each other's output with their certificates, and a worker's token can do nothing but work.
	c.Eventually(patience, "every member answers for its output", func(ctx context.Context) error {
		logs, err := c.API().JobLogs(ctx, "index", client.JobLogFilter{})
		if err == nil && len(logs) > 0 {
			err = fmt.Errorf("%+v", logs)
		}
		return err
	})
	status, err := exec.CommandContext(t.Context(), "curl", "-sS", "--noproxy", "*", "-o", os.DevNull,
		"-w", "%{http_code}", "--cacert", c.Members[0].Files().CA,
		"-H", "Authorization: Bearer "+token, c.Members[0].API+"/cluster/jobs").Output()
	if err != nil || string(status) != strconv.Itoa(http.StatusForbidden) {
		t.Errorf("a worker lists the jobs: %s, %v", status, err)
	}
}
