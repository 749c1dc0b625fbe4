package child

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// roleVariable makes the test binary one of the programs in fakes.
const roleVariable = "CHILD_TEST_ROLE"

var fakes = map[string]func() int{"hook": fakeHook, "worker": fakeWorker, "manager": fakeManager}

// fakeHook behaves according to its first argument.
func fakeHook() int {
	fmt.Println("checking", os.Getenv("HOOK_WORD"), os.Getenv("ROUNDTABLE_TOKEN"))
	switch os.Args[1] {
	case "refuses":
		for i := range 100 {
			fmt.Fprintln(os.Stderr, "reason", i)
		}
		fmt.Fprintln(os.Stderr, "signature-provider = EOS6x=KEY:5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3")
		return 7
	case "hangs": // with a child that ignores signals, too
		signal.Ignore(syscall.SIGTERM)
		child := exec.Command(os.Args[0], "hangs too")
		child.Stdout = os.Stdout
		child.Env = append(os.Environ(), roleVariable+"=hook")
		if err := child.Start(); err != nil {
			return 9
		}
		fmt.Println("pid", child.Process.Pid)
		_ = os.WriteFile(os.Getenv("HOOK_FILE"), fmt.Append(nil, child.Process.Pid), 0o600)
		_ = child.Wait()
	case "hangs too":
		<-time.After(time.Hour) // not select {}: without cgo, Go aborts a program in which all goroutines are blocked
	case "flood":
		for range 10000 {
			fmt.Println(strings.Repeat("x", 5000))
		}
		fmt.Println("the end")
	}
	return 0
}

// fakeWorker behaves according to its first argument.
func fakeWorker() int {
	term := make(chan os.Signal, 1)
	signal.Notify(term, syscall.SIGTERM)
	fmt.Println("worker", os.Getpid(), os.Getenv("WORKER_WORD"), os.Getenv("ROUNDTABLE_TOKEN"))
	fmt.Fprintln(os.Stderr, "signature-provider = EOS6x=KEY:5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3")
	switch os.Args[1] {
	case "echo":
		_, _ = io.Copy(os.Stdout, os.Stdin)
	case "fails":
		fmt.Fprintln(os.Stderr, "no permission")
		return 7
	case "long":
		fmt.Println(strings.Repeat("x", maxAnswerLineSize+10))
		fmt.Println("after it")
	case "flood":
		for i := range 20000 {
			fmt.Println("line", i)
		}
	case "threads": // as many as possible, until it is signalled
		for range 20 {
			go func() { runtime.LockOSThread(); select {} }()
		}
		<-term
	case "stubborn":
		<-time.After(time.Hour) // not select {}: without cgo, Go aborts a program in which all goroutines are blocked
	}
	return 0
}

// fakeManager runs a worker, and prints its pid.
func fakeManager() int {
	printPID := func(line string) { fmt.Println(strings.Fields(line)[1]) }
	fmt.Println(worker("stubborn", printPID).Run(context.Background()))
	return 1
}
