package store

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// Some parameters of an s3:// URL keep a store from opening, but must not keep a manager from starting. The store
// refuses them, and the configuration warns of them.

// CheckS3Parameters checks a store's URL. It ignores other schemes and malformed URLs. The error quotes no value.
func CheckS3Parameters(raw string) error {
	u, err := url.Parse(raw)
	if err != nil || u.Scheme != "s3" {
		return nil //nolint:nilerr // store.CheckURL reports it
	}
	return checkS3Query(u.Query())
}

// checkS3Query checks the query of an s3:// URL.
func checkS3Query(q url.Values) error {
	if v := q.Get("rate_limiter_capacity"); v != "" {
		if _, err := strconv.ParseInt(v, 10, 32); err != nil {
			return errors.New("rate_limiter_capacity must be a number")
		}
	}
	if role := q.Get("role"); role != "" && !strings.HasPrefix(role, "arn:") {
		return errors.New("role must be an ARN, such as arn:aws:iam::123456789012:role/name")
	}
	for _, name := range []string{"request_checksum_calculation", "response_checksum_validation"} {
		if err := checkChecksumMode(name, q.Get(name)); err != nil {
			return err
		}
	}
	return nil
}

// checkChecksumMode checks the value of a checksum setting, which may also come from the environment.
func checkChecksumMode(name, value string) error {
	switch strings.ToLower(value) {
	case "", "when_supported", "when_required":
		return nil
	}
	return fmt.Errorf("%s must be when_supported or when_required", name)
}
