package backup

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// The parts of a provider's URL that must not be found afterwards.
const urlPath, urlSecret = "/provider-latest", "hunter2secret"

// provider serves changing content at one URL, always with the same ETag.
type provider struct {
	url     string
	content atomic.Pointer[[]byte]
	hang    atomic.Bool // after half of the content
}

func newProvider(t *testing.T, content []byte) *provider {
	p := new(provider)
	p.content.Store(&content)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"latest"`)
		switch content := *p.content.Load(); {
		case content == nil:
			http.NotFound(w, r)
		case p.hang.Load():
			_, _ = w.Write(content[:len(content)/2])
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		default:
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
		}
	}))
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	p.url = strings.Replace(server.URL, "://", "://me:"+urlSecret+"@", 1) + urlPath + "?token=" + urlSecret
	return p
}

// withoutRepository starts a sandbox that has no repository.
func withoutRepository(t *testing.T, o drill.Options, nodeArgs ...string) *sandbox {
	t.Helper()
	b := &sandbox{Box: box.New(t, built, o)}
	b.AddNodeArgs(func(*drill.Member) []string { return nodeArgs })
	for _, m := range b.Members {
		file := filepath.Join(m.Home, "config.toml")
		setup.Save(t, file, section.ReplaceAllLiteralString(setup.Load(t, file), ""))
	}
	return b.up()
}

// chainSnapshot has a node write a snapshot, and takes it away.
func (b *sandbox) chainSnapshot(m *drill.Member) (content []byte, name string) {
	b.T.Helper()
	var made struct {
		Path string `json:"snapshot_name"`
	}
	b.Eventually(endTime, "a chain snapshot", func(ctx context.Context) error {
		_, body, err := box.HTTP(ctx, http.MethodPost, m.NodeHTTP()+"/v1/producer/create_snapshot")
		if err = errors.Join(err, json.Unmarshal([]byte(body), &made)); err == nil {
			content, err = os.ReadFile(made.Path)
		}
		return err
	})
	box.Must(b.T, os.RemoveAll(made.Path))
	return content, filepath.Base(made.Path)
}

// onHost runs roundtable on a member's host, and checks that the output contains want and no secret.
func (b *sandbox) onHost(m *drill.Member, code int, want string, args ...string) string {
	b.T.Helper()
	ctx, cancel := context.WithTimeout(b.T.Context(), endTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), append(args, "--home", m.Home)...)
	cmd.Dir = b.Dir
	raw, _ := cmd.CombinedOutput()
	out := string(raw)
	b.T.Log(out)
	if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(out, want) || strings.Contains(out, urlSecret) {
		b.T.Fatalf("%v: got exit code %d and the output above, want %d, %q and no secret", args, got, code, want)
	}
	return out
}

// restoreFrom restores a snapshot and waits for the end.
func (b *sandbox) restoreFrom(m *drill.Member, from string, code int, want string, flags ...string) {
	b.T.Helper()
	b.onHost(m, code, want, append([]string{"backup", "restore", "--yes", "--wait", "--snapshot", from}, flags...)...)
	b.awaitNoLeftovers(m)
}

// beginHanging starts a restore, and returns its id once a part of the download is on the disk.
func (b *sandbox) beginHanging(m *drill.Member, p *provider) string {
	b.T.Helper()
	p.hang.Store(true)
	defer p.hang.Store(false)
	out := b.onHost(m, 0, "started", "backup", "restore", "--yes", "--snapshot", p.url)
	b.awaitFiles(m, "restore/*/download/*.part", 1)
	return regexp.MustCompile(`operation (\d+)`).FindStringSubmatch(out)[1]
}

func (b *sandbox) awaitFiles(m *drill.Member, pattern string, want int) {
	b.T.Helper()
	b.Eventually(20*time.Second, pattern, func(context.Context) error {
		if got, _ := filepath.Glob(box.DataPath(m, pattern)); len(got) != want {
			return fmt.Errorf("got %v, want %d files", got, want)
		}
		return nil
	})
}

func (b *sandbox) awaitBlockLogsAside(m *drill.Member, want int) {
	b.T.Helper()
	b.Eventually(20*time.Second, "the block logs that are set aside", func(context.Context) error {
		if got := box.BlockLogsAside(b.T, m); len(got) != want {
			return fmt.Errorf("got %v, want %d", got, want)
		}
		return nil
	})
}

// awaitNoLeftovers checks that a member has no staged data, and that no log of any kind has the URL.
func (b *sandbox) awaitNoLeftovers(m *drill.Member) {
	b.T.Helper()
	b.awaitFiles(m, "restore/*", 0)
	b.Eventually(20*time.Second, "that the URL is forgotten", func(context.Context) error {
		if got := append(box.Grep(b.T, b.Dir, urlPath), box.Grep(b.T, b.Dir, urlSecret)...); len(got) > 0 {
			return fmt.Errorf("it is in %v", got)
		}
		return nil
	})
}

// unloadable returns a snapshot with damage that only nodeos notices.
func unloadable(snapshot []byte) []byte {
	return bytes.Replace(snapshot, []byte("SIMSNAP1"), []byte("SIMSNAP0"), 1)
}

func TestRestoreSnapshot(t *testing.T) {
	t.Parallel()
	b := withoutRepository(t, drill.Options{})
	m := b.Get(b.View().Holder())
	first := firstOf(t, m)
	snapshot, _ := b.chainSnapshot(b.standby())
	p := newProvider(t, snapshot)
	b.restoreFrom(m, p.url, 0, "done")
	if got := firstOf(t, m); got != first {
		t.Errorf("the block log begins at %d, want %d as before", got, first)
	}
	b.AwaitHealthy()

	m = b.standby()
	b.restoreFrom(m, p.url, 0, "done")
	snapshot, name := b.chainSnapshot(b.standby(m.ID))
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(snapshot)
	box.Must(t, errors.Join(err, w.Close()))
	p.content.Store(new(packed.Bytes()))
	b.restoreFrom(m, p.url, 0, "done")
	b.awaitFiles(m, "snapshots/local/"+name, 1)

	own := filepath.Join(b.Dir, setup.SnapshotName("own.bin"))
	kit.WriteFile(t, own, string(snapshot))
	b.restoreFrom(m, filepath.Base(own), 0, "done")
	if got := kit.ReadFile(t, own); got != string(snapshot) {
		t.Errorf("the operator's file has changed: got %d bytes, want %d", len(got), len(snapshot))
	}
	b.AwaitHealthy()
	b.awaitBlockLogsAside(m, 0)
	b.CheckSlots(false)
}

func TestBadSnapshotStopsNothing(t *testing.T) {
	t.Parallel()
	b := withoutRepository(t, drill.Options{})
	m, pids := b.standby(), b.NodePIDs()
	snapshot, _ := b.chainSnapshot(m)
	info, err := box.NodeInfo(t.Context(), m.NodeHTTP())
	box.Must(t, err)
	chain, err := hex.DecodeString(info.ChainID)
	box.Must(t, err)
	p := newProvider(t, snapshot)
	b.restoreFrom(m, p.url, 1, "has SHA-256", "--sha256", strings.Repeat("0", 64))
	b.restoreFrom(m, "missing.bin", 1, "roundtable home put")
	b.restoreFrom(m, p.url, 1, "on the host of", "--member", b.standby(m.ID).ID)
	b.onHost(m, 0, "", "operations", "cancel", b.beginHanging(m, p))
	b.awaitNoLeftovers(m)
	for want, content := range map[string][]byte{
		"cut off":              snapshot[:len(snapshot)-20],
		"web page":             []byte("<html>Sign in</html>"),
		"not a chain snapshot": bytes.Repeat([]byte{1}, 4096),
		"another chain":        bytes.ReplaceAll(snapshot, chain, make([]byte, len(chain))),
		"404":                  nil,
	} {
		p.content.Store(&content)
		b.restoreFrom(m, p.url, 1, want)
	}
	if got := box.RestartedNodes(pids, b.NodePIDs()); len(got) > 0 {
		t.Errorf("got restarts of %v, want none", got)
	}

	p.content.Store(new(unloadable(snapshot)))
	b.restoreFrom(m, p.url, 1, "previous data again")
	b.AwaitHealthy()

	p.content.Store(&snapshot)
	id := b.beginHanging(m, p)
	b.KillAndRestart(endTime, m, false, nil)
	if o := b.AwaitOperation(id, endTime); o.Outcome != fsm.Done {
		t.Errorf("after a kill: got %s, want done", box.OperationText(o))
	}
	b.awaitNoLeftovers(m)
}

func TestRestoreSnapshotWithoutMajority(t *testing.T) {
	t.Parallel()
	b := withoutRepository(t, drill.Options{}, "--sim-slow-start", "1s")
	m, one := b.Get(b.View().Holder()), b.standby()
	others := []*drill.Member{one, b.standby(one.ID)}
	snapshot, _ := b.chainSnapshot(one)
	for _, other := range others {
		b.Stop(other)
	}
	p := newProvider(t, unloadable(snapshot))
	b.restoreFrom(m, p.url, 1, "previous data again")
	p.content.Store(&snapshot)
	id := b.beginHanging(m, p)
	b.onHost(m, 0, id, "operations")
	b.onHost(m, 1, "already being restored", "backup", "restore", "--yes", "--snapshot", p.url)
	b.onHost(m, 0, "", "operations", "cancel", id)
	b.awaitNoLeftovers(m)

	id = b.beginHanging(m, p)
	b.KillAndRestart(endTime, m, false, nil)
	b.awaitFiles(m, "aside/*-"+id, 1)
	b.KillAndRestart(endTime, m, false, nil)
	b.awaitNoLeftovers(m)
	b.onHost(m, 0, "done", "operations", id, "--follow")

	for _, other := range others {
		box.Must(t, b.StartMember(other))
	}
	b.AwaitHealthy()
}

func TestRestoreSnapshotToTheOnlyNode(t *testing.T) {
	t.Parallel()
	b := withoutRepository(t, drill.Options{Managers: 1})
	snapshot, _ := b.chainSnapshot(b.Members[0])
	b.restoreFrom(b.Members[0], newProvider(t, snapshot).url, 0, "your slots are missed")
	b.AwaitHealthy()
}

// TestRestoreSnapshotToAnEmptyNode: its manager has never seen a majority, and afterwards the node survives a crash.
func TestRestoreSnapshotToAnEmptyNode(t *testing.T) {
	t.Parallel()
	b := withoutRepository(t, drill.Options{})
	m := b.standby()
	snapshot, name := b.chainSnapshot(m)
	for _, member := range b.Members {
		b.Stop(member)
	}
	file := filepath.Join(m.Home, "config.toml")
	kit.WriteFile(t, file, regexp.MustCompile(`"--genesis-json", *"[^"]*",`).ReplaceAllString(kit.ReadFile(t, file), ""))
	box.Must(t, errors.Join(box.DeleteData(m), b.StartMember(m)))
	b.Eventually(endTime, "the manager's answer", func(ctx context.Context) error {
		_, err := m.APIClient().Overview(ctx)
		return err
	})
	b.restoreFrom(m, newProvider(t, unloadable(snapshot)).url, 1, "bad_snapshot")
	b.restoreFrom(m, newProvider(t, snapshot).url, 0, "done")
	b.awaitFiles(m, "snapshots/local/"+name, 1)
	b.KillAndRestart(endTime, m, true, nil)
	for _, other := range b.Members {
		if other != m {
			box.Must(t, b.StartMember(other))
		}
	}
	b.AwaitHealthy()
}

