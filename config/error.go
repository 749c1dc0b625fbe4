package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Problem is one configuration error.
type Problem struct {
	File    string // where the key was set: a file, "environment" or "flags"
	Key     string // such as "lease.slots"; empty for the whole file
	Value   string // as given; empty if absent or possibly secret
	Message string
	Hint    string // how to fix it
}

// Error returns the file, key, value and message.
func (p *Problem) Error() string {
	var b strings.Builder
	b.WriteString(p.File)
	if p.Key != "" {
		b.WriteString(": " + p.Key)
		if p.Value != "" {
			b.WriteString(" = " + p.Value)
		}
	}
	return b.String() + ": " + p.Message
}

// Problems lists the problems in an error from this package.
func Problems(err error) []*Problem {
	var list []*Problem
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, e := range joined.Unwrap() {
			list = append(list, Problems(e)...)
		}
		return list
	}
	if p, ok := errors.AsType[*Problem](err); ok {
		list = append(list, p)
	}
	return list
}

type problems []error

// add records a problem with a key, looking up its file and value.
func (l *problems) add(c *Config, key, hint, format string, args ...any) {
	file := c.origin[key]
	if file == "" {
		file = c.file
	}
	if file == "" {
		file = "configuration"
	}
	*l = append(*l, &Problem{
		File: file, Key: key, Value: hideMisplacedSecret(c.formatValue(key)),
		Message: fmt.Sprintf(format, args...) + c.pastedCause(key), Hint: hint,
	})
}

// join returns the problems as one error, sorted by key; nil if there are none.
func (l problems) join() error {
	slices.SortStableFunc(l, func(a, b error) int { return strings.Compare(keyOf(a), keyOf(b)) })
	return errors.Join(l...)
}
