package store

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// parameters are the query parameters allowed for each scheme.
var parameters = map[string][]string{
	"file": {"create_dir", "readable_by"},
	"s3": {
		"region", "endpoint", "s3ForcePathStyle", "use_path_style", "profile", "role", "anonymous", "ssetype", "kmskeyid", "dualstack", "fips",
		"hostname_immutable", "rate_limiter_capacity", "request_checksum_calculation", "response_checksum_validation", "awssdk",
		"conditional_writes",
	},
	"gs":     {"endpoint", "anonymous"},
	"azblob": {"storage_account", "domain", "protocol", "localemu"},
}

var boolParameters = []string{"create_dir", "s3ForcePathStyle", "use_path_style", "anonymous", "dualstack", "fips",
	"hostname_immutable", "localemu", "conditional_writes"}

// CheckURL checks the form of a store's URL, without the network, a disk or credentials. Open performs the same checks,
// and those of CheckS3Parameters. The error is a *Problem, and does not quote the URL.
func CheckURL(raw string) error {
	_, _, err := parse(raw)
	return err
}

// parse parses a store's URL and returns the prefix of its objects' names.
func parse(raw string) (u *url.URL, prefix string, err error) {
	badURL := func(format string, args ...any) (*url.URL, string, error) {
		return nil, "", problem(BadURL, fmt.Errorf(format, args...), "")
	}
	u, err = url.Parse(raw)
	if err != nil {
		return nil, "", problem(BadURL, nil, "") // Parse's error contains the URL
	}
	if u.User != nil {
		p := problem(BadURL, nil, "")
		p.Hint = "credentials do not belong in a URL, which others may read: put them in the credentials file (env_file)"
		return nil, "", p
	}
	known, ok := parameters[u.Scheme]
	if !ok {
		return badURL("its scheme is unknown")
	}
	if u.Scheme == "file" {
		if _, err := folderOf(u); err != nil {
			return badURL("%w", err)
		}
	} else {
		if u.Host == "" {
			return badURL("the bucket name is missing")
		}
		if prefix, err = prefixOf(u); err != nil {
			return badURL("%w", err)
		}
	}
	if u.Fragment != "" {
		return badURL("the part after # would be ignored")
	}
	q, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return badURL("the part after ? is not NAME=VALUE&NAME=VALUE")
	}
	for name, values := range q {
		if !slices.Contains(known, name) {
			if strings.Trim(values[0], "=") == "" { // probably a secret token, so do not quote it
				return badURL("the part after ? is not NAME=VALUE&NAME=VALUE")
			}
			return badURL("%s:// has no parameter %.40q; it accepts %s", u.Scheme, name, strings.Join(known, ", "))
		}
		if _, err := strconv.ParseBool(values[0]); err != nil && slices.Contains(boolParameters, name) {
			return badURL("%s must be true or false", name)
		}
	}
	if _, ok := readerModes[q.Get("readable_by")]; !ok {
		return badURL("readable_by must be owner, group or all")
	}
	if err := checkEndpoint(q.Get("endpoint")); err != nil {
		return badURL("%w", err)
	}
	return u, prefix, nil
}
