package nodeargs

import (
	"fmt"
	"os"
	"slices"

	"roundtable/internal/memo"
	"roundtable/internal/textfile"
)

// A config.ini may list a hundred thousand accounts, while the manager looks up a folder or a limit several times a
// second. So it works with the other settings alone, and parses a file only when that has changed.

// accountLists are the options that list accounts or their keys, for nodeos' rules about transactions.
var accountLists = []string{
	"action-blacklist", "actor-blacklist", "actor-whitelist", "contract-blacklist", "contract-whitelist",
	"disable-subjective-account-billing", "eos-vm-oc-whitelist", "greylist-account", "key-blacklist", "profile-account",
	"sender-bypass-whiteblacklist",
}

// WithoutAccountLists returns a copy of the settings without those that list accounts.
func WithoutAccountLists(settings []Setting) (others []Setting) {
	for _, s := range settings {
		if !slices.Contains(accountLists, s.Key) {
			others = append(others, s)
		}
	}
	return others
}

var (
	readGenerated = memo.PerFile(settingsReader(os.ReadFile))
	readTemplate  = memo.PerFile(settingsReader(textfile.Read))
)

// ReadINI returns the settings of nodeos' own config.ini, without the lists of accounts.
func ReadINI(path string) ([]Setting, error) {
	settings, err := readGenerated(path)
	return slices.Clone(settings), err
}

// ReadTemplate is ReadINI for a file that the operator writes.
func ReadTemplate(path string) ([]Setting, error) {
	settings, err := readTemplate(path)
	return slices.Clone(settings), err
}

func settingsReader(read func(path string) ([]byte, error)) func(path string) ([]Setting, error) {
	return func(path string) ([]Setting, error) {
		text, err := read(path)
		if err != nil {
			return nil, err
		}
		settings, err := ParseINI(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		return WithoutAccountLists(settings), nil
	}
}
