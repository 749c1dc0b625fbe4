// Package shell reads the operator's command lines and scripts into commands and words. It never runs or expands
// anything. Begin with Parse.
package shell

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"mvdan.cc/sh/v3/shell"
	"mvdan.cc/sh/v3/syntax"
)

// Script is a parsed command line or file.
type Script struct{ file *syntax.File }

// Word is one word of a command.
type Word struct {
	Text     string // without quotes and escapes; variables and substitutions stay as written
	Expands  bool   // it has a variable or a substitution
	From, To int    // its bytes in the parsed text
}

// Command is a program with its arguments. The redirections of a group or a loop are a Command without Words. So are
// the variables of a for loop, and of a declaration such as export.
type Command struct {
	Assignments []Word // NAME=value before the program
	Words       []Word
	Reads       []Word // the files of redirections
	Writes      []Word
	Documents   []Word // here-documents and here-strings

	IsSubstituted bool // it is within $(...) or backquotes
}

// Parse reads text in Bash's dialect, which includes that of sh. An error names the line and the column.
func Parse(text string) (Script, error) {
	file, err := syntax.NewParser().Parse(strings.NewReader(maskInvalidBytes(text)), "")
	return Script{file}, err
}

// maskInvalidBytes keeps a comment in Latin-1 harmless: shells take any byte, but the parser only UTF-8. Offsets stay.
func maskInvalidBytes(text string) string {
	masked := []byte(text)
	for i, r := range text {
		if r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)) {
			masked[i] = '?'
		}
	}
	return string(masked)
}

// String returns the script without its comments.
func (s Script) String() string { return format(s.file) }

// Commands returns all commands in the order of the text, also those in branches, functions and substitutions.
func (s Script) Commands() (commands []Command) {
	var substitutions []*syntax.CmdSubst
	for node := range syntax.Preorder(s.file) {
		switch node := node.(type) {
		case *syntax.CmdSubst:
			substitutions = append(substitutions, node)
		case *syntax.Stmt:
			c := newCommand(node)
			c.IsSubstituted = slices.ContainsFunc(substitutions, func(outer *syntax.CmdSubst) bool {
				return node.Pos().After(outer.Pos()) && outer.End().After(node.Pos())
			})
			if len(c.Words)+len(c.Assignments)+len(node.Redirs) > 0 {
				commands = append(commands, c)
			}
		}
	}
	return commands
}

// Leading returns the first commands, for as long as they run one after the other with known words. It ends before a
// variable, a substitution, a group, a branch or a fallback, and after the first command of a pipeline.
func (s Script) Leading() (commands []Command) {
	var add func(statement *syntax.Stmt) (goesOn bool)
	add = func(statement *syntax.Stmt) bool {
		if statement.Negated {
			return false
		}
		switch cmd := statement.Cmd.(type) {
		case *syntax.CallExpr:
			c := newCommand(statement)
			if slices.ContainsFunc(slices.Concat(c.Assignments, c.Words), func(w Word) bool { return w.Expands }) {
				return false
			}
			commands = append(commands, c)
			return true
		case *syntax.BinaryCmd:
			if cmd.Op == syntax.OrStmt || !add(cmd.X) {
				return false
			}
			return cmd.Op == syntax.AndStmt && add(cmd.Y)
		}
		return false
	}
	for _, statement := range s.file.Stmts {
		if !add(statement) {
			break
		}
	}
	return commands
}

