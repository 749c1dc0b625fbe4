package secrets

import (
	"encoding/json"
	"regexp"
	"strings"
)

// namedValue matches a name and its value in JSON, YAML, TOML, INI, XML or PHP. It captures the name, and the value:
// in double quotes, in single quotes, or bare.
var namedValue = regexp.MustCompile(`([\w.-]+)["']?[ \t]*(?:=>|[:=>])[ \t]*` +
	`("(?:[^"\\\n]|\\.)*"|'[^'\n]*'|[^\s"'<{\[][^\s<]*)`)

// commentLine matches a line such as the "# public key: age1..." of an age identity file.
var commentLine = regexp.MustCompile(`(?m)^[ \t]*#.*`)

// namedSecrets returns the values whose names show that they are secret, however short they are. Like InText, it skips
// comments.
func namedSecrets(text string) (values []string) {
	text = commentLine.ReplaceAllString(text, "")
	for _, match := range namedValue.FindAllStringSubmatch(text, -1) {
		name := match[1]
		value := match[2]
		if !HoldsSecret(name) {
			continue
		}
		for _, form := range formsOf(value) {
			if !publicKey.MatchString(form) && !isLocalPath(form) {
				values = append(values, form)
			}
		}
	}
	return values
}

// formsOf returns a value as it is written, and as a program may have parsed it.
func formsOf(value string) []string {
	var unescaped string
	if json.Unmarshal([]byte(value), &unescaped) == nil {
		return []string{strings.Trim(value, `"`), unescaped}
	}
	if value[0] == '"' || value[0] == '\'' {
		return []string{value[1 : len(value)-1]}
	}
	return []string{value, strings.TrimRight(value, ",;}]")}
}
