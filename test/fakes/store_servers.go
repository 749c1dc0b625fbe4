package fakes

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
	"roundtable/test/kit"
)

// Tests of repositories use real servers: versitygw for S3, and fake-gcs-server for Google Storage. This file installs
// and starts them. They can be killed and restarted with the same address and data. It ends no process that it did not
// start. The Makefile defines the versions.

// The root user of an S3 server.
const (
	S3RootKey    = "roundtable"
	S3RootSecret = "roundtable-secret"
)

// StoreServer is a server that may be running. Start and Kill are safe for concurrent use.
type StoreServer struct {
	URL string // http://127.0.0.1:port, the same after a restart
	Dir string // folder with a subfolder for each bucket

	path   string
	args   []string
	env    []string
	health string // path that reports readiness

	mu  sync.Mutex
	cmd *exec.Cmd
	log *bytes.Buffer // of the last start; must be read only once the process has ended
}

// S3User is an additional user of an S3 server. The buckets' policies define its permissions.
type S3User struct{ Key, Secret string }

// S3 starts a server with an empty folder until the test ends.
func S3(t testing.TB, users ...S3User) *StoreServer {
	t.Helper()
	return S3In(t, t.TempDir(), users...)
}

// S3Versioned starts a server whose buckets can keep all versions of their objects, until the test ends.
func S3Versioned(t testing.TB) *StoreServer {
	t.Helper()
	return s3(t, t.TempDir(), []string{"--versioning-dir", t.TempDir()})
}

// S3In starts a server with its buckets in a folder.
func S3In(t testing.TB, dir string, users ...S3User) *StoreServer {
	t.Helper()
	return s3(t, dir, nil, users...)
}

func s3(t testing.TB, dir string, more []string, users ...S3User) *StoreServer {
	t.Helper()
	s := &StoreServer{path: ServerProgram(t, "versitygw"), Dir: dir}
	iam := t.TempDir()
	accounts := map[string]any{}
	for i, u := range users {
		accounts[u.Key] = map[string]any{"access": u.Key, "secret": u.Secret, "role": "user", "userID": 1000 + i, "groupID": 1000 + i}
	}
	file, err := json.Marshal(map[string]any{"accessAccounts": accounts})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(iam, "users.json"), file, 0o600); err != nil {
		t.Fatal(err)
	}
	address := s.address(t)
	s.args = []string{"--port", address, "--quiet", "--health", "/health", "--iam-dir", iam, "posix"}
	if !attributes(dir) {
		s.args = append(s.args, "--sidecar", t.TempDir())
	}
	s.args = append(append(s.args, more...), dir)
	s.env = []string{"ROOT_ACCESS_KEY_ID=" + S3RootKey, "ROOT_SECRET_ACCESS_KEY=" + S3RootSecret}
	s.begin(t, "/health")
	return s
}

// GCS starts a server with one empty bucket until the test ends.
func GCS(t testing.TB, bucket string) *StoreServer {
	t.Helper()
	s := &StoreServer{path: ServerProgram(t, "fake-gcs-server"), Dir: t.TempDir()}
	if err := os.Mkdir(filepath.Join(s.Dir, bucket), 0o700); err != nil {
		t.Fatal(err)
	}
	host, port, _ := net.SplitHostPort(s.address(t))
	s.args = []string{"-scheme", "http", "-host", host, "-port", port, "-public-host", host + ":" + port, "-external-url", s.URL,
		"-filesystem-root", s.Dir, "-log-level", "error"}
	s.begin(t, "/_internal/healthcheck")
	return s
}

func (s *StoreServer) begin(t testing.TB, health string) {
	t.Helper()
	s.health = health
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
}

// address selects an unused address.
func (s *StoreServer) address(t testing.TB) string {
	t.Helper()
	address := kit.Localhost(t)
	s.URL = "http://" + address
	return address
}

// Start starts or restarts the server and returns once it answers.
func (s *StoreServer) Start() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = &bytes.Buffer{}
	s.cmd = exec.Command(s.path, s.args...) //nolint:noctx // until Kill
	s.cmd.Env = append(os.Environ(), s.env...)
	s.cmd.Stdout, s.cmd.Stderr = s.log, s.log
	if err := s.cmd.Start(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL+s.health, nil)
		if err != nil {
			return err
		}
		if resp, err := http.DefaultClient.Do(req); err == nil {
			resp.Body.Close()
			http.DefaultClient.CloseIdleConnections()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			s.kill()
			return fmt.Errorf("%s does not answer: %w\n%s", filepath.Base(s.path), ctx.Err(), s.log)
		}
	}
}

// Kill sends SIGKILL. Further calls do nothing.
func (s *StoreServer) Kill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kill()
}

func (s *StoreServer) kill() {
	if s.cmd != nil && s.cmd.ProcessState == nil {
		_ = s.cmd.Process.Kill()
		_ = s.cmd.Wait()
	}
}

// attributes reports whether a file system supports user attributes.
func attributes(dir string) bool {
	return unix.Setxattr(dir, "user.roundtable", []byte("1"), 0) == nil && unix.Removexattr(dir, "user.roundtable") == nil
}

// ServerProgram returns a server's program, installed by `make NAME` if necessary. The test is skipped with -short, and
// without a network unless CI=true.
func ServerProgram(t testing.TB, name string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a real server")
	}
	path, err := install(name)
	switch {
	case err == nil:
		return path
	case os.Getenv("CI") == "true":
		t.Fatal(err)
	}
	t.Skip(err)
	return ""
}

// InstallS3 compiles the S3 server if necessary. A test with a cluster calls it before t.Parallel, so that the compiler
// does not run beside the clusters of other tests.
func InstallS3() {
	if !testing.Short() {
		_, _ = install("versitygw") // ServerProgram reports the error, to the tests that need the server
	}
}

// install installs it in one process at a time.
func install(name string) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	tools := filepath.Join(root, ".tools")
	if err := os.MkdirAll(tools, 0o755); err != nil {
		return "", err
	}
	lock, err := fsutil.OpenLockFile(filepath.Join(tools, "servers.lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := lock.Lock(context.Background(), fsutil.Exclusive); err != nil {
		return "", err
	}
	make := exec.Command("make", "-s", "-C", root, name) //nolint:noctx // the go command bounds the test
	make.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=")
	var stderr bytes.Buffer
	make.Stderr = &stderr
	out, err := make.Output()
	if err != nil {
		return "", fmt.Errorf("make %s: %w\n%s", name, err, stderr.String())
	}
	lines := strings.Fields(string(out))
	if len(lines) == 0 {
		return "", errors.New("make " + name + " says no path")
	}
	return lines[len(lines)-1], nil
}

func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		} else if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("no go.mod above " + strconv.Quote(dir))
		}
		dir = filepath.Dir(dir)
	}
}
