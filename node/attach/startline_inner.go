package attach

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/internal/fsutil"
	"roundtable/node/attach/shell"
)

// startTarget returns a copy of the record whose owner is the unit or container that the start command starts, and the
// flags that select the instance of systemd. For any other owner, it returns the record itself.
func (r *Record) startTarget() (target *Record, flags []string) {
	script, err := shell.Parse(r.Owner.Start)
	if err != nil || len(script.Commands()) != 1 || len(script.Leading()) != 1 {
		return r, nil
	}
	program, flags, name := startedBy(shell.Texts(firstWords(r.Owner.Start)))
	if (program != "systemctl" && !isEngine(program)) || !r.seesOwnersTargets() {
		return r, nil
	}
	copied := *r
	switch {
	case program == "systemctl":
		copied.Owner = Owner{Unit: name}
	case len(flags) == 0:
		copied.Owner = Owner{Engine: program, Container: name, Name: name}
	}
	return &copied, flags
}

// startsContainer reports whether the old node's owner is a container, or a command that starts one.
func (r *Record) startsContainer() bool {
	target, _ := r.startTarget()
	return target.Owner.Container != ""
}

// seesOwnersTargets reports whether this user sees the same units and containers as the start command.
func (r *Record) seesOwnersTargets() bool {
	return r.runsAsRoot(r.nodeCommand(r.Owner.Start)) || r.Manager.UID == os.Geteuid()
}

// readInnerStartLine reads how the old node would be started now: its start command, its unit or container, and the
// scripts that they name.
func (s *System) readInnerStartLine(ctx context.Context, r *Record) (line startLine, err error) {
	if r.Owner.Start != "" {
		line.follow(line.readShell("the start command", r.Owner.Start), r.Dir, candidates)
	}
	target, flags := r.startTarget()
	o := target.Owner
	switch {
	case o.Container != "":
		c, err := s.findContainer(ctx, target)
		if err != nil {
			return line, unknownOptions(o, err)
		}
		text, err := shell.ArgumentsText(append([]string{c.Path}, c.Args...))
		if err != nil {
			line.unreadable = "the command of " + o.String()
		}
		line.follow(startPart{name: o.String(), text: text + strings.Join(c.Config.Env, "\n")}, r.Dir, c.hostFiles)
	case o.Unit != "":
		// systemd has already split the command, and knows no comments within it.
		text, err := s.Run(ctx, "systemctl", slices.Concat(flags, []string{"show", unitLineProperties, o.Unit})...)
		if err != nil {
			return line, unknownOptions(o, err)
		}
		line.follow(startPart{name: o.String(), text: text}, r.Dir, candidates)
	}
	return line, nil
}

const unitLineProperties = "--property=ExecStart,ExecStartPre,Environment,EnvironmentFiles"

func unknownOptions(o Owner, err error) error {
	return &Problem{
		fmt.Sprintf("cannot tell which options %s would start nodeos with: %v", o, err),
		"fix the cause, if there is one, and repeat the command",
	}
}

// hostFiles is candidates for a word in a container.
func (c *container) hostFiles(word string, dirs []string) []string {
	files := candidates(word, dirs)
	for _, m := range c.Mounts {
		if filepath.IsAbs(word) && m.Destination != "" && fsutil.InsideByName(m.Destination, word) {
			files = append(files, filepath.Join(m.Source, strings.TrimPrefix(word, m.Destination)))
		}
	}
	return files
}
