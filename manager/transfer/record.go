package transfer

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/config"
	"roundtable/internal/hint"
)

// A cluster's record has the content of an export, under another seal.

// Pack returns all of a home's shared settings with their files, also those in manager.own_settings. It is not
// encrypted. One unusable file must not keep the rest from being saved, so it is only named in omitted.
func Pack(c *config.Config) (packed json.RawMessage, omitted []string, err error) {
	all := *c
	all.Manager.OwnSettings = nil
	b, err := collect(&all, nil, func(problem error) error {
		text, _ := hint.Split(problem)
		omitted = append(omitted, text)
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	packed, err = marshal(b)
	return packed, omitted, err
}

var keyLinePattern = regexp.MustCompile(`PVT_(K1|R1|WA|BLS)_|5[HJK]\w{49}\b|PRIVATE KEY-----`)

// WithoutKeys returns a text without the lines that hold a private key.
func WithoutKeys(text string) string {
	var kept strings.Builder
	for line := range strings.Lines(pemKeyPattern.ReplaceAllString(text, "PRIVATE KEY-----")) {
		if !keyLinePattern.MatchString(line) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

// Repository replaces the address and credentials of one of the packed repositories.
type Repository struct {
	Name    string
	URL     string
	EnvFile string // in the home; "" for none
}

// Unpack writes the files of packed settings into a new home. It returns text, the home's future config.toml, with the
// settings added. A file that belongs outside the home is named in a warning.
func Unpack(home string, text []byte, packed json.RawMessage, r Repository, now time.Time) (*Plan, []byte, error) {
	b := new(bundle)
	if err := json.Unmarshal(packed, b); err != nil {
		return nil, nil, fmt.Errorf("the record's settings: %w", err)
	}
	b.replaceRepository(r)
	c, err := config.Parse(filepath.Join(home, configName), text, os.Environ(), nil)
	if err != nil {
		return nil, nil, err
	}
	_ = c.Finish() // this resolves the paths; the manager checks the finished home
	p := newPlan(c, text, b, func(string) bool { return true })
	p.isNewHome = true
	if err := p.addSettings(b); err != nil {
		return nil, nil, err
	}
	if err := p.addJobs(b); err != nil {
		return nil, nil, err
	}
	return p, p.text, p.writeFiles(now)
}

func (b *bundle) replaceRepository(r Repository) {
	section := "backup.repositories." + r.Name
	values := map[string]string{section + ".url": r.URL, section + ".env_file": r.EnvFile}
	if len(b.Repositories) > 1 { // the node starts from the default repository, and the others may be lost
		values["backup.repository"] = r.Name
	}
	b.Settings = slices.DeleteFunc(b.Settings, func(s setting) bool {
		_, isReplaced := values[s.Key]
		return isReplaced
	})
	for _, key := range slices.Sorted(maps.Keys(values)) {
		b.Settings = append(b.Settings, setting{Key: key, Value: json.RawMessage(strconv.Quote(values[key]))})
	}
}
