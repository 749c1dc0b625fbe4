package abi

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// pathError is an error in a part of a JSON value.
type pathError struct {
	path string // such as .quotes[2].pair
	err  error
}

func (e *pathError) Error() string { return strings.TrimPrefix(e.path, ".") + ": " + e.err.Error() }

func inField(name string, err error) error { return prependStep("."+printable(name), err) }

func inElement(i int, err error) error { return prependStep(fmt.Sprintf("[%d]", i), err) }

func prependStep(step string, err error) error {
	if inner, ok := errors.AsType[*pathError](err); ok {
		return &pathError{step + inner.path, inner.err}
	}
	return &pathError{step, err}
}

var plainName = regexp.MustCompile(`^[\w\[\]?-]{1,40}$`)

// printable makes a name from an ABI or JSON safe to include in a message.
func printable(name string) string {
	if plainName.MatchString(name) {
		return name
	}
	return fmt.Sprintf("%.40q", name)
}

// listNames returns the first few field names, for a hint.
func listNames(fields []field) string {
	const maxNames = 16
	if len(fields) == 0 {
		return "none"
	}
	var names []string
	for _, f := range fields[:min(len(fields), maxNames)] {
		names = append(names, printable(f.name))
	}
	if len(fields) > maxNames {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}
