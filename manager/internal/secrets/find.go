// Package secrets finds the secrets in files, strings and URLs, so that package redact can hide them. find.go lists the
// parts of a string that may be secret, and sift.go drops those that are not.
package secrets

import (
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"roundtable/backup/store"
	"roundtable/internal/lib/fileaccess"
	"roundtable/internal/lib/textlimit"
	"roundtable/internal/lib/usertext"
)

const (
	maxFileBytes     = 64 << 10 // maximum bytes read from a file
	minSecretWordLen = 12       // minimum length for a word within a secret to be treated as a secret itself
)

var secretName = regexp.MustCompile(`(?i)(KEY|KEY_ID|SECRET|TOKEN|PASS|PASSWD|PASSWORD|PWD|CONNECTION_STRING)$`)

var variableName = regexp.MustCompile(`^[A-Z]+(_[A-Z][A-Z0-9]*)+$`)

// IsSecretName reports whether a variable or option name indicates a secret value.
func IsSecretName(name string) bool {
	return secretName.MatchString(name) && name != "PWD" && name != "OLDPWD"
}

// InText returns the candidate secrets in text: its lines, and any parts that a program may print separately. text may
// contain keys, URLs, NAME=value pairs or JSON. The raft log refers to the candidates by position, so the result for a
// given text must never change.
func InText(text string) (values []string) {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\"',;&=", r) }
	for line := range strings.Lines(strings.ReplaceAll(text, `\n`, "\n")) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "#") || strings.HasPrefix(line, "-----") {
			continue
		}
		values = append(append(values, line), InURL(line, true)...)
		if name, value, _ := strings.Cut(line, "="); IsSecretName(strings.TrimSpace(name)) {
			values = append(values, strings.Trim(value, ` "'`))
		}
		words := strings.FieldsFunc(line, isSeparator)
		for i, word := range words {
			if (len(word) >= minSecretWordLen && !variableName.MatchString(word)) || (i > 0 && IsSecretName(words[i-1])) {
				values = append(values, word)
			}
			if word != line {
				values = append(values, InURL(word, true)...)
			}
			if _, password, ok := strings.Cut(word, ":"); ok && !strings.HasPrefix(password, "//") {
				password, _, _ = strings.Cut(password, "@") // as in user:password@tcp(host)/database
				values = append(values, password)
			}
		}
	}
	return values
}

// InAnyFormat is InText for the text of a file. It also finds short secrets by their names in JSON, YAML and XML.
func InAnyFormat(text string) []string { return append(InText(text), namedSecrets(text)...) }

// InFile returns the secrets in a file.
func InFile(file string) []string {
	text, _ := ReadFile(file) // the manager cannot leak what it cannot read
	return InContent(text)
}

// InPrivateFiles applies find to a small, private data file, or to all such files in a folder. Job files are skipped,
// since most of their text is public.
func InPrivateFiles(path string, isJob func(file string) bool, find func(text string) []string) (values []string) {
	files := []string{path}
	entries, _ := os.ReadDir(path) // it may be a file
	for _, e := range entries {
		files = append(files, filepath.Join(path, e.Name()))
	}
	for _, file := range files {
		info, err := os.Stat(file)
		if err == nil && isPrivateData(file, info) && info.Size() <= maxFileBytes && !isJob(file) {
			text, _ := ReadFile(file)
			values = append(values, find(text)...)
		}
	}
	return values
}

// isPrivateData excludes programs and world-readable files, since in a container the whole image can be a read-only
// mount.
func isPrivateData(file string, info os.FileInfo) bool {
	return info.Mode().Perm()&0o117 == 0 && fileaccess.CheckPrivate(file, info) == nil
}

// InURL returns a URL's password and secret parameters, and optionally the parts of its path.
func InURL(address string, withPath bool) (values []string) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme == "" {
		return nil
	}
	password, _ := u.User.Password()
	if password == "" {
		password = u.User.Username() // a token
	}
	parts := []string{password}
	parameters := u.Query()
	shown := store.Mask(address)
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		isShown := func(v string) bool { return strings.Contains(shown, v) }
		parts = append(parts, slices.DeleteFunc(parameters[name], isShown)...)
	}
	if withPath {
		segments := strings.Split(strings.Trim(u.Path, "/"), "/")
		for i, s := range segments {
			if isWord := strings.Trim(s, "abcdefghijklmnopqrstuvwxyz") == ""; !isWord || i == len(segments)-1 {
				parts = append(parts, s, strings.TrimPrefix(s, "bot"))
			}
		}
	}
	for _, part := range parts {
		values = append(values, part, url.QueryEscape(part))
	}
	return values
}

// ReadFile returns the start of a file, decoded as the manager decodes the files that it uses.
func ReadFile(file string) (string, error) {
	content, err := ReadRaw(file)
	return string(usertext.Decode([]byte(content))), err
}

// ReadWhole is ReadFile for files that may be long, such as a config.ini with a list of accounts.
func ReadWhole(file string) (string, error) {
	content, err := readUpTo(file, textlimit.MaxSize)
	return string(usertext.Decode([]byte(content))), err
}

// ReadRaw reads the start of a file. It never blocks on a named pipe or a zero-size kernel file.
func ReadRaw(file string) (string, error) { return readUpTo(file, maxFileBytes) }

func readUpTo(file string, limit int64) (string, error) {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return "", err
	}
	text, err := io.ReadAll(io.LimitReader(f, limit))
	return string(text), err
}
