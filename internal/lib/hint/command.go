package hint

import (
	"regexp"
	"strings"
)

// command matches a roundtable command in a shell line, or after a colon or semicolon in a message. It captures the
// preceding text and the arguments.
var command = regexp.MustCompile(`(^|\(|[|;:&] |ssh \S+ )roundtable((?: [^\s|;&()]*[^\s|;&(),.:])+)`)

// EditCommands rewrites the arguments of each roundtable command in a message. edit receives them with a leading space.
func EditCommands(text string, edit func(args string) string) string {
	return command.ReplaceAllStringFunc(text, func(match string) string {
		parts := command.FindStringSubmatch(match)
		return parts[1] + "roundtable" + edit(parts[2])
	})
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Quote quotes text as a single shell word.
func Quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
