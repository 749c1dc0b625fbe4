// Package nodeargs parses and edits the command line of nodeos, and reads and writes its config.ini, by the rules of
// Boost's program_options. Options are identified by their full names, however they were written: abbreviated or short,
// with the value attached or in the next word.
//
// Parsing never fails, because only nodeos can say whether it accepts a line. Options from other nodeos builds keep
// their names.
//
// Start with line.go. The package also has the rules for a few options: the genesis file (genesis.go), the size of the
// state (state_size.go), and which transactions a node admits (admission.go).
package nodeargs

import (
	"regexp"
	"slices"
	"strings"
)

// Option is one option of a command line with its values.
type Option struct {
	// Name is the full name without dashes. An ambiguous or unknown name is kept as written. Name is empty for a word
	// that belongs to no option; that word is the value.
	Name   string
	Values []string // as written: see [Path] and [Bool]

	written  string // the option up to its first value, such as "--blocks-d", "--blocks-dir=" or "-d"
	attached bool   // the first value is in the same word
}

// Line is a command line without the program's name.
type Line []Option

// Managed returns the arguments that every managed nodeos starts with.
func Managed(configDir, dataDir string) []string {
	return []string{"--config-dir", configDir, "--data-dir", dataDir, "-e", "--pause-on-startup"}
}

// WithManaged returns the managed arguments followed by args. It omits -e from args, because nodeos refuses a repeated
// switch.
func WithManaged(configDir, dataDir string, args []string) []string {
	own := Parse(args).Without(func(o Option) bool { return o.Is("enable-stale-production") })
	return append(Managed(configDir, dataDir), own.Args()...)
}

// Parse splits arguments into options. Every word belongs to exactly one option, except that joined short options such
// as -ex are separated.
func Parse(args []string) Line {
	var line Line
	for _, word := range args {
		if n := len(line); n > 0 && line[n-1].takes(word) {
			line[n-1].Values = append(line[n-1].Values, word)
		} else {
			line = append(line, parseWord(word)...)
		}
	}
	return line
}

func (o Option) takes(word string) bool {
	switch k := kinds[o.Name]; {
	case o.Name == "" || k == switchKind:
		return false
	case k == unknownKind:
		return !strings.HasPrefix(word, "--") && shortName(word) == ""
	case len(o.Values) == 0: // Boost consumes even a long option as the missing value
		return len(word) != 2 || shortName(word) == ""
	default:
		return (k == listKind || k == composingKind) && (word == "-" || !strings.HasPrefix(word, "-"))
	}
}

// shortName returns the name of the short option that a word begins with, or "".
func shortName(word string) string {
	if len(word) < 2 || word[0] != '-' {
		return ""
	}
	return shortOptions[word[1]]
}

func parseWord(word string) []Option {
	if head, value, attached := strings.Cut(word, "="); len(head) > 2 && strings.HasPrefix(head, "--") {
		o := Option{Name: FullName(head[2:]), written: head}
		if attached {
			o.Values = []string{value}
			o.written = head + "="
			o.attached = true
		}
		return []Option{o}
	}
	var options []Option
	for len(word) > 2 && kinds[shortName(word)] == switchKind && shortOptions[word[2]] != "" { // -ep is -e -p
		options = append(options, Option{Name: shortName(word), written: word[:2]})
		word = "-" + word[2:]
	}
	switch name := shortName(word); {
	case name != "" && len(word) == 2:
		return append(options, Option{Name: name, written: word})
	case name != "":
		return append(options, Option{Name: name, Values: []string{word[2:]}, written: word[:2], attached: true})
	}
	return []Option{{Values: []string{word}, attached: true}}
}

// Value returns the option's first value, or "".
func (o Option) Value() string {
	if len(o.Values) == 0 {
		return ""
	}
	return o.Values[0]
}

// Is reports whether the option has one of these full names.
func (o Option) Is(names ...string) bool { return slices.Contains(names, o.Name) }

// MayBe is like [Option.Is], but also true for an ambiguous abbreviation of one of the names, which a build with fewer
// options would accept. Use it to filter out options that must not reach nodeos.
func (o Option) MayBe(names ...string) bool {
	if _, complete := kinds[o.Name]; complete || o.Name == "" {
		return o.Is(names...)
	}
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, o.Name) })
}

// IsShort reports whether the option was written as a letter, such as -e.
func (o Option) IsShort() bool { return o.written != "" && !strings.HasPrefix(o.written, "--") }

// Args returns the words of a parsed option as they were written.
func (o Option) Args() []string {
	if o.attached {
		return append([]string{o.written + o.Values[0]}, o.Values[1:]...)
	}
	return append([]string{o.written}, o.Values...)
}

// Args returns the words of the line as they were written.
func (l Line) Args() []string {
	var args []string
	for _, o := range l {
		args = append(args, o.Args()...)
	}
	return args
}

// Has reports whether the line has an option with one of these full names.
func (l Line) Has(names ...string) bool {
	return slices.ContainsFunc(l, func(o Option) bool { return o.Is(names...) })
}

// Value returns the last value of an option, or "".
func (l Line) Value(name string) string {
	value, _ := Lookup(l.Settings(), name)
	return value
}

// Settings returns one setting for each value, and one with an empty value for an option that has none.
func (l Line) Settings() []Setting {
	var all []Setting
	for _, o := range l {
		if o.Name == "" {
			continue
		}
		if len(o.Values) == 0 {
			all = append(all, Setting{Key: o.Name})
		}
		for _, value := range o.Values {
			all = append(all, Setting{Key: o.Name, Value: value})
		}
	}
	return all
}

// Split separates the options that match from the rest.
func (l Line) Split(match func(Option) bool) (matching, rest Line) {
	for _, o := range l {
		if match(o) {
			matching = append(matching, o)
		} else {
			rest = append(rest, o)
		}
	}
	return matching, rest
}

// Without returns the line without the options that match.
func (l Line) Without(match func(Option) bool) Line {
	_, rest := l.Split(match)
	return rest
}

// MapValues returns a copy of the line in which every value is replaced, for example to hide secrets.
func (l Line) MapValues(replace func(name, value string) string) Line {
	mapped := slices.Clone(l)
	for i, o := range l {
		mapped[i].Values = nil
		for _, value := range o.Values {
			mapped[i].Values = append(mapped[i].Values, replace(o.Name, value))
		}
	}
	return mapped
}

var longOption = regexp.MustCompile(`--(\w[\w-]*)`)

// Mentions returns the full names of the long options found in free-form text, such as a shell script.
func Mentions(text string) []string {
	var names []string
	for _, match := range longOption.FindAllStringSubmatch(text, -1) {
		names = append(names, FullName(match[1]))
	}
	return names
}
