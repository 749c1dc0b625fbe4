package attach

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/internal/antelope/nodeargs"
)

// riskyOption is a nodeos option that is harmful if reused on a later start.
type riskyOption struct {
	name     string
	destroys bool // it deletes data; the others make startup fail or slow it down
}

var riskyOptions = []riskyOption{
	{"delete-all-blocks", true},
	{"delete-state-history", true},
	{"truncate-at-block", true},
	{"hard-replay-blockchain", false},
	{"replay-blockchain", false},
	{"snapshot", false},
}

// optionSources maps each risky option in a start command to where it was found.
type optionSources map[string]string

func (m optionSources) names() []string { return slices.Sorted(maps.Keys(m)) }

// checkOneTimeOptions refuses to start the old node if one of riskyOptions would take effect again.
func (m *move) checkOneTimeOptions(ctx context.Context) error {
	r := m.r
	mayHaveOptions := len(r.OneStart) > 0 || r.Process.PID == 0 // earlier releases did not record what was used
	line, err := m.System.readInnerStartLine(ctx, r)
	if err != nil && mayHaveOptions && !m.AllowOneStart {
		return err
	}
	found := line.riskyOptions()
	for _, o := range riskyOptions {
		where, mentioned := found[o.name]
		used := slices.Contains(r.OneStart, o.name)
		var problem string
		switch {
		case mentioned && (used || r.Process.PID == 0):
			problem = fmt.Sprintf("the old node would be started with --%s again: the option is set in %s", o.name, where)
		case used && o.destroys && !slices.Contains(r.OneStartInFiles, o.name):
			problem = fmt.Sprintf("the old node ran with --%s, and attach could not find where it is set", o.name)
		case used && line.unreadable != "":
			problem = fmt.Sprintf("the old node ran with --%s, and %s cannot be read", o.name, line.unreadable)
		case mentioned:
			m.note("note: %s mentions --%s, which the old node did not run with", where, o.name)
		}
		if problem != "" && !m.AllowOneStart {
			return &Problem{problem, "remove the option from the start command; " +
				"if it will not be used again: roundtable detach --allow-one-start-options"}
		}
	}
	return nil
}

// startLine is the old node's start command, with the scripts and environment files that it names. It may be secret.
type startLine struct {
	parts      []startPart
	unreadable string // a file that it names, but that could not be read
}

// startPart is the text of a command or file, without comments.
type startPart struct{ name, text string }

func (l startLine) text() string {
	var b strings.Builder
	for _, part := range l.parts {
		b.WriteString(part.text + "\n")
	}
	return b.String()
}

func (l startLine) mentions(option string) bool {
	return slices.Contains(nodeargs.Mentions(l.text()), option)
}

func (l startLine) riskyOptions() optionSources {
	found := optionSources{}
	for _, part := range l.parts {
		mentioned := nodeargs.Mentions(part.text)
		for _, o := range riskyOptions {
			if found[o.name] == "" && slices.Contains(mentioned, o.name) {
				found[o.name] = part.name
			}
		}
	}
	return found
}

// readStartLine reads how the old node would be started now.
func (s *System) readStartLine(ctx context.Context, r *Record) (line startLine, err error) {
	command, err := s.startCommand(ctx, r)
	if err != nil {
		return line, &Problem{
			fmt.Sprintf("cannot tell which options %s would start nodeos with: %v", command.name, err),
			"fix the cause, if there is one, and repeat the command",
		}
	}
	line.follow(command, r.Dir, candidates)
	return line, nil
}

// follow adds a command that runs in dir, and the scripts that it names. locate returns the files that a word may name.
func (l *startLine) follow(command startPart, dir string, locate func(word string, dirs []string) []string) {
	visited := map[string]bool{}
	var add func(part startPart, dirs []string, depth int)
	add = func(part startPart, dirs []string, depth int) {
		part.text = shellComment.ReplaceAllString(part.text, "")
		l.parts = append(l.parts, part)
		const maxDepth = 3
		if depth == maxDepth {
			return
		}
		for _, word := range pathWord.FindAllString(shellVariable.ReplaceAllString(part.text, ""), -1) {
			for _, file := range locate(word, dirs) {
				if visited[file] {
					continue
				}
				visited[file] = true
				if script, ok := readScript(file); ok {
					add(startPart{file, script}, []string{filepath.Dir(file), dir}, depth+1)
				} else if isUnreadable(file) {
					l.unreadable = file
				}
			}
		}
	}
	add(command, []string{dir}, 0)
}

const unitLineProperties = "--property=ExecStart,ExecStartPre,Environment,EnvironmentFiles"

// startCommand asks the old node's owner for its command line and environment.
func (s *System) startCommand(ctx context.Context, r *Record) (command startPart, err error) {
	o := r.Owner
	command.name = o.String()
	switch {
	case o.Unit != "":
		command.text, err = s.Run(ctx, "systemctl", "show", unitLineProperties, o.Unit)
	case o.Container != "":
		o, err = s.currentOwner(ctx, r)
		if err != nil {
			return command, err
		}
		command.text, err = s.Run(ctx, o.Engine, "inspect", "--format", "{{json .Args}} {{json .Config.Env}}", o.Container)
	default:
		command = startPart{"the start command", o.Start}
	}
	return command, err
}

// isUnreadable reports whether a regular file may not be read. On error it returns false: most words of a command name
// no file.
func isUnreadable(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().IsRegular() && unix.Access(file, unix.R_OK) != nil
}

var (
	shellComment  = regexp.MustCompile(`(?m)(^|\s)#.*$`)
	shellVariable = regexp.MustCompile(`\$\{?\w+\}?`)
	pathWord      = regexp.MustCompile(`[\w@+.-]*[/.][\w@+./-]+`)
)

// candidates returns the files that a word may name. A path may look absolute only because a variable was
// stripped from it, as in $DIR/env.
func candidates(word string, dirs []string) (files []string) {
	if filepath.IsAbs(word) {
		files = append(files, word)
	}
	for _, dir := range dirs {
		if dir != "" {
			files = append(files, filepath.Join(dir, word))
		}
	}
	return files
}

// readScript reads a file that could be a script or an environment file. It skips logs, because nodeos logs its
// arguments.
func readScript(file string) (text string, ok bool) {
	const maxSize = 64 << 10
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 || info.Size() > maxSize {
		return "", false
	}
	b, err := os.ReadFile(file)
	if err != nil || bytes.IndexByte(b, 0) >= 0 || nodeosLog.Match(b) || strings.HasSuffix(file, ".log") {
		return "", false
	}
	return string(b), true
}

var nodeosLog = regexp.MustCompile(`(?m)^\S*(info|warn|error|debug) +\d{4}-\d\d-\d\dT`)
