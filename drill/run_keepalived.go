package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"roundtable/internal/proc"
)

// keepalivedTools are the programs that the keepalived baseline runs, with their Debian packages.
var keepalivedTools = []struct{ program, from string }{
	{"keepalived", "keepalived"}, {"ip", "iproute2"}, {"nft", "nftables"},
	{"bash", "bash"}, {"ping", "iputils-ping"}, {"flock", "util-linux"},
}

var keepalivedBanner = regexp.MustCompile(`(?m)^Keepalived v(\S+)`)

// keepalivedVersion returns the version of the installed keepalived. The error says why it cannot run in a sandbox with
// these options.
func keepalivedVersion(ctx context.Context, o Options) (string, error) {
	if os.Geteuid() != 0 { // checked first: a non-root PATH omits some installed tools
		return "", errors.New("it runs in network namespaces, which need root")
	}
	var missing []string
	for _, tool := range keepalivedTools {
		if _, err := exec.LookPath(tool.program); err != nil {
			missing = append(missing, tool.from)
		}
	}
	if len(missing) > 0 {
		return "", fmt.Errorf("not installed: %s", strings.Join(missing, ", "))
	}
	if err := checkBridge(); errors.Is(err, errNoRoot) {
		return "", errors.New("it runs in network namespaces, which need the capability CAP_SYS_ADMIN")
	} else if err != nil {
		return "", err
	}
	if o.Latency > 0 && checkDelay() != nil {
		return "", errors.New("it runs in network namespaces, where --latency needs tc and netem in the kernel")
	}
	out, err := exec.CommandContext(ctx, "keepalived", "--version").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("keepalived --version: %w", err)
	}
	found := keepalivedBanner.FindSubmatch(out)
	if found == nil {
		return "", errors.New("keepalived --version printed no version")
	}
	return string(found[1]), nil
}

// keepalivedNote is the report's note on which keepalived ran, and how its conditions differed from Roundtable's.
func keepalivedNote(version string, p Plan) string {
	note := "keepalived is version " + version
	if !p.Sandbox.Namespaces {
		note += "; it ran in network namespaces and the others did not (--netns uses namespaces for all)"
		if p.Scenario == "mix" && checkDelay() != nil {
			note += ", so only keepalived had packet loss without latency"
		}
	}
	note += "; freezing the manager stops keepalived and its scripts, and killing the manager also kills nodeos"
	if p.Scenario == "mix" {
		note += "; a stalled disk and a slow signer do not affect either baseline, " +
			"and a wrong clock affects only their nodeos"
	}
	return note
}

// vrrpPriority spreads the members' priorities as widely as possible. A VRRP backup with a lower priority waits longer,
// and two backups with similar delays both become master.
func vrrpPriority(s *Sandbox, m *Member) int {
	return 250 - 240*slices.Index(s.Members, m)/max(1, len(s.Members)-1)
}

// belongsToKeepalived reports whether a process is a member's keepalived or was started by it. Such processes have
// their own PID namespace. Faults treat them as part of the manager.
func (s *Sandbox) belongsToKeepalived(pid int) bool {
	if s.opts.Baseline != Keepalived {
		return false
	}
	own, _ := proc.Default.Link(os.Getpid(), "ns/pid")
	theirs, err := proc.Default.Link(pid, "ns/pid")
	return err == nil && theirs != own
}

// freezeKeepalived stops the keepalived processes that descend from a stopped parent. It stops parents first, so that
// they cannot start more children.
func (s *Sandbox) freezeKeepalived(ctx context.Context, m *Member, parent int) error {
	if s.opts.Baseline != Keepalived {
		return nil
	}
	pids, err := children(parent)
	if err != nil {
		return err
	}
	for _, pid := range pids {
		if !s.belongsToKeepalived(pid) {
			continue
		}
		if err := m.freeze(ctx, pid); errors.Is(err, syscall.ESRCH) {
			continue // a script that has exited
		} else if err != nil {
			return err
		}
		if err := s.freezeKeepalived(ctx, m, pid); err != nil {
			return err
		}
	}
	return nil
}
