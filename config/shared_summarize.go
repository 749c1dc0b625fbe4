package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"reflect"
	"slices"
	"strings"

	"roundtable/cluster/sharedconf"
	"roundtable/internal/textfile"
)

// SummarizeShared returns the digests of a configuration and of the files that it names. The job topics are left as Exempt.
func SummarizeShared(c *Config) *sharedconf.Summary {
	s := new(sharedconf.Summary)
	all := SharedFields(c)
	for topic := range sharedconf.NumTopics {
		switch {
		case !SharesTopic(c, topic), topic == sharedconf.Retention:
		case TopicEnabled(c, topic):
			s.Set(topic, digest(all, func(f SharedField) bool { return f.Topic == topic }))
		case slices.Contains(primaryTopics, topic):
			s.Set(topic, sharedconf.Missing)
		}
	}
	for _, name := range c.Backup.Writable() {
		s.AddRules(name, KeepRules(c, name))
	}
	return s
}

// primaryTopics lists the topics reported as Missing when their feature is off. There is one per feature, so that a
// member without a repository is not also reported as lacking backup keys.
var primaryTopics = []sharedconf.Topic{
	sharedconf.Notifications, sharedconf.Repositories, sharedconf.Finalizer, sharedconf.LastResort,
}

// KeepRules returns the digest of a repository's retention rules.
func KeepRules(c *Config, repository string) sharedconf.Digest {
	return digest(SharedFields(c), func(f SharedField) bool { return f.Topic == sharedconf.Retention && f.Repository == repository })
}

// digest skips empty values, so that a key added by a new release does not change the digest.
func digest(all []SharedField, selected func(SharedField) bool) sharedconf.Digest {
	var values []string
	for _, f := range all {
		if !f.Shared || !selected(f) || f.Value.IsZero() {
			continue
		}
		value, err := f.canonical()
		if err != nil {
			return sharedconf.Missing
		}
		if !f.Loose && value != "" {
			values = append(values, f.Key, value)
		}
	}
	return sharedconf.Hash(values...)
}

// canonical returns the same string for all spellings of a value.
func (f SharedField) canonical() (string, error) {
	switch list, isList := reflect.TypeAssert[[]string](f.Value); {
	case isList:
		return strings.Join(slices.Sorted(slices.Values(list)), "\n"), nil
	case f.IsProgram():
		return ReadProgram(f.File())
	case f.File() != "":
		return ReadSecret(f.File())
	case f.secret == "url":
		if u, err := url.Parse(f.Value.String()); err == nil {
			u.Path, u.RawQuery = strings.TrimRight(u.Path, "/"), u.Query().Encode()
			return u.String(), nil
		}
	}
	return fmt.Sprint(f.Value), nil
}

// ReadSecret returns the sorted lines of a key or URL file, without comments or surrounding space. Members of
// different releases compare digests of the result, so pasted characters must keep counting.
func ReadSecret(path string) (string, error) { return readLines(path, textfile.Decode) }

// ReadTidySecret is like ReadSecret, but returns the lines as a parser of keys sees them.
func ReadTidySecret(path string) (string, error) { return readLines(path, textfile.DecodeTidy) }

func readLines(path string, decode func([]byte) ([]byte, error)) (string, error) {
	text, err := readStart(path, maxComparedText)
	if err == nil {
		text, err = decode(text)
	}
	var lines []string
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n"), err
}

// A job's argument may name a huge file.
const (
	maxComparedText   = 256 << 10
	maxComparedScript = 16 << 20
)

// ReadProgram returns the text of a script. All binaries count as equal, since hosts differ in CPUs and packages.
func ReadProgram(path string) (string, error) {
	text, err := readStart(path, maxComparedText)
	if bytes.IndexByte(text, 0) >= 0 {
		return "binary", err
	}
	if len(text) == maxComparedText {
		text, err = readStart(path, maxComparedScript)
	}
	return string(text), err
}

func readStart(path string, limit int64) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // a pipe would block
		return nil, errors.New("not a regular file")
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, limit))
}
