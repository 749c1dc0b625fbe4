package nodeargs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"roundtable/internal/textfile"
)

// Lists of peers and whole files are often copied from web pages. nodeos takes a no-break space for a part of a name or
// an address, and then refuses the option, or runs without that peer. So the names of options, and the values that are
// neither paths nor free text, are cleaned and checked by the rule of package textfile.

// otherPaths are options that nodeos does not parse as paths, but that name files.
var otherPaths = []string{
	"config", "config-dir", "data-dir", "logconf", "state-history-unix-socket-path", "trace-rpc-abi", "unix-socket-path",
}

func namesFile(option string) bool { return IsPath(option) || slices.Contains(otherPaths, option) }

// isFreeText is true for the options of unknown plugins too, since they may be passwords.
func isFreeText(option string) bool {
	_, known := kinds[option]
	return !known || option == "agent-name" || option == "peer-log-format"
}

// CleanINI undoes the special spaces and invisible characters in a config.ini, except in paths, free text and comments.
func CleanINI(text string) string {
	var clean strings.Builder
	clean.Grow(len(text))
	for line := range strings.Lines(text) {
		if !strings.ContainsFunc(line, func(r rune) bool { return r > unicode.MaxASCII }) { // nearly every line
			clean.WriteString(line)
			continue
		}
		setting, _, _ := strings.Cut(line, "#")
		key, _, _ := strings.Cut(setting, "=")
		cleaned := setting
		if option := textfile.CleanValue(key); namesFile(option) || isFreeText(option) {
			cleaned = key
		}
		clean.WriteString(textfile.Clean(cleaned))
		clean.WriteString(line[len(cleaned):])
	}
	return clean.String()
}

// hiddenSetting matches a setting after a line ending that nodeos does not know, which makes it a part of the line
// before.
var hiddenSetting = regexp.MustCompile(`[\r\v\x{85}\x{2028}\x{2029}]\s*[\w-]+\s*=`)

// CheckINI returns an error that names the line and the character, if a config.ini has one that CleanINI does not undo,
// or a value that is not UTF-8. It never shows a value.
func CheckINI(text string) error {
	number := 0
	for line := range strings.Lines(text) {
		number++
		if err := checkLine(line); err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
	}
	return nil
}

func checkLine(line string) error {
	line = strings.Trim(line, iniWhitespace)
	if at := hiddenSetting.FindStringIndex(line); at != nil {
		return fmt.Errorf("it ends with %s, which nodeos does not take for a line ending; save the file with LF or CRLF",
			textfile.CharacterAt(line, at[0]).Name())
	}
	setting, comment, _ := strings.Cut(CleanINI(line), "#")
	if err := textfile.CheckComment(comment); err != nil {
		return err
	}
	key, value, _ := strings.Cut(setting, "=")
	clean := Setting{Key: strings.Trim(key, iniWhitespace), Value: strings.Trim(value, iniWhitespace)}
	namesAddress := strings.HasSuffix(clean.Key, "-address") || strings.HasSuffix(clean.Key, "-endpoint")
	isAddress := namesAddress && !isFreeText(clean.Key)
	if host, _, _ := strings.Cut(clean.Value, ":"); isAddress && strings.Contains(host, " ") {
		written, _, _ := strings.Cut(line, "#")
		return textfile.CheckASCII(written) // a plain space is no better than a special one here
	}
	return clean.checkCharacters()
}

func (s Setting) checkCharacters() error {
	if err := textfile.CheckASCII(s.Key); err != nil {
		return err
	}
	switch {
	case namesFile(s.Key):
		return textfile.CheckPath(strings.Trim(s.Value, `"`))
	case isFreeText(s.Key):
		return textfile.CheckUTF8(s.Value)
	case s.Key == "signature-provider": // it may have the path of keosd's socket
		return textfile.CheckPasted(s.Value)
	}
	return textfile.CheckASCII(s.Value)
}

// CheckArgs is like CheckINI for a command line. Nothing cleans its arguments, so it also names special spaces and
// invisible characters.
func CheckArgs(args []string) error {
	for _, o := range Parse(args) {
		if err := o.checkCharacters(); err != nil {
			return err
		}
	}
	return nil
}

// mangledOption matches an argument in which something precedes an option's name, or has replaced its dashes.
var mangledOption = regexp.MustCompile(`^[^\x00-\x7f\pL]+-*[a-z][a-z0-9-]+(=|$)`)

func (o Option) checkCharacters() error {
	if err := textfile.CheckASCII(o.Name); err != nil {
		return fmt.Errorf("the name of an option: %w", err)
	}
	for _, value := range o.Values {
		err := Setting{Key: o.Name, Value: value}.checkCharacters()
		if kinds[o.Name] == unknownKind && mangledOption.MatchString(value) {
			err = textfile.CheckASCII(value)
		}
		if err != nil {
			return fmt.Errorf("an argument: %w", err)
		}
	}
	return nil
}
