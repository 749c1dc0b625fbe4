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
	if m.startChecked {
		return nil
	}
	r := m.r
	found := m.System.findOneTimeOptions(ctx, r)
	for _, o := range riskyOptions {
		where, mentioned := found[o.name]
		used := slices.Contains(r.OneStart, o.name)
		var problem string
		switch {
		case mentioned && (used || r.Process.PID == 0): // earlier releases did not record what was used
			problem = fmt.Sprintf("the old node would be started with --%s again: the option is set in %s", o.name, where)
		case used && o.destroys && !slices.Contains(r.OneStartInFiles, o.name):
			problem = fmt.Sprintf("the old node ran with --%s, and attach could not find where it is set", o.name)
		case mentioned:
			m.Say("note: %s mentions --%s, which the old node did not run with", where, o.name)
		}
		if problem != "" && !m.AllowOneStart {
			return &Problem{problem, "remove the option from the start command; " +
				"if it will not be used again: roundtable detach --allow-one-start-options"}
		}
	}
	m.startChecked = true
	return nil
}

// findOneTimeOptions searches the old node's start command, and the scripts and environment files that it names.
func (s *System) findOneTimeOptions(ctx context.Context, r *Record) optionSources {
	line, name := r.Owner.Start, "the start command"
	switch o := r.Owner; { // errors are ignored; checkOneTimeOptions does not treat an empty result as safe
	case o.Unit != "":
		line, _ = s.Run(ctx, "systemctl", "show", "--property=ExecStart,ExecStartPre,Environment,EnvironmentFiles", o.Unit)
		name = o.Unit
	case o.Container != "":
		o, _ = s.currentOwner(ctx, r)
		line, _ = s.Run(ctx, o.Engine, "inspect", "--format", "{{json .Args}} {{json .Config.Env}}", o.Container)
		name = o.String()
	}
	found, visited := optionSources{}, map[string]bool{}
	var search func(name, text string, dirs []string, depth int)
	search = func(name, text string, dirs []string, depth int) {
		text = shellComment.ReplaceAllString(text, "")
		mentioned := nodeargs.Mentions(text)
		for _, o := range riskyOptions {
			if found[o.name] == "" && slices.Contains(mentioned, o.name) {
				found[o.name] = name
			}
		}
		const maxDepth = 3
		if depth == maxDepth {
			return
		}
		for _, word := range pathWord.FindAllString(shellVariable.ReplaceAllString(text, ""), -1) {
			for _, file := range candidates(word, dirs) {
				if script, ok := readScript(file); ok && !visited[file] {
					visited[file] = true
					search(file, script, []string{filepath.Dir(file), r.Dir}, depth+1)
				}
			}
		}
	}
	search(name, line, []string{r.Dir}, 0)
	return found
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
