package secrets

import (
	"regexp"
	"strings"
)

// assignment matches NAME=value with a literal value, as shells and most script languages write it.
var assignment = regexp.MustCompile(`(?m)(\w+)(?:=| ?= ?["'])([\w+/=.:@?&%~-]+)(?:["'\s;]|$)`)

// InScript returns the values that a script assigns to names such as ROUTING_KEY. A shell trace or an error message may
// print them.
func InScript(file string) (values []string) {
	text, _ := ReadFile(file) // the file may not exist
	if !strings.HasPrefix(text, "#!") {
		return nil
	}
	for _, m := range assignment.FindAllStringSubmatch(text, -1) {
		if AssignsSecret(m[1], m[2]) {
			values = append(values, Sift(m[0], m[2:])...)
		}
	}
	return values
}

// AssignsSecret reports whether both a variable's name and its value suggest a secret, unlike USE_AUTH=true.
func AssignsSecret(name, value string) bool {
	return HoldsSecret(name) && len(value) >= minSecretWordLen && !hasPublicForm(value)
}