func newCommand(statement *syntax.Stmt) (c Command) {
	var assignments []*syntax.Assign
	switch cmd := statement.Cmd.(type) {
	case *syntax.CallExpr:
		assignments = cmd.Assigns
		for _, word := range cmd.Args {
			c.Words = append(c.Words, newWord(word))
		}
	case *syntax.DeclClause:
		assignments = cmd.Args
	case *syntax.ForClause:
		if loop, ok := cmd.Loop.(*syntax.WordIter); ok {
			for _, item := range loop.Items {
				assignments = append(assignments, &syntax.Assign{Name: loop.Name, Value: item})
			}
		}
	}
	for _, assignment := range assignments {
		c.Assignments = append(c.Assignments, newAssignment(assignment))
	}
	for _, redirect := range statement.Redirs {
		target := newWord(redirect.Word)
		switch redirect.Op {
		case syntax.Hdoc, syntax.DashHdoc:
			c.Documents = append(c.Documents, Word{Text: documentText(redirect.Hdoc)})
		case syntax.WordHdoc:
			c.Documents = append(c.Documents, target)
		case syntax.RdrIn:
			c.Reads = append(c.Reads, target)
		case syntax.DplIn, syntax.DplOut:
			if isDescriptor := strings.Trim(target.Text, "0123456789-") == ""; !isDescriptor {
				c.Writes = append(c.Writes, target)
			}
		default:
			c.Writes = append(c.Writes, target)
		}
	}
	return c
}

func newWord(word *syntax.Word) Word {
	w := Word{Text: format(word), From: int(word.Pos().Offset()), To: int(word.End().Offset())}
	// The empty quotes keep a value that begins with # from being a comment.
	unquoted, err := shell.Split(`""` + w.Text)
	if err != nil || len(unquoted) != 1 {
		w.Expands = true
		return w
	}
	w.Text = unquoted[0]
	for node := range syntax.Preorder(word) {
		switch node.(type) {
		case *syntax.Word, *syntax.Lit, *syntax.SglQuoted, *syntax.DblQuoted:
		default:
			w.Expands = true
		}
	}
	return w
}

// newAssignment returns NAME=value as one word. Spaces separate the elements of an array.
func newAssignment(assignment *syntax.Assign) (w Word) {
	var values []Word
	if assignment.Value != nil {
		values = append(values, newWord(assignment.Value))
	}
	if assignment.Array != nil {
		for _, element := range assignment.Array.Elems {
			if element.Value != nil {
				values = append(values, newWord(element.Value))
			}
		}
	}
	w.Text = strings.Join(Texts(values), " ")
	if assignment.Name != nil {
		w.Text = assignment.Name.Value + "=" + w.Text
	}
	w.Expands = slices.ContainsFunc(values, func(value Word) bool { return value.Expands })
	return w
}

// documentText returns the body of a here-document, in which quotes have no meaning. An empty one is nil.
func documentText(body *syntax.Word) string {
	if body == nil {
		return ""
	}
	var text strings.Builder
	for _, part := range body.Parts {
		if literal, ok := part.(*syntax.Lit); ok {
			text.WriteString(literal.Value)
		} else {
			text.WriteString(format(part))
		}
	}
	return text.String()
}

func format(node syntax.Node) string {
	var text strings.Builder
	_ = syntax.NewPrinter().Print(&text, node) // it prints every node of a parser, and a Builder cannot fail
	return text.String()
}

// Texts returns the Text of each word.
func Texts(words []Word) (texts []string) {
	for _, w := range words {
		texts = append(texts, w.Text)
	}
	return texts
}

// IsShell reports whether a program's name or path is that of a shell.
func IsShell(program string) bool {
	return slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh"}, filepath.Base(program))
}

var commandOption = regexp.MustCompile(`^(-[a-z]*c|--command)$`)

// Scripts returns the arguments and documents that are shell themselves, as in su bp -c 'cd bp && ./start'.
func (c Command) Scripts() (scripts []Word) {
	var startsShell, joinsArguments bool
	for i, w := range c.Words {
		followsOption := startsShell && commandOption.MatchString(c.Words[i-1].Text)
		if followsOption || (joinsArguments && strings.ContainsAny(w.Text, " \t\n")) {
			scripts = append(scripts, w)
			continue
		}
		switch name := filepath.Base(w.Text); {
		case IsShell(name), name == "su", name == "runuser", name == "flock":
			startsShell = true
		case name == "eval", name == "tmux":
			joinsArguments = true
		}
	}
	if startsShell && len(scripts) == 0 {
		return c.Documents
	}
	return scripts
}
