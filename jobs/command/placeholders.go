package command

import (
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"roundtable/backup/store"
)

// Earlier releases replaced the secrets in a command's state and places with ***NAME***, for the value of a variable in
// its env, or ***NAME.2***, for a part of that value. Such text may still be stored. It refers to a part by position,
// so the result of partsOf must never change.

// Placeholders returns the replacer that expands the stored placeholders of a job. It implements
// runner.Config.Placeholders.
func (e *Executor) Placeholders(id string) *strings.Replacer {
	var env map[string]string
	if job, _ := e.cfg.Lookup(id); job.Command != nil {
		env = job.Command.Env
	}
	var pairs []string
	for name, value := range env {
		pairs = append(pairs, "***"+name+"***", value)
		for i, part := range partsOf(value) {
			pairs = append(pairs, fmt.Sprintf("***%s.%d***", name, i+1), part)
		}
	}
	return strings.NewReplacer(pairs...)
}

const minPartLen = 12 // of a word that is a part wherever it stands

var (
	secretName   = regexp.MustCompile(`(?i)(KEY|KEY_ID|SECRET|TOKEN|PASS|PASSWD|PASSWORD|PWD|CONNECTION_STRING)$`)
	variableName = regexp.MustCompile(`^[A-Z]+(_[A-Z][A-Z0-9]*)+$`)
)

func isSecretName(name string) bool {
	return secretName.MatchString(name) && name != "PWD" && name != "OLDPWD"
}

// partsOf returns the parts of a variable's value, in the order in which placeholders number them from 1.
func partsOf(value string) (parts []string) {
	for line := range strings.Lines(strings.ReplaceAll(value, `\n`, "\n")) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "#") && !strings.HasPrefix(line, "-----") {
			parts = append(parts, partsOfLine(line)...)
		}
	}
	return parts
}

func partsOfLine(line string) []string {
	parts := append([]string{line}, partsOfURL(line)...)
	if name, value, _ := strings.Cut(line, "="); isSecretName(strings.TrimSpace(name)) {
		parts = append(parts, strings.Trim(value, ` "'`))
	}
	words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\"',;&=", r) })
	for i, word := range words {
		isLong := len(word) >= minPartLen && !variableName.MatchString(word)
		if isLong || (i > 0 && isSecretName(words[i-1])) {
			parts = append(parts, word)
		}
		if word != line {
			parts = append(parts, partsOfURL(word)...)
		}
		if _, password, ok := strings.Cut(word, ":"); ok && !strings.HasPrefix(password, "//") {
			password, _, _ = strings.Cut(password, "@")
			parts = append(parts, password)
		}
	}
	return parts
}

func partsOfURL(address string) (parts []string) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme == "" {
		return nil
	}
	password, _ := u.User.Password()
	if password == "" {
		password = u.User.Username()
	}
	decoded := []string{password}
	parameters := u.Query()
	shown := store.Mask(address)
	isShown := func(value string) bool { return strings.Contains(shown, value) }
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		decoded = append(decoded, slices.DeleteFunc(parameters[name], isShown)...)
	}
	segments := strings.Split(strings.Trim(u.Path, "/"), "/")
	for i, s := range segments {
		if isWord := strings.Trim(s, "abcdefghijklmnopqrstuvwxyz") == ""; !isWord || i == len(segments)-1 {
			decoded = append(decoded, s, strings.TrimPrefix(s, "bot"))
		}
	}
	for _, part := range decoded {
		parts = append(parts, part, url.QueryEscape(part))
	}
	return parts
}
