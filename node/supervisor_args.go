package node

import (
	"errors"
	"fmt"
	"strings"

	"roundtable/chain/nodeargs"
)

// CheckArgs rejects arguments that would override what the manager controls: the configuration files, the data
// directory and the signature providers. nodeos accepts abbreviated options, so every prefix of these names is
// rejected. It also parses `-ep x` as `-e -p x` (boost's "sticky" style), so a short option must stand alone, without
// its value.
func CheckArgs(args []string) error {
	if err := checkArgs(args); err != nil {
		return fmt.Errorf("node: %w", err)
	}
	return nil
}

// checkArgs checks each argument separately, even one that nodeos would treat as a value, so that the result does not
// depend on which options take values in this build.
func checkArgs(args []string) error {
	for _, word := range args {
		o := nodeargs.Parse([]string{word})[0]
		written, _, _ := strings.Cut(word, "=")
		switch {
		case o.IsShort() && o.Is(managedOptions...):
			return fmt.Errorf("argument %s is refused: %w", word[:2], ErrOwned)
		case len(word) > 2 && word[0] == '-' && word[1] != '-':
			return fmt.Errorf("an argument that begins with %s is refused: %w", word[:2], errCombinedOptions)
		case MayBeManaged(o) || written == "--":
			return fmt.Errorf("argument %s is refused: %w", written, ErrOwned)
		case o.MayBe("delete-all-blocks"):
			return fmt.Errorf("argument %s is refused: %w", written, deletesBlocksError{})
		}
	}
	return nil
}

// ErrOwned means that only the manager may set an option.
var ErrOwned = errors.New("the manager sets this itself; use the config template or the manager's own settings")

// deletesBlocksError rejects --delete-all-blocks. It wraps ErrOwned.
type deletesBlocksError struct{}

func (deletesBlocksError) Unwrap() error { return ErrOwned }
func (deletesBlocksError) Error() string {
	return "it would delete the chain at every start; to start over, use roundtable backup restore --snapshot"
}

var errCombinedOptions = errors.New("nodeos may parse it as several short options; write --name=value")

// managedOptions are the options an operator must not pass as arguments.
var managedOptions = []string{
	"config", "config-dir", "data-dir", "logconf", "signature-provider", "producer-name", "pause-on-startup",
	"http-server-address", "http-category-address", "unix-socket-path", "keosd-provider-timeout",
}

// MayBeManaged reports whether an option is, or may abbreviate, one that an operator must not pass as an argument.
func MayBeManaged(o nodeargs.Option) bool { return o.MayBe(managedOptions...) }
