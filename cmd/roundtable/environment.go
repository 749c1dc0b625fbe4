package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/cmd/roundtable/internal/doctor"
	"roundtable/internal/feature/instance"
)

// adoptEnvironment gives this process the variables of the service that runs a home, so that it sees the same
// configuration, credentials and proxy. Root must call it before it becomes the home's owner.
func (m machine) adoptEnvironment(home string) doctor.Environment {
	home, err := filepath.Abs(home)
	if err != nil {
		return doctor.Environment{Err: err}
	}
	var env doctor.Environment
	env.Pairs, env.Err = instance.Environment(m.root, home)
	for _, pair := range env.Pairs {
		name, value, _ := strings.Cut(pair, "=")
		env.Err = errors.Join(env.Err, os.Setenv(name, value))
	}
	// Of two lines with the same name, the later one counts.
	env.Pairs = slices.DeleteFunc(env.Pairs, func(pair string) bool { return !slices.Contains(os.Environ(), pair) })
	return env
}
