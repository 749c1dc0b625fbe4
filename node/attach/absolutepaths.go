package attach

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/node/attach/shell"
)

// withAbsolutePaths makes the relative paths in a command line absolute. The operator means them relative to the
// current directory, but the command will run in the node's directory. Paths after a cd are relative to its folder, and
// stay as they are. So does a line that cannot be parsed, which checkCommands refuses.
func withAbsolutePaths(line string) string { return new(pathRewriter).rewrite(line) }

// pathRewriter goes through the words of a command line, and of the scripts within it.
type pathRewriter struct{ changedFolder bool }

func (p *pathRewriter) rewrite(line string) string {
	script, err := shell.Parse(line)
	if err != nil {
		return line
	}
	var edits []shell.Word // each with its new source as Text
	for _, c := range script.Commands() {
		for i, w := range slices.Concat(c.Words, c.Reads, c.Writes) {
			if p.changedFolder {
				break
			}
			source := line[w.From:w.To]
			before := shell.Texts(c.Words[:min(i, len(c.Words))])
			if slices.Contains(c.Scripts(), w) {
				w.Text = p.rewriteScript(w, source)
			} else {
				w.Text = p.rewriteWord(w, source, before)
			}
			if w.Text != source {
				edits = append(edits, w)
			}
		}
		if goesHome := len(c.Words) == 1 && c.Words[0].Text == "cd"; goesHome {
			p.changedFolder = true
		}
	}
	slices.SortFunc(edits, func(a, b shell.Word) int { return cmp.Compare(a.From, b.From) })
	var rewritten strings.Builder
	done := 0
	for _, edit := range edits {
		if edit.From >= done { // otherwise it is a substitution in a script that was rewritten as a whole
			rewritten.WriteString(line[done:edit.From] + edit.Text)
			done = edit.To
		}
	}
	return rewritten.String() + line[done:]
}

// rewriteScript returns the new source of an argument that is a script.
func (p *pathRewriter) rewriteScript(w shell.Word, source string) string {
	switch script := p.rewrite(w.Text); {
	case script == w.Text:
	case !w.Expands:
		return hint.Quote(script)
	case source == `"`+w.Text+`"`: // the outer shell must still expand its variables
		return `"` + script + `"`
	}
	return source
}

// rewriteWord returns the new source of a word. before has the earlier words of its command.
func (p *pathRewriter) rewriteWord(w shell.Word, source string, before []string) string {
	const option = "--chdir="
	path, hasOption := strings.CutPrefix(w.Text, option)
	p.changedFolder = hasOption || expectsFolder(before)
	isPath := p.changedFolder || strings.Contains(path, "/") || strings.HasSuffix(path, ".sh")
	if !isPath || w.Expands || filepath.IsAbs(path) {
		return source
	}
	absolute, err := fsutil.Abs(path)
	if _, statErr := os.Stat(path); err != nil || statErr != nil {
		return source
	}
	if hasOption {
		return option + hint.Quote(absolute)
	}
	return hint.Quote(absolute)
}

// expectsFolder reports whether the word after these is a folder to change to.
func expectsFolder(words []string) bool {
	if len(words) == 0 {
		return false
	}
	last := words[len(words)-1]
	return last == "cd" || last == "pushd" || last == "--chdir" || (last == "-C" && slices.Contains(words, "env"))
}
