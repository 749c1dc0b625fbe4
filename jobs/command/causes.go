package command

import "regexp"

// A command's output may contain any secret, so the reason of a failure never quotes it. The output can only select one
// of our own sentences.

// cause is a common reason why a command fails under the limits that we set.
type cause struct {
	pattern *regexp.Regexp // matches a line of output
	text    string         // continues the sentence about the exit status
}

// causes lists the most specific cause first.
var causes = []cause{
	{
		// Go's runtime does not check every allocation, and may crash with SIGSEGV.
		regexp.MustCompile(`^SIGSEGV: |^MemoryError|out of memory|annot allocate memory`),
		`, perhaps because it reached the "memory" limit in [command]`,
	},
	{
		// Python, Node, Perl and Ruby report an unreadable module as missing.
		regexp.MustCompile(`ermission denied|Read-only file system|ModuleNotFoundError|` +
			`Cannot find (module|package)|Can't locate .* in @INC|cannot load such file|` +
			`unable to open database file|cannot open shared object file`),
		`, perhaps because a path is missing from "read" or "write" in [command]`,
	},
}

// likelyCauses holds the texts of the causes that a command's output has matched.
type likelyCauses map[string]bool

func (l likelyCauses) observe(line []byte) {
	for _, c := range causes {
		if c.pattern.Match(line) {
			l[c.text] = true
		}
	}
}

// text returns the text of the most specific cause, or "".
func (l likelyCauses) text() string {
	for _, c := range causes {
		if l[c.text] {
			return c.text
		}
	}
	return ""
}
