package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/notify"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
	"roundtable/node/reader/internal/firehose"
	"roundtable/node/reader/internal/follow"
)

// childVariable makes the test binary the child. Its value is the bytes between two checkpoints.
const childVariable = "READER_TEST_CHILD"

// patience only keeps a broken test from hanging.
const patience = time.Minute

func TestMain(m *testing.M) {
	checkpointBytes, err := strconv.ParseInt(os.Getenv(childVariable), 10, 64)
	if err != nil {
		os.Exit(m.Run())
	}
	go PaceCollections(context.Background())
	c := &child{checkpointBytes: checkpointBytes}
	if err := c.run(context.Background(), os.Stdin, os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// member plays the manager and the nodeos of one reader.
type member struct {
	t               testing.TB
	job             Job
	checkpointBytes int64
}

func newMember(t testing.TB, id string) *member {
	dir := t.TempDir()
	return &member{t: t, job: Job{
		Dir: dir, Member: id, Store: "file://" + dir + "/store?create_dir=true", Listen: "127.0.0.1:0", Open: true,
	}}
}

func (m *member) folder() follow.Folder { return follow.In(m.job.Dir) }

// piece rotates and writes.
func (m *member) piece(lines []byte) {
	m.t.Helper()
	must(m.t, m.folder().Rotate())
	m.write(lines)
}

func (m *member) write(lines []byte) {
	m.t.Helper()
	file, err := os.OpenFile(m.folder().Link(), os.O_WRONLY|os.O_APPEND, 0)
	must(m.t, err)
	defer file.Close()
	_, err = file.Write(lines)
	must(m.t, err)
}

// stored returns the blocks in each file of the store, by the file's name.
func (m *member) stored() map[string][]*block.Block {
	m.t.Helper()
	root := filepath.Join(m.job.Dir, "store")
	paths, err := filepath.Glob(filepath.Join(root, "*", "[0-9]*"))
	must(m.t, err)
	files := map[string][]*block.Block{}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		must(m.t, err)
		name := path[len(root)+1:]
		for b, err := range dbin.Blocks(bytes.NewReader(data)) {
			must(m.t, err)
			files[name] = append(files[name], b)
		}
	}
	return files
}

// process is a running child.
type process struct {
	t      testing.TB
	cmd    *exec.Cmd
	stdin  io.WriteCloser
	status notify.Value[wire.Reader]
	stderr bytes.Buffer // readable after done
	done   chan struct{}

	mu     sync.Mutex
	states []string // every one that it has reported, in order
}

func (m *member) start() *process {
	m.t.Helper()
	p := &process{t: m.t, cmd: exec.Command(os.Args[0]), done: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d", childVariable, m.checkpointBytes))
	p.cmd.Stderr = &p.stderr
	stdout, err := p.cmd.StdoutPipe()
	must(m.t, err)
	p.stdin, err = p.cmd.StdinPipe()
	must(m.t, err)
	must(m.t, p.cmd.Start())
	m.t.Cleanup(p.kill)
	go func() {
		defer close(p.done)
		for lines := json.NewDecoder(stdout); ; {
			var s wire.Reader
			if lines.Decode(&s) != nil {
				break
			}
			p.mu.Lock()
			p.states = append(p.states, s.State)
			p.mu.Unlock()
			p.status.Store(s)
		}
		_ = p.cmd.Wait() // the result is in ProcessState
	}()
	p.send(m.job)
	return p
}

func (p *process) send(job Job) {
	p.t.Helper()
	must(p.t, json.NewEncoder(p.stdin).Encode(job))
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.done
}

// stop ends the child as a manager does.
func (p *process) stop() {
	p.t.Helper()
	must(p.t, p.stdin.Close())
	select {
	case <-p.done:
	case <-time.After(patience):
		p.kill()
	}
	if !p.cmd.ProcessState.Success() {
		p.t.Fatalf("the child did not stop in order: %v\n%s", p.cmd.ProcessState, &p.stderr)
	}
}

func (p *process) await(what string, done func(wire.Reader) bool) wire.Reader {
	p.t.Helper()
	timeout := time.After(patience)
	for {
		s, changed := p.status.Watch()
		if done(s) {
			return s
		}
		select {
		case <-changed:
			continue
		case <-p.done:
		case <-timeout:
			p.kill()
		}
		p.t.Fatalf("still waiting for %s: %+v\n%s", what, s, &p.stderr)
	}
}

func (p *process) awaitState(state string) wire.Reader {
	p.t.Helper()
	return p.await("the state "+state, func(s wire.Reader) bool { return s.State == state })
}

func (p *process) awaitHead(number uint32) wire.Reader {
	p.t.Helper()
	return p.await("the head", func(s wire.Reader) bool { return s.Head == number })
}

func (p *process) address() string {
	p.t.Helper()
	return p.await("its address", func(s wire.Reader) bool { return s.Listen != "" }).Listen
}

func (p *process) client(config firehose.ClientConfig) *firehose.Client {
	p.t.Helper()
	config.Address = p.address()
	client := firehose.NewClient(config)
	p.t.Cleanup(client.Close)
	return client
}
