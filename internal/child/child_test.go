package child

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// parentRole makes the test binary a parent whose child reports the death signal.
const parentRole = "CHILD_TEST_PARENT"

func TestMain(m *testing.M) {
	if fake, ok := fakes[os.Getenv(roleVariable)]; ok {
		os.Exit(fake())
	}
	if err := os.Setenv("GORACE", "atexit_sleep_ms=0"); err != nil { // otherwise each fake takes a second to exit
		panic(err)
	}
	if os.Getenv(parentRole) == "" {
		goleak.VerifyTestMain(m) // exits
	}
	cmd := exec.Command("sh", "-c", `trap 'trap "" USR1; echo signalled; exit' USR1; echo ready; read line`)
	cmd.Stdin, cmd.Stdout = os.Stdin, os.Stdout
	fmt.Fprintln(os.Stderr, Run(cmd, Options{DeathSignal: syscall.SIGUSR1}))
	os.Exit(1)
}

// shell is a child that has written its first line.
type shell struct {
	*Process
	in  *os.File
	out *bufio.Reader
}

func start(t *testing.T, o Options, name string, args ...string) shell {
	t.Helper()
	childIn, in, err1 := os.Pipe()
	out, childOut, err2 := os.Pipe()
	if err := errors.Join(err1, err2, out.SetReadDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	defer childIn.Close()
	defer childOut.Close()
	cmd := exec.Command(name, args...)
	cmd.Stdin, cmd.Stdout, cmd.Env = childIn, childOut, append(os.Environ(), parentRole+"=1")
	p, err := Start(cmd, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Kill(); _ = in.Close(); _ = out.Close(); <-p.Done() })
	s := shell{p, in, bufio.NewReader(out)}
	if _, err := s.out.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	return s
}

// rest returns the remaining output, once every process that could write it has ended.
func (s shell) rest(t *testing.T) string {
	t.Helper()
	text, err := io.ReadAll(s.out)
	if err != nil {
		t.Fatalf("a process is left: %v", err)
	}
	return strings.TrimSpace(string(text))
}

// withHelper leaves a process in the group that echoes one line of input.
const withHelper = `exec 3<&0; (read line <&3; echo $line) & echo ready; `

func TestTheGroupEndsWithTheChildUnlessSpared(t *testing.T) {
	for spare, want := range map[bool]string{false: "", true: "alive"} {
		s := start(t, Options{SpareGroup: spare}, "sh", "-c", withHelper+"exit 3")
		if code, sig := s.Exit(); code != 3 || sig != 0 || s.Wait() == nil || s.Running() {
			t.Errorf("exit %d, signal %d, %v", code, sig, s.Wait())
		}
		// The group's ID may belong to others by now.
		if err := errors.Join(s.Signal(syscall.SIGKILL), s.SignalGroup(syscall.SIGKILL)); err != nil {
			t.Error(err)
		}
		fmt.Fprintln(s.in, "alive")
		if got := s.rest(t); got != want {
			t.Errorf("SpareGroup %v: the helper wrote %q", spare, got)
		}
	}
}

func TestKillReachesTheGroupAndSignalDoesNot(t *testing.T) {
	for _, session := range []bool{false, true} {
		s := start(t, Options{SpareGroup: true, NewSession: session}, "sh", "-c", withHelper+"wait")
		s.Kill()
		if code, sig := s.Exit(); code != -1 || sig != syscall.SIGKILL || s.rest(t) != "" {
			t.Errorf("exit %d, signal %d", code, sig)
		}
	}
	s := start(t, Options{SpareGroup: true}, "sh", "-c", withHelper+"wait")
	if err := s.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-s.Done()
	fmt.Fprintln(s.in, "alive")
	if got := s.rest(t); got != "alive" {
		t.Errorf("the helper wrote %q", got)
	}
}

func TestDeathSignal(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	parent := start(t, Options{}, self)
	parent.Kill()
	if got := parent.rest(t); got != "signalled" {
		t.Errorf("the orphan wrote %q", got)
	}
}

func TestTheChildOutlivesOtherThreads(t *testing.T) {
	s := start(t, Options{DeathSignal: syscall.SIGKILL}, "sh", "-c", "echo ready; read line; echo $line")
	for range 200 {
		ended := make(chan struct{})
		go func() { runtime.LockOSThread(); close(ended) }() // ends its thread
		<-ended
	}
	fmt.Fprintln(s.in, "alive")
	if got := s.rest(t); got != "alive" {
		t.Errorf("the child wrote %q: %v", got, s.Wait())
	}
}

func TestUser(t *testing.T) {
	const nobody = 65534
	var out strings.Builder
	cmd := exec.Command("id", "-u")
	cmd.Stdout, cmd.Dir = &out, "/"
	err := Run(cmd, Options{User: &syscall.Credential{Uid: nobody, Gid: nobody}})
	if os.Geteuid() != 0 {
		if !errors.Is(err, syscall.EPERM) {
			t.Errorf("without privileges: %v", err)
		}
	} else if err != nil || out.String() != fmt.Sprintln(nobody) {
		t.Errorf("it ran as %q: %v", out.String(), err)
	}
}

func TestAFailedStartLeavesNoProcess(t *testing.T) {
	if err := Run(exec.Command("/no/such/program"), Options{}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing program: %v", err)
	}
	failure, cmd := errors.New("cannot leave the namespace"), exec.Command("sleep", "60")
	_, err := Start(cmd, Options{Around: func(start func() error) error { return errors.Join(start(), failure) }})
	if !errors.Is(err, failure) || cmd.ProcessState == nil || cmd.ProcessState.Success() {
		t.Errorf("%v; the child's state is %v", err, cmd.ProcessState)
	}
}
