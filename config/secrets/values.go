// Package secrets lists the exact values of a member's own credentials, so that package redact can hide them. A
// value is secret because of where it is stored, never because of how it looks.
package secrets

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"roundtable/backup/store"
	"roundtable/internal/memo"
)

// credentialNames are the variables and fields from which the clouds' libraries read a credential.
var credentialNames = strings.Fields(`AWS_ACCESS_KEY AWS_ACCESS_KEY_ID AWS_SECRET_KEY AWS_SECRET_ACCESS_KEY
	AWS_SESSION_TOKEN AWS_CONTAINER_AUTHORIZATION_TOKEN AZURE_CLIENT_SECRET AZURE_CLIENT_CERTIFICATE_PASSWORD
	AZURE_STORAGE_KEY AZURE_STORAGE_SAS_TOKEN AccountKey SharedAccessSignature client_secret refresh_token`)

// credential matches one of these names in an environment, a connection string, INI or JSON. It captures the value: in
// double quotes, in single quotes, or bare.
var credential = regexp.MustCompile(`(?i)\b(?:` + strings.Join(credentialNames, "|") + `)"?[ \t]*[=:][ \t]*` +
	`(?:"([^"\n]+)"|'([^'\n]+)'|([^\s;"']+))`)

// Credentials returns the values of the clouds' credentials that text assigns.
func Credentials(text string) (values []string) {
	for _, match := range credential.FindAllStringSubmatch(text, -1) {
		values = append(values, match[1]+match[2]+match[3])
	}
	return values
}

// OfFile returns the secrets in a secret file: each of its lines, and the credentials that they assign.
func OfFile(file string) []string {
	values, _ := secretsIn(file) // the manager cannot leak what it cannot read
	return slices.Clone(values)
}

var secretsIn = memo.PerFile(readSecrets)

func readSecrets(file string) ([]string, error) {
	text, err := readDecoded(file, maxSecretFile)
	values := Credentials(text)
	for line := range strings.Lines(strings.ReplaceAll(text, `\n`, "\n")) { // a key in JSON has escaped line breaks
		line = strings.TrimSpace(line)
		isComment := strings.HasPrefix(line, "#")
		isPEMBoundary := strings.HasPrefix(line, "-----")
		if !isComment && !isPEMBoundary {
			values = append(values, line)
		}
	}
	return values, err
}

// OfURL returns a URL's password, or the token in its place, and each NAME=VALUE that is not a store's plain parameter.
func OfURL(address string) []string {
	u, err := url.Parse(address)
	if err != nil {
		return nil
	}
	password, hasPassword := u.User.Password()
	if !hasPassword {
		password = u.User.Username()
	}
	values := []string{password, url.QueryEscape(password)}
	shown := store.Mask(address)
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		name, _, _ := strings.Cut(parameter, "=")
		if strings.Contains(shown, name+"=***") {
			values = append(values, parameter)
		}
	}
	return values
}
