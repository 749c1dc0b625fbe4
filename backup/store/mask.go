package store

import (
	"errors"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
)

const hidden = "***"

// plainParameters are the URL parameters that contain no secrets.
var plainParameters = []string{
	"region", "endpoint", "s3ForcePathStyle", "use_path_style", "disable_https", "profile", "role", "anonymous", "ssetype", "dualstack",
	"fips", "request_checksum_calculation", "response_checksum_validation", "conditional_writes", "storage_account", "domain", "protocol", "localemu", "create_dir",
	"readable_by",
}

// Mask returns a store's URL for display: without user name, password, or parameters not known to be harmless.
func Mask(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		scheme, _, ok := strings.Cut(raw, "://")
		if !ok {
			return hidden
		}
		return scheme + "://" + hidden
	}
	if parameters[u.Scheme] != nil && strings.Contains(u.Host, ":") { // a / in a login makes it parse as the bucket
		return u.Scheme + "://" + hidden
	}
	shown := *u
	shown.User = nil
	shown.RawQuery = ""
	shown.Fragment = ""
	s := shown.String()
	q := u.Query()
	var parts []string
	for name, values := range q {
		for _, v := range values {
			switch {
			case name == "endpoint":
				v = Mask(v)
			case !slices.Contains(plainParameters, name):
				v = hidden
			}
			parts = append(parts, name+"="+v)
		}
	}
	if len(parts) > 0 {
		slices.Sort(parts)
		s += "?" + strings.Join(parts, "&")
	}
	return s
}

// signaturePattern matches the credentials in signed URLs and headers.
var signaturePattern = regexp.MustCompile(`(?i)((?:sig|signature|x-amz-[a-z-]+|x-goog-[a-z-]+|token|accountkey|sharedaccesssignature|authorization|password)["']?[=:]\s*)[^&\s"']+|(://)[^/@\s]+@`)

// maxDetail limits the length of a store's error message, in bytes.
const maxDetail = 400

// secrets are strings that must not appear in errors.
type secrets []string

// secretNames are the name suffixes of environment variables that hold secrets.
var secretNames = []string{"KEY", "SECRET", "TOKEN", "PASSWORD", "STRING", "KEY_ID"}

// newSecrets collects the secrets in a store's credentials and in the process's environment.
func newSecrets(env []string) secrets {
	var all secrets
	for _, pair := range slices.Concat(env, os.Environ()) {
		name, value, _ := strings.Cut(pair, "=")
		ours := strings.HasPrefix(name, "AWS_") || strings.HasPrefix(name, "AZURE_") || strings.HasPrefix(name, "GOOGLE_")
		if ours && len(value) >= 4 && slices.ContainsFunc(secretNames, func(end string) bool { return strings.HasSuffix(name, end) }) {
			all = append(all, value)
		}
	}
	return all
}

// mask reduces a store's or library's message to one short line without secrets.
func (s secrets) mask(text string) string {
	for _, secret := range s {
		text = strings.ReplaceAll(text, secret, hidden)
	}
	text = signaturePattern.ReplaceAllString(text, "${1}${2}"+hidden)
	text = strings.ReplaceAll(text, "://"+hidden, "://") // drop a masked user name and password
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > maxDetail {
		text = strings.ToValidUTF8(text[:maxDetail], "") + "..."
	}
	return text
}

type maskedError struct {
	text string
	err  error
}

func (m *maskedError) Error() string { return m.text }

// Is matches the original error; there is no Unwrap, because the original message must not be printed.
func (m *maskedError) Is(target error) bool { return errors.Is(m.err, target) }
