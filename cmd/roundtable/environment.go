package main

import (
	"errors"
	"os"
	"slices"
	"strings"

	"roundtable/cmd/roundtable/doctor"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
)

// loadServiceEnvironment loads the environment of a home's service into this process, so that the command uses the same
// configuration, credentials and proxy as the service. When running as root, call it before switching to the home's
// owner.
func (m machine) loadServiceEnvironment(home string) doctor.Environment {
	home, err := fsutil.Abs(home)
	if err != nil {
		return doctor.Environment{Err: err}
	}
	var env doctor.Environment
	env.Pairs, env.Err = instance.Environment(m.root, home)
	for _, pair := range env.Pairs {
		name, value, _ := strings.Cut(pair, "=")
		env.Err = errors.Join(env.Err, os.Setenv(name, value))
	}
	// If a variable is set twice, the last value wins.
	env.Pairs = slices.DeleteFunc(env.Pairs, func(pair string) bool { return !slices.Contains(os.Environ(), pair) })
	return env
}

// isServiceHome reports whether dir is the home of an instance that is in use or has variables. On error it returns
// false, and the caller uses the environment of the selected home.
func (m machine) isServiceHome(dir string) bool {
	installed, _ := instance.List(m.root)
	inUse := slices.ContainsFunc(installed, func(i instance.Installed) bool { return fsutil.SamePath(i.Home, dir) })
	pairs, _ := instance.Environment(m.root, dir)
	return inUse || pairs != nil
}
