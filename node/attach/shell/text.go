package shell

import (
	"cmp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// An option may reach nodeos through any variable, array, loop or branch. So a search for it looks at all that a script
// says, and leaves out only the comments.

// Text returns the words and assignments of a script, one a line, without quotes and comments. If the script or one
// within it cannot be parsed, it returns the error, and that script as PlainText.
func Text(source string) (string, error) {
	script, err := Parse(source)
	if err != nil {
		return PlainText(source), err
	}
	var words, inner []string
	for _, c := range script.Commands() {
		inner = append(inner, Texts(c.Scripts())...)
	}
	taken := map[*syntax.Word]bool{} // as part of an assignment or a redirection
	for node := range syntax.Preorder(script.file) {
		switch node := node.(type) {
		case *syntax.Assign:
			taken[node.Value] = true
			words = append(words, newAssignment(node).Text)
		case *syntax.ArrayElem:
			taken[node.Value] = true
		case *syntax.Redirect:
			taken[node.Hdoc] = true
			body := documentText(node.Hdoc)
			if !slices.Contains(inner, body) {
				body = PlainText(body)
			}
			if body != "" {
				words = append(words, body)
			}
		case *syntax.Word:
			if !taken[node] {
				words = append(words, newWord(node).Text)
			}
		}
	}
	return joinWords(words, inner)
}

// ArgumentsText is Text for a command that is already split into words, such as a container's.
func ArgumentsText(arguments []string) (string, error) {
	var c Command
	for _, argument := range arguments {
		c.Words = append(c.Words, Word{Text: argument})
	}
	return joinWords(arguments, Texts(c.Scripts()))
}

// joinWords puts each word on a line. It replaces those that are scripts with their Text.
func joinWords(words, scripts []string) (_ string, firstErr error) {
	var text strings.Builder
	for _, word := range words {
		if slices.Contains(scripts, word) {
			var err error
			word, err = Text(word)
			firstErr = cmp.Or(firstErr, err)
		}
		text.WriteString(word + "\n")
	}
	return text.String(), firstErr
}

// PlainText is Text for a file that is not shell. Only whole lines are comments there: in systemd's environment files,
// for example, a later # belongs to the value.
func PlainText(source string) string {
	var text strings.Builder
	for line := range strings.Lines(source) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			text.WriteString(strings.TrimRight(line, "\r\n") + "\n")
		}
	}
	return text.String()
}
