package attach

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/internal/antelope/nodedirs"
)

// startsTarget matches a line that does nothing but start a unit or a container, such as `podman start NAME`.
var startsTarget = regexp.MustCompile(
	`^\s*(?:sudo\s+)?(?:\S*/)?(systemctl|docker|podman)((?:\s+[\w@=.-]+)*?)\s+start\s+(\w[\w@:.-]*)\s*$`)

// startTarget returns a copy of the record whose owner is the unit or container that the start command starts, and the
// flags that select the instance of systemd. For any other owner, it returns the record itself.
func (r *Record) startTarget() (target *Record, flags []string) {
	m := startsTarget.FindStringSubmatch(r.Owner.Start)
	if m == nil || !r.seesOwnersTargets() {
		return r, nil
	}
	program := m[1]
	name := m[3]
	flags = strings.Fields(m[2])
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

// readInnerStartLine is readStartLine, but also reads the unit or container that a start command starts, and the scripts
// that a container has from the host.
func (s *System) readInnerStartLine(ctx context.Context, r *Record) (line startLine, err error) {
	line, err = s.readStartLine(ctx, r)
	if err != nil {
		return line, err
	}
	target, flags := r.startTarget()
	o := target.Owner
	switch {
	case o.Container != "":
		c, err := s.findContainer(ctx, target)
		if err != nil {
			return line, err
		}
		text := strings.Join(slices.Concat([]string{c.Path}, c.Args, c.Config.Env), "\n")
		line.follow(startPart{o.String(), text}, r.Dir, c.hostFiles)
	case o.Unit != r.Owner.Unit:
		text, err := s.Run(ctx, "systemctl", slices.Concat(flags, []string{"show", unitLineProperties, o.Unit})...)
		if err != nil {
			return line, err
		}
		line.follow(startPart{o.Unit, text}, r.Dir, candidates)
	}
	return line, nil
}

// hostFiles is candidates for a word in a container.
func (c *container) hostFiles(word string, dirs []string) []string {
	files := candidates(word, dirs)
	for _, m := range c.Mounts {
		if filepath.IsAbs(word) && m.Destination != "" && nodedirs.Within(word, m.Destination) {
			files = append(files, filepath.Join(m.Source, strings.TrimPrefix(word, m.Destination)))
		}
	}
	return files
}