// TestRestoreSnapshotFromBeforeAPrunedLog also sends the command to another member's API.
func TestRestoreSnapshotFromBeforeAPrunedLog(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{}, inFolder(t))
	m := b.Members[2]
	b.AddNodeArgs(func(other *drill.Member) []string {
		if other != m {
			return nil
		}
		return []string{"--block-log-retain-blocks", "8"}
	})
	snapshot, _ := b.up().chainSnapshot(m)
	head := b.Head()
	b.Eventually(endTime, "a pruned log", func(context.Context) error {
		if got := firstOf(t, m); got <= head+1 {
			return fmt.Errorf("it begins at %d, want more than %d", got, head+1)
		}
		return nil
	})
	out, err := exec.CommandContext(t.Context(), filepath.Join(built, "roundtable"), "backup", "restore", "--yes", "--wait",
		"--snapshot", newProvider(t, snapshot).url, "--member", m.ID, "--server", b.Members[0].API).CombinedOutput()
	if err != nil {
		t.Fatalf("got %v, want success:\n%s", err, out)
	}
	b.awaitNoLeftovers(m)
	b.awaitBlockLogsAside(m, 1)
	b.AwaitHealthy()
	overview, err := m.APIClient().Overview(t.Context())
	if got := strings.Join(overview.Alarms, "; "); err != nil || strings.Contains(got, "aside") {
		t.Errorf("got %v and the alerts %q, want none about data aside", err, got)
	}
}
