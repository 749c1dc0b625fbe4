package support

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
	"roundtable/config"
	"roundtable/internal/nodeargs"
	"roundtable/manager/internal/jobs"
	"roundtable/manager/internal/jobs/spec"
)

const (
	maxFile = 64 << 10 // bytes read of a file
	minWord = 12       // bytes of a word in a secret file that count as a secret by themselves
)

var secretVariable = regexp.MustCompile(`(KEY|KEY_ID|SECRET|TOKEN|PASSWORD|CONNECTION_STRING)$`)

// secretsOf collects the values of a member's secrets from its configuration, its files and the environment.
func secretsOf(c *config.Config) []string {
	values := slices.Collect(maps.Values(c.Node.Env))
	for _, file := range jobs.SecretFiles(c) {
		values = append(values, secretsInFile(file)...)
	}
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); secretVariable.MatchString(name) {
			values = append(values, value)
		}
	}
	settings := nodeargs.Parse(c.Node.Args).Settings()
	for _, file := range []string{c.Node.ConfigTemplate, nodeConfigFile(c)} {
		text, _ := readFile(file) // there may be none
		for line := range strings.Lines(text) {
			parsed, _ := nodeargs.ParseINI(line) // line by line, so that one mistake hides no other secret
			settings = append(settings, parsed...)
		}
	}
	for _, s := range settings {
		if !isPlain(s) {
			values = append(values, s.Value, strings.Trim(s.Value, `"`))
		}
	}
	for _, address := range c.LastResort.APIs {
		values = append(values, secretsInURL(address, true)...)
	}
	addresses := []string{
		c.Signer.URL, c.Upgrade.Source, c.Upgrade.Checksums, c.Bootstrap.Archive, c.Bootstrap.Snapshot, c.Reader.Store,
	}
	for _, r := range c.Backup.Repositories {
		addresses = append(addresses, r.URL)
	}
	for _, address := range addresses {
		values = append(values, secretsInURL(address, false)...)
	}
	return append(values, secretsOfJobs(c.Jobs.Dir)...)
}

func nodeConfigFile(c *config.Config) string { return filepath.Join(c.Node.ConfigDir, "config.ini") }

// secretsOfJobs returns the jobs' environments, and the contents of the private data files beside them.
func secretsOfJobs(dir string) (values []string) {
	entries, _ := os.ReadDir(dir) // there may be no jobs
	for _, entry := range entries {
		file := filepath.Join(dir, entry.Name())
		if id, isJob := strings.CutSuffix(entry.Name(), ".toml"); isJob {
			text, _ := readFile(file) // a job that cannot be read does not run
			if job, err := spec.Parse(id, []byte(text), dir); err == nil && job.Command != nil {
				values = slices.AppendSeq(values, maps.Values(job.Command.Env))
			}
		} else if info, err := os.Stat(file); err == nil && info.Mode().Perm()&0o177 == 0 {
			values = append(values, secretsInFile(file)...)
		}
	}
	return values
}

// secretsInFile returns the secrets in a file of keys, URLs, NAME=value lines or JSON.
func secretsInFile(file string) (values []string) {
	text, _ := readFile(file) // what the manager cannot read, it cannot have logged
	for line := range strings.Lines(strings.ReplaceAll(text, `\n`, "\n")) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "#") || strings.HasPrefix(line, "-----") {
			continue
		}
		values = append(append(values, line), secretsInURL(line, true)...)
		if name, value, _ := strings.Cut(line, "="); secretVariable.MatchString(strings.TrimSpace(name)) {
			values = append(values, strings.Trim(value, ` "'`))
		}
		for _, word := range strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\"',;&=", r) }) {
			if len(word) >= minWord {
				values = append(values, word)
			}
		}
	}
	return values
}

// secretsInURL returns a URL's user, password and secret parameters, and optionally the parts of its path.
func secretsInURL(address string, withPath bool) (values []string) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme == "" {
		return nil
	}
	password, _ := u.User.Password()
	if password == "" {
		password = u.User.Username() // a token
	}
	parts := []string{password}
	for _, list := range u.Query() {
		shown := store.Mask(address)
		parts = append(parts, slices.DeleteFunc(list, func(v string) bool { return strings.Contains(shown, v) })...)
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

// readFile reads the start of a file. A named pipe does not block it.
func readFile(file string) (string, error) {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return "", err
	}
	text, err := io.ReadAll(io.LimitReader(f, maxFile))
	return string(text), err
}
