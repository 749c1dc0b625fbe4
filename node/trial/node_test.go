package trial

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/node"
	"roundtable/test/kit"
)

// scripted returns a Spec whose nodeos is a shell script, and the folder that its nodes' folders are made in.
func scripted(t *testing.T, script string) (Spec, string) {
	t.Helper()
	place := t.TempDir()
	return Spec{
		Program: node.Program{Path: wrapperScript(t, script)}, Places: []string{place},
		Configure: func(_ string, freeAddress func() string) (Setup, error) {
			return Setup{Files: map[string][]byte{"config.ini": nil}, API: freeAddress()}, nil
		},
	}, place
}

func TestATemporaryNodeIsIsolatedAndLeavesNothing(t *testing.T) {
	t.Setenv("ROUNDTABLE_TOKEN", "made-up-token")
	t.Setenv("LD_MADE_UP", "kept")
	for urgent, wantNice := range map[bool]int{false: 19, true: UrgentNiceness} {
		temporary, place := scripted(t, `env; echo "$@"; echo up; exec sleep 600`)
		temporary.Urgent = urgent
		temporary.Program.Args = []string{"--state-dir", "/live/state", "--chain-threads=2"}
		n := must[*Node](t)(temporary.Start(t.Context(), func(*Node) error { return nil }))
		t.Cleanup(n.Close)
		kit.AwaitTrue(t, time.Minute, "its output", func() bool { return strings.HasSuffix(n.Output(), "\nup") })
		for text, want := range map[string]bool{
			"made-up-token": false, "/live/state": false, "LD_MADE_UP=kept": true, "--chain-threads=2": true,
		} {
			if got := strings.Contains(n.Output(), text); got != want {
				t.Errorf("nodeos has %q: got %v, want %v", text, got, want)
			}
		}
		pid := n.child.PID()
		if priority, err := unix.Getpriority(unix.PRIO_PROCESS, pid); err != nil || 20-priority < wantNice {
			t.Errorf("got nice %d (%v), want %d", 20-priority, err, wantNice)
		}
		if score := kit.ReadFile(t, "/proc/"+strconv.Itoa(pid)+"/oom_score_adj"); score != "1000\n" {
			t.Errorf("got the OOM score %q, want 1000", score)
		}
		n.Close()
		if left, _ := os.ReadDir(place); len(left) > 0 || syscall.Kill(pid, 0) == nil {
			t.Errorf("got the folders %v or a process, want neither", left)
		}
	}
}

func TestOnlyATakenPortRepeatsATemporaryNode(t *testing.T) {
	errExited := errors.New("it exited")
	for message, want := range map[string]int{"bind: Address already in use": maxPortAttempts, "Unknown option": 1} {
		temporary, place := scripted(t, "echo '"+message+"' >&2; exit 254")
		var dirs []string
		_, err := temporary.Start(t.Context(), func(n *Node) error {
			dirs = append(dirs, n.Dir)
			<-n.Done()
			return errExited
		})
		if got := len(slices.Compact(dirs)); got != want || !errors.Is(err, errExited) {
			t.Errorf("%s: got starts in %d folders and %v, want %d and %v", message, got, err, want, errExited)
		}
		if left, _ := os.ReadDir(place); len(left) > 0 {
			t.Errorf("%s: got %v, want no folder", message, left)
		}
	}
}

func TestCheckProgramSurvivesTakenPorts(t *testing.T) {
	marks := t.TempDir()
	program := wrapperScript(t, `case $1 in --config-dir)
	role=$(grep -c 'pause-on-startup = true' "$2/config.ini")
	if mkdir `+filepath.Join(marks, "$role")+` 2>/dev/null; then echo 'bind: Address already in use' >&2; exit 254; fi
esac
exec `+nodeosUnderTest(t)+` "$@"`)
	if warnings, err := CheckProgram(t.Context(), node.Program{Path: program}); len(warnings) > 0 || err != nil {
		t.Errorf("got the warnings %q and the error %v, want neither", warnings, err)
	}
	if lost, _ := os.ReadDir(marks); len(lost) != 2 {
		t.Errorf("got %d nodes that lost a port, want both", len(lost))
	}
}

func TestNoTemporaryNodeReachesTheRealOne(t *testing.T) {
	unsafe := strings.Fields(`-d /live -p bp --state /live --protocol-features-dir=/live --kafka-endpoint k:1
		--p2p-peer-address a:1 --signature-provider KEY --peer-private-key KEY --snap /s --delete-all-blocks
		--extract-genesis-json /live/g --chain-state-db-size-mb 1000000 --logconf /live/l`)
	services := strings.Fields("--plugin eosio::trace_api_plugin --trace-no-abis --database-map-mode heap")
	harmless := strings.Fields("--wasm-runtime=eos-vm --no-such-option")
	all := slices.Concat(unsafe, services, harmless)
	for keepsServices, want := range map[bool][]string{false: harmless, true: slices.Concat(services, harmless)} {
		if got := temporaryArgs(all, keepsServices); !slices.Equal(got, want) {
			t.Errorf("with services %v: got %q, want %q", keepsServices, got, want)
		}
	}
}

func TestTheTailOfALongLogBeginsWithAWholeLine(t *testing.T) {
	var tail outputTail
	const line = "info  a line of the log\n"
	for range 3 * tailSize / len(line) {
		_, _ = tail.Write([]byte(line))
	}
	if got := tail.text(); len(got) > 2*tailSize || !strings.HasPrefix(got, line) {
		t.Errorf("got %d bytes that begin with %.30q, want at most %d with whole lines", len(got), got, 2*tailSize)
	}
}

func TestATrialStartsFromItsGenesisInAFolderOfItsOwn(t *testing.T) {
	program := node.Program{Path: wrapperScript(t, `echo "$@" >&2; exit 7`), Args: []string{"--genesis-json", "/live.json"}}
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	_, err := Run(t.Context(), Config{Program: program, Genesis: "/given.json"})
	if !errors.Is(err, ErrFailed) || !strings.Contains(err.Error(), "--pause-on-startup --genesis-json /given.json") {
		t.Errorf("got %v, want the arguments of a start from the given genesis alone", err)
	}
	if left := kit.FileNames(t, tmp); len(left) > 0 {
		t.Errorf("got %q, want no folder", left)
	}
}

func TestATrialPrintsNoDeepMind(t *testing.T) {
	got := temporaryArgs([]string{"--deep-mind", "--deep", "--wasm-runtime=eos-vm"}, false)
	if !slices.Equal(got, []string{"--wasm-runtime=eos-vm"}) {
		t.Errorf("%q", got)
	}
}

func TestATrialDropsAllValuesOfAnOption(t *testing.T) {
	got := temporaryArgs([]string{"--peer-key", "a", "b", "--max-clients", "-1", "--http-max-in-flight-requests", "-1"}, false)
	if want := []string{"--max-clients", "-1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
