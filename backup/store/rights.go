package store

import (
	"errors"
	"regexp"
)

// requestError annotates an error with the permission that the request needs.
type requestError struct {
	error
	permission string
}

func (r *requestError) Unwrap() error { return r.error }

func withPermission(permission string, err error) error {
	if err == nil {
		return nil
	}
	return &requestError{err, permission}
}

// refusedAction matches the permission that a store names in its error. It may differ from the one we expect, for
// example if access to the bucket's encryption key was denied.
var refusedAction = regexp.MustCompile(`(?:authorized to perform:? |not have )([a-z0-9]+[.:][A-Za-z.]*[A-Za-z])`)

// permissionHint returns the hint for a denied request, or "" if the required permission is unknown.
func permissionHint(err error, text string) string {
	permission := ""
	if r, ok := errors.AsType[*requestError](err); ok {
		permission = r.permission
	}
	if named := refusedAction.FindStringSubmatch(text); named != nil {
		permission = named[1]
	}
	if permission == "" {
		return ""
	}
	return "allow " + permission + "; " + codeDescriptions[Permission].hint
}
