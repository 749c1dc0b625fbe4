package attach

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/hint"
	"roundtable/node/attach/running"
)

const commandsHint = "specify the commands that start and stop it: --start-command CMD --stop-command CMD"

// owner finds what starts and stops a node, and checks that attach can use it.
func (s *System) owner(ctx context.Context, n *running.Node, c *container, o Options) (Owner, error) {
	nodeOwner, err := owner(n, c, o.StartCommand, o.StopCommand)
	switch {
	case err != nil:
	case o.Unit != "" && n.Unit != o.Unit && n.Unit != o.Unit+".service":
		err = &Problem{fmt.Sprintf("nodeos, pid %d, does not run under %s", n.PID, o.Unit), "omit --unit"}
	case nodeOwner.Unit != "" && o.Unit == "":
		err = s.checkUnit(ctx, n)
	case nodeOwner.Engine == "podman" && nodeOwner.Restart != "no":
		if help, _ := s.Run(ctx, "podman", "update", "--help"); !strings.Contains(help, "--restart") {
			err = &Problem{
				"this podman cannot disable the restart policy of " + nodeOwner.Name,
				fmt.Sprintf("specify the commands: --start-command 'podman start %s' "+
					"--stop-command 'podman stop -t 600 %[1]s'", nodeOwner.Name),
			}
		}
	case nodeOwner.Start != "":
		nodeOwner.Start, nodeOwner.Stop = withAbsolutePaths(nodeOwner.Start), withAbsolutePaths(nodeOwner.Stop)
	}
	return nodeOwner, err
}

// checkUnit verifies that the unit is dedicated to this node. A node started by cron, sshd or a supervisor is in that
// program's unit, which must not be stopped.
func (s *System) checkUnit(ctx context.Context, n *running.Node) error {
	main := 0
	if s.Run != nil {
		out, _ := s.Run(ctx, "systemctl", "show", "--property=MainPID", n.Unit)
		main, _ = strconv.Atoi(strings.TrimPrefix(strings.TrimSpace(out), "MainPID="))
	}
	const maxDepth = 8
	for pid, depth := n.PID, 0; main > 0 && depth < maxDepth; depth++ {
		if pid == main {
			return nil
		}
		pid = s.Proc.Parent(pid)
		if !s.isWrapper(pid) {
			break
		}
	}
	return &Problem{
		fmt.Sprintf("nodeos, pid %d, runs inside %s, but is not known to be that unit's main process", n.PID, n.Unit),
		commandsHint + "; or, if the unit runs nothing else: --unit " + n.Unit,
	}
}

// wrappers are shells, and programs that only run one command and wait for it.
var wrappers = []string{"sh", "bash", "dash", "ash", "ksh", "zsh", "su", "sudo", "runuser", "flock", "time"}

// isWrapper reports whether a process is a known wrapper. On error it returns false, so attach asks for the unit.
func (s *System) isWrapper(pid int) bool {
	program, err := os.Readlink(filepath.Join(string(s.Proc), strconv.Itoa(pid), "exe"))
	return err == nil && slices.Contains(wrappers, filepath.Base(strings.TrimSuffix(program, " (deleted)")))
}

// owner uses a node's control group to determine what started it.
func owner(n *running.Node, c *container, start, stop string) (Owner, error) {
	advice := commandsHint
	switch {
	case start != "":
		return Owner{Start: start, Stop: stop}, nil
	case n.Unit != "":
		return Owner{Unit: n.Unit}, nil
	case c != nil && c.HostConfig.AutoRemove:
		return Owner{}, &Problem{
			"the container " + c.Name + " is removed when it stops (--rm): it could not be restarted", advice,
		}
	case c != nil:
		return Owner{Container: n.Container, Name: c.name(), Engine: n.Engine, Restart: c.restartPolicy()}, nil
	case n.UserUnit != "":
		return Owner{}, &Problem{
			n.UserUnit + " belongs to a per-user systemd instance",
			"specify the commands: --start-command 'systemctl --user --machine=USER@ start " + n.UserUnit +
				"', and the same with stop",
		}
	}
	for _, dir := range []string{n.Dir, filepath.Dir(n.ConfigFile), n.DataDir, filepath.Dir(n.DataDir)} {
		scripts := []string{filepath.Join(dir, "start.sh"), filepath.Join(dir, "stop.sh")}
		if _, err := os.Stat(scripts[0]); err != nil {
			continue
		}
		if _, err := os.Stat(scripts[1]); err == nil {
			advice = fmt.Sprintf("specify the commands that start and stop it, which run as its user; for example: "+
				"--start-command %s --stop-command %s", hint.Quote(scripts[0]), hint.Quote(scripts[1]))
			break
		}
	}
	return Owner{}, &Problem{fmt.Sprintf("nodeos, pid %d, was not started by a unit or a container", n.PID), advice}
}
