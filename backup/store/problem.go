package store

import (
	"errors"
	"fmt"
	"io/fs"

	"roundtable/backup"
)

// Code classifies a problem. It implements error, so errors.Is(err, NoBucket) works.
type Code string

// Kinds of problems with a store.
const (
	BadURL      Code = "url"         // not a store's URL
	BadEnv      Code = "environment" // the credentials file cannot be used
	Credentials Code = "credentials" // missing, wrong or expired
	Permission  Code = "permission"  // valid credentials without the required permission
	NoBucket    Code = "no_bucket"   // the bucket, container or folder does not exist
	Region      Code = "region"      // the bucket is in another region
	Clock       Code = "clock"       // this machine's clock differs from the store's
	Unreachable Code = "unreachable" // no response from the endpoint
	TLS         Code = "tls"         // the server is not trusted, or uses another protocol
	Lost        Code = "connection"  // the connection was lost during a transfer
	Stalled     Code = "stalled"     // no data for too long
	Throttled   Code = "throttled"   // the store reports too many requests
	Server      Code = "server"      // an internal error of the store
	NoSpace     Code = "no_space"    // a disk or a quota is full
	ReadOnly    Code = "read_only"   // a file system is read-only
	Unreadable  Code = "unreadable"  // disk error or archive tier; also matches backup.ErrUnreadable
	NotFound    Code = "not_found"   // the object is missing; also matches backup.ErrNotFound
	Exists      Code = "exists"      // the object exists; also matches backup.ErrExists
	TooBig      Code = "too_big"     // an object is larger than Options.MaxObject
	Replaces    Code = "replaces"    // the store cannot prevent objects from being replaced
	Wrong       Code = "wrong"       // the store returns something other than what was written
	Refused     Code = "refused"     // the request was rejected for any other reason
)

var codeDescriptions = map[Code]struct{ text, hint string }{
	BadURL: {"the store's URL is not valid",
		"use file:///folder, s3://bucket/prefix?region=...&endpoint=..., gs://bucket/prefix or azblob://container/prefix"},
	BadEnv: {"the credentials file cannot be used",
		"the file must have NAME=value lines, and be readable only by its owner (chmod 600)"},
	Credentials: {"the store does not accept the credentials",
		"set them in the credentials file (env_file), the environment or the cloud provider's own files; " +
			"check for a revoked or mistyped key"},
	Permission: {"the credentials do not allow this operation",
		"Roundtable must be able to write, read, list and delete objects under the repository's prefix"},
	NoBucket: {"the bucket or folder does not exist",
		"create the bucket, or correct its name, region or endpoint in the URL"},
	Region: {"the bucket's region is wrong or missing", "set region=... in the URL"},
	Clock: {"this machine's clock differs from the store's",
		"synchronize the clock; check it with `chronyc tracking` or `timedatectl`"},
	Unreachable: {"the store does not answer",
		"check the host name, port, firewall and proxy, and that the store is running"},
	TLS: {"the endpoint's certificate is not trusted, or it uses another protocol",
		"check whether the endpoint needs http:// or https://; for a private CA, set SSL_CERT_FILE or AWS_CA_BUNDLE"},
	Lost:      {"the connection was lost", "all retries failed; check the network and the store's log"},
	Stalled:   {"the transfer stalled", "all retries failed; check the network and the store's load"},
	Throttled: {"the store is throttling requests", "limit the bandwidth, or raise the store's limits"},
	Server:    {"the store reports an internal error", "all retries failed; check the store's log"},
	NoSpace:   {"no space is left", "free space, raise the quota, or keep fewer backups"},
	ReadOnly: {"the file system is read-only",
		"if the service cannot write there, run roundtable home allow FOLDER on that host, and restart the service; " +
			"otherwise mount it read-write, and check the kernel log for a remount after a disk error"},
	Unreadable: {"the object cannot be read", "the disk or its file system is faulty: check dmesg and smartctl"},
	NotFound:   {"the object does not exist", "verify the backup that needs it"},
	Exists:     {"the object already exists", ""},
	TooBig:     {"the object is too large", "it does not belong to this repository"},
	Replaces: {"the store does not reject overwrites",
		"turn on the bucket's versioning and add conditional_writes=false to the URL, " +
			"or use a store with conditional writes (If-None-Match)"},
	Wrong: {"the store does not return what was written",
		"do not trust this store with backups; check the caches and proxies in front of it"},
	Refused: {"the store refused the request", "look up the error in the store's documentation"},
}

// archivedHint is the hint for an object that the provider has moved to an archive tier.
const archivedHint = "a lifecycle rule has moved the object to an archive tier: " +
	"remove the rule, and restore the objects"

// Error returns the description.
func (c Code) Error() string { return codeDescriptions[c].text }

// Problem is an error with a hint for the operator. This package returns only Problems, except for context errors and
// invalid names. A Problem never contains a secret.
type Problem struct {
	Code    Code
	Message string // the operation and its object
	Hint    string // may be ""
	Err     error  // the error of the store or the system, with secrets masked; may be nil
}

// Error returns the message, the description and the cause.
func (p *Problem) Error() string {
	s := p.Code.Error()
	if p.Message != "" {
		s = p.Message + ": " + s
	}
	if p.Err != nil {
		s += ": " + p.Err.Error()
	}
	return s
}

// Unwrap returns the code, the matching error of package backup, and the cause.
func (p *Problem) Unwrap() []error {
	all := []error{p.Code}
	switch p.Code {
	case NotFound:
		all = append(all, backup.ErrNotFound)
	case Exists:
		all = append(all, backup.ErrExists)
	case Unreadable, TooBig:
		all = append(all, backup.ErrUnreadable)
	case Permission:
		all = append(all, fs.ErrPermission)
	}
	if p.Err != nil {
		all = append(all, p.Err)
	}
	return all
}

// Hint returns the remedy for an error of this package, "" for other errors.
func Hint(err error) string {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Hint
	}
	return ""
}

// CodeOf returns an error's code, "" for errors of other packages.
func CodeOf(err error) Code {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Code
	}
	return ""
}

func problem(code Code, err error, format string, args ...any) *Problem {
	return &Problem{Code: code, Message: fmt.Sprintf(format, args...), Hint: codeDescriptions[code].hint, Err: err}
}
