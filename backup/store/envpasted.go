package store

import (
	"fmt"
	"regexp"
	"strings"

	"roundtable/internal/textfile"
)

// asciiVariable matches the variables whose values a provider issues. A letter beyond ASCII in one is a mistake.
var asciiVariable = regexp.MustCompile(`_(ID|KEY|TOKEN|SECRET|REGION|ACCOUNT)$`)

// CheckEnvText names the line and the character, if a value in the text of a credentials file has a pasted character
// such as a typographic quote, or is not UTF-8. A store would merely refuse such credentials. ReadEnv accepts them, so
// that a member still starts, and reports syntax errors.
func CheckEnvText(text string) error {
	p := envParser{rest: textfile.UnixLines(text)}
	lines := strings.Count(p.rest, "\n") + 1
	for p.rest != "" {
		before := p.rest
		if p.statement() != nil {
			return nil //nolint:nilerr // ReadEnv reports it
		}
		var err error
		if strings.HasPrefix(before, "#") {
			err = textfile.CheckComment(strings.TrimSuffix(before, p.rest))
		} else if len(p.env) > 0 {
			err = CheckEnv(p.env[len(p.env)-1:])
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", lines-strings.Count(p.rest, "\n"), err)
		}
	}
	return nil
}

// CheckEnv is like CheckEnvText for the result of ReadEnv.
func CheckEnv(env []string) error {
	for _, pair := range env {
		name, value, _ := strings.Cut(pair, "=")
		check := textfile.CheckPasted
		switch {
		case isPassword(name):
			check = textfile.CheckUTF8
		case fileVariable.MatchString(name):
			check = textfile.CheckPath
		case asciiVariable.MatchString(name):
			check = textfile.CheckASCII
		}
		if err := check(value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}
