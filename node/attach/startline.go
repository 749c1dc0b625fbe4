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

	"roundtable/chain/nodeargs"
	"roundtable/node/attach/shell"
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
	unreadable string // a file that it names, but that could not be read or parsed
}

// startPart is the text of a command or file, without comments.
type startPart struct {
	name, text string
	runs       []string // the base names of the files that it lets a shell run or source
}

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

// readShell returns the part for a command line or a shell script.
func (l *startLine) readShell(name, source string) startPart {
	text, err := shell.Text(source)
	if err != nil {
		l.unreadable = fmt.Sprintf("%s (%v)", name, err)
	}
	part := startPart{name: name, text: text}
	script, err := shell.Parse(source)
	if err != nil {
		return part
	}
	for _, c := range script.Commands() {
		words := shell.Texts(c.Words)
		for i, word := range words {
			if i == 0 || shell.IsShell(words[i-1]) || words[i-1] == "." || words[i-1] == "source" {
				part.runs = append(part.runs, filepath.Base(word))
			}
		}
	}
	return part
}

// readFile returns the part for a file that another part names. It may as well be an environment file, a configuration
// or a program in another language.
func (l *startLine) readFile(file, source string, namedBy startPart) startPart {
	isShell := strings.HasSuffix(file, ".sh") || slices.Contains(namedBy.runs, filepath.Base(file))
	if first, _, _ := strings.Cut(source, "\n"); strings.HasPrefix(first, "#!") {
		isShell = slices.ContainsFunc(strings.Fields(first[len("#!"):]), shell.IsShell)
	}
	if isShell {
		return l.readShell(file, source)
	}
	return startPart{name: file, text: shell.PlainText(source)}
}

// follow adds a command that runs in dir, and the scripts that it names. locate returns the files that a word may name.
func (l *startLine) follow(command startPart, dir string, locate func(word string, dirs []string) []string) {
	visited := map[string]bool{}
	var add func(part startPart, dirs []string, depth int)
	add = func(part startPart, dirs []string, depth int) {
		l.parts = append(l.parts, part)
		const maxDepth = 3
		if depth == maxDepth {
			return
		}
		for _, word := range pathWords(shellVariable.ReplaceAllString(part.text, "")) {
			for _, file := range locate(word, dirs) {
				if visited[file] {
					continue
				}
				visited[file] = true
				if script, ok := readScript(file); ok {
					add(l.readFile(file, script, part), []string{filepath.Dir(file), dir}, depth+1)
				} else if isUnreadable(file) {
					l.unreadable = file
				}
			}
		}
	}
	add(command, []string{dir}, 0)
}

// isUnreadable reports whether a regular file may not be read. On error it returns false: most words of a command name
// no file.
func isUnreadable(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().IsRegular() && unix.Access(file, unix.R_OK) != nil
}

var (
	shellVariable = regexp.MustCompile(`\$\{?\w+\}?`)
	pathWord      = regexp.MustCompile(`[\w@+.-]*[/.][\w@+./-]+`)
)

// pathWords returns what may be a path in the text of a part. A whole line may be one with spaces.
func pathWords(text string) []string {
	words := pathWord.FindAllString(text, -1)
	for line := range strings.SplitSeq(text, "\n") {
		if strings.ContainsAny(line, "/.") && pathWord.FindString(line) != line {
			words = append(words, line)
		}
	}
	return words
}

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
