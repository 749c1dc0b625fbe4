package attach

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/lib/userpath"
	"roundtable/node/running"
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

// relativePath matches a word of a command line that may be a relative path, with its leading space.
var relativePath = regexp.MustCompile(`(^|\s)([\w.][\w.+@/-]*)`)

// changeOfFolder matches a command that changes the folder. It captures that folder if it is a plain relative path.
var changeOfFolder = regexp.MustCompile(`(?:^|[\s;&|({'"])(?:cd|pushd|env\s+-C|--chdir)` +
	`(?:[\s=]+([\w.][\w.+@/-]*)|[\s=;&]|$)`)

// withAbsolutePaths makes the relative paths in a command line absolute. The operator means them relative to the
// current directory, but the command will run in the node's directory. Paths after a cd are relative to its folder, and
// stay as they are.
func withAbsolutePaths(line string) string {
	change := changeOfFolder.FindStringSubmatchIndex(line)
	if change == nil {
		return withAbsoluteWords(line)
	}
	before := withAbsoluteWords(line[:change[0]])
	from := change[2]
	to := change[3]
	if from < 0 {
		return before + line[change[0]:]
	}
	return before + line[change[0]:from] + absoluteWord(line[from:to]) + line[to:]
}

func withAbsoluteWords(line string) string {
	return relativePath.ReplaceAllStringFunc(line, func(match string) string {
		word := strings.TrimSpace(match)
		if !strings.Contains(word, "/") && !strings.HasSuffix(word, ".sh") {
			return match
		}
		return strings.TrimSuffix(match, word) + absoluteWord(word)
	})
}

// absoluteWord returns a path's absolute form for the shell, or the word itself if there is no such file.
func absoluteWord(word string) string {
	absolute, err := userpath.Abs(word)
	if _, statErr := os.Stat(word); err != nil || statErr != nil {
		return word
	}
	if strings.ContainsAny(absolute, " \t\n'\"\\$`&;|<>()*?[#") {
		return shellQuoted(absolute)
	}
	return absolute
}

// owner uses a node's control group to determine what started it.
func owner(n *running.Node, c *container, start, stop string) (Owner, error) {
	hint := commandsHint
	switch {
	case start != "":
		return Owner{Start: start, Stop: stop}, nil
	case n.Unit != "":
		return Owner{Unit: n.Unit}, nil
	case c != nil && c.HostConfig.AutoRemove:
		return Owner{}, &Problem{
			"the container " + c.Name + " is removed when it stops (--rm): it could not be restarted", hint,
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
			hint = fmt.Sprintf("specify the commands that start and stop it, which run as its user; for example: "+
				"--start-command %s --stop-command %s", shellQuoted(scripts[0]), shellQuoted(scripts[1]))
			break
		}
	}
	return Owner{}, &Problem{fmt.Sprintf("nodeos, pid %d, was not started by a unit or a container", n.PID), hint}
}
