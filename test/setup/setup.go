// Package setup chooses how the hosts of a test are set up, and builds the custom setup.
//
// In the default setup, everything is where Roundtable would put it, and every file is tidy. The custom setup is as
// unlike that as producers' hosts are:
//
//   - the home is a symbolic link, and nodeos' data has folders of its own, with a split block log (folders.go);
//   - the peers are only in the template, by host name (template.go, hosts.go);
//   - a snapshot has a provider's file name;
//   - the files that a user saves have a byte order mark, CRLF, trailing spaces or no final newline (text.go);
//   - the backups are on an S3 server behind an HTTPS proxy that fails now and then (proxy.go).
//
// The package computes all of that by itself, so that it can judge the product. In the default setup, its functions
// change nothing, so a test need not ask which one it has.
package setup

import (
	"fmt"
	"os"
	"sync"
)

// Variable is the switch. If it is empty, the tests have the default setup.
const Variable = "ROUNDTABLE_TEST_SETUP"

// The values of Variable.
const (
	Default = "default"
	Custom  = "custom"
)

// Check returns an error unless name is a setup's, or empty.
func Check(name string) error {
	if name != "" && name != Default && name != Custom {
		return fmt.Errorf("got %s=%q, want %s or %s", Variable, name, Default, Custom)
	}
	return nil
}

var chosen = sync.OnceValue(func() string {
	name := os.Getenv(Variable)
	if err := Check(name); err != nil {
		panic(err) // a typo must not pass for a run on the custom setup
	}
	return name
})

// IsCustom reports whether the tests have the custom setup.
func IsCustom() bool { return chosen() == Custom }

// SnapshotName returns the name under which an operator has a chain snapshot, whose name is usual in the default setup.
func SnapshotName(usual string) string {
	if IsCustom() {
		return "snapshot-2026-01-04-12-eos-v8-0412345678.bin"
	}
	return usual
}
