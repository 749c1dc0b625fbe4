package term

import (
	"regexp"
	"slices"
	"strings"
)

// A command that is wrapped or truncated cannot be pasted. This file finds the shell commands in a string, so that no
// caller has to mark them. When in doubt, it treats a word as part of the command: at worst, a line break moves.

var (
	// commandNames lists the words that start a command. Any word followed by an option also starts one.
	commandNames = strings.Fields(`cleos spring-util leap-util sudo runuser ssh scp rsync curl systemctl
		journalctl timedatectl chronyc sysctl chmod chown chgrp mkdir cp mv rm ln ls cat kill useradd usermod apt apt-get
		docker kubectl aws gcloud roundtable`)
	// proseWords lists English words that never appear unquoted in a command.
	proseWords = strings.Fields(`an and are as at because before but by can does for from has if in is it its lists of
		once or prints puts says shows so than that the then there this to unless until was when where which while will
		with without`)
	operators = []string{"|", "&&", "||", ">", ">>", "<"}

	sgr       = regexp.MustCompile("\x1b\\[[0-9;]*m")
	option    = regexp.MustCompile(`^--?[A-Za-z]`)
	plainWord = regexp.MustCompile(`^[A-Za-z]+[,;.]?$`)
)

// wrapUnits splits a string at possible line breaks: between words, but not within a command.
func wrapUnits(s string) (list []string) {
	for words, bare := strings.Split(s, " "), unstyledWords(s); len(words) > 0; {
		n := max(commandLength(bare), 1)
		list = append(list, strings.Join(words[:n], " "))
		words = words[n:]
		bare = bare[n:]
	}
	return list
}

func unstyledWords(s string) []string { return strings.Split(sgr.ReplaceAllString(s, ""), " ") }

// beginsCommand reports whether words starts with a command. Anything in backticks counts as one.
func beginsCommand(words []string) bool {
	first := strings.TrimLeft(words[0], `("`)
	if _, substituted, ok := strings.Cut(first, "=$("); ok {
		first = substituted
	}
	switch {
	case strings.HasPrefix(first, "`"), slices.Contains(commandNames, first):
		return true
	case first == "" || first == "-" || slices.Contains(proseWords, first):
		return false
	case endsClause(first) || len(words) == 1:
		return false
	}
	return option.MatchString(words[1])
}

func endsClause(word string) bool {
	return word != "" && !strings.HasSuffix(word, "..") && strings.ContainsAny(word[len(word)-1:], ",;.:?")
}

// commandLength returns how many leading words form a command, or 0 if none do.
func commandLength(words []string) int {
	if !beginsCommand(words) {
		return 0
	}
	var open nesting
	enclosed := strings.ContainsAny(words[0][:1], "(\"`") // the closing delimiter ends the command, unless it is piped
	for i, word := range words[:len(words)-1] {
		open.read(word)
		switch next := words[i+1]; {
		case open.quote != 0 || open.depth > 0, slices.Contains(operators, word):
		case slices.Contains(operators, next):
			enclosed = false
		case !enclosed && strings.HasSuffix(word, ":") && !plainWord.MatchString(next): // as in chown USER: PATH
		case enclosed, open.depth < 0, endsClause(word), next == "", next[0] == '(', slices.Contains(proseWords, next):
			return i + 1
		}
	}
	return len(words)
}

// nesting tracks the quotes and parentheses of a shell line.
type nesting struct {
	quote rune
	depth int
}

var wordWithApostrophe = regexp.MustCompile(`^[\w.-]+('[a-z]|s')[,;.:]?$`)

func (n *nesting) read(word string) {
	if n.quote == 0 && wordWithApostrophe.MatchString(word) {
		return
	}
	for _, r := range word {
		switch {
		case r == n.quote:
			n.quote = 0
		case n.quote != 0:
		case r == '\'' || r == '"' || r == '`':
			n.quote = r
		case r == '(':
			n.depth++
		case r == ')':
			n.depth--
		}
	}
}

// Cut truncates s to at most limit runes. It omits a command that does not fit entirely.
func Cut(s string, limit int) string {
	runes := []rune(s)
	start := 0
	limit = max(limit, 0)
	if len(runes) <= limit {
		return s
	}
	for _, unit := range wrapUnits(s) {
		end := start + len([]rune(unit))
		if start < limit && limit < end && strings.Contains(unit, " ") {
			return strings.TrimRight(string(runes[:start]), " ")
		}
		start = end + 1
	}
	return string(runes[:limit])
}
