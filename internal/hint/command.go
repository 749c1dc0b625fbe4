package hint

import (
	"regexp"
	"strings"
)

// command matches a roundtable command in a shell line, after a colon or semicolon in a message, or after a word such
// as "run". It captures that word, if any, and the arguments. The bar in a placeholder such as FILE|URL is no pipe.
var command = regexp.MustCompile(
	`(?:^|\(|[|;:&] |ssh \S+ |\b(run|use|see|with|and|or|then) )roundtable((?: (?:[^\s|;&()]|\|[A-Z])*[^\s|;&(),.:])+)`)

// sentenceResumes matches the first word after a command in mid-sentence. "on" is also an argument of maintenance.
var sentenceResumes = regexp.MustCompile(
	` (?:and|or|then|there|again|first|instead|with|to|in|for|if|on (?:its|the|that|this|each|every))(?: |$)`)

// EditCommands rewrites the arguments of each roundtable command in a message. edit receives them with a leading space.
func EditCommands(text string, edit func(args string) string) string {
	var edited strings.Builder
	for {
		match := command.FindStringSubmatchIndex(text)
		if match == nil {
			return edited.String() + text
		}
		start := match[4]
		end := match[5]
		midSentence := match[2] >= 0
		if rest := sentenceResumes.FindStringIndex(text[start:end]); midSentence && rest != nil {
			end = start + rest[0]
		}
		edited.WriteString(text[:start])
		if start < end {
			edited.WriteString(edit(text[start:end]))
		}
		text = text[end:]
	}
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Quote quotes text as a single shell word.
func Quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
