package store

import (
	"errors"
	"fmt"

	"roundtable/backup"
)

// Code is the kind of a problem. It is an error, for use as in errors.Is(err, NoBucket).
type Code string

// Kinds of problems with a store.
const (
	BadURL      Code = "url"         // not a store's URL
	BadEnv      Code = "environment" // the credentials file cannot be used
	Credentials Code = "credentials" // missing, wrong or expired
	Permission  Code = "permission"  // valid credentials without the required permission
	NoBucket    Code = "no_bucket"   // the bucket, container or folder is not there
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
	Unreadable  Code = "unreadable"  // lost by a disk, or in an archive tier: backup.ErrUnreadable, too
	NotFound    Code = "not_found"   // an object: backup.ErrNotFound, too
	Exists      Code = "exists"      // an object: backup.ErrExists, too
	TooBig      Code = "too_big"     // an object is larger than Options.MaxObject
	Replaces    Code = "replaces"    // the store cannot prevent objects from being replaced
	Wrong       Code = "wrong"       // the store returns something other than what was written
	Refused     Code = "refused"     // any other refusal
)

// meanings describe the codes, with a hint for each.
var meanings = map[Code]struct{ text, hint string }{
	BadURL:      {"the store's URL is not valid", "write file:///folder, s3://bucket/prefix?region=...&endpoint=..., gs://bucket/prefix or azblob://container/prefix"},
	BadEnv:      {"the file with the credentials cannot be used", "lines of NAME=value, readable by its owner alone: chmod 600"},
	Credentials: {"the store does not accept the credentials", "set them in the environment, in the cloud's own files, or in the file of credentials of this repository; look for a key that was revoked or mistyped"},
	Permission:  {"the credentials do not allow it", "a repository needs to write, read, list and delete objects below its prefix"},
	NoBucket:    {"the bucket is not there", "make it first, or correct its name, the region and the endpoint in the URL"},
	Region:      {"the bucket is in another region", "set region=... in the URL"},
	Clock:       {"this machine's clock differs from the store's", "set the clock right: chronyc tracking, timedatectl"},
	Unreachable: {"the store does not answer", "look at the name, the port, the firewall and the proxy, and whether the store runs"},
	TLS:         {"the endpoint's certificate is not trusted, or it uses another protocol", "write http:// or https:// as the store does; a private authority's certificate goes into SSL_CERT_FILE or AWS_CA_BUNDLE"},
	Lost:        {"the connection was lost", "all retries failed; check the network and at the store's log"},
	Stalled:     {"the transfer stalled", "all retries failed; check the network and at the store's load"},
	Throttled:   {"the store is throttling requests", "limit the bandwidth, or raise the store's limits"},
	Server:      {"the store reports an internal error", "all retries failed; check the store's log"},
	NoSpace:     {"no room is left", "free space or raise the quota, or let fewer backups be kept"},
	ReadOnly:    {"the file system is read-only", "mount it for writing; under systemd name it in ReadWritePaths= of the unit; check the kernel log for a remount after a disk error"},
	Unreadable:  {"the object cannot be read", "the disk or its file system has a fault: dmesg, smartctl"},
	NotFound:    {"there is no such object", "verify the backup that needs it"},
	Exists:      {"there is an object with this name already", ""},
	TooBig:      {"the object is too large", "it does not belong to this repository"},
	Replaces:    {"the store does not reject overwrites", "turn on the bucket's versioning and write conditional_writes=false into the URL, or use a store with conditional writes (If-None-Match)"},
	Wrong:       {"the store does not return what was written", "do not trust it with a backup; check the caches and proxies in front of it"},
	Refused:     {"the store refuses it", "look up the error in the store's documentation"},
}

// archived is the hint for an object that its cloud keeps in an archive tier.
const archived = "a rule of the bucket has moved it to an archive: take the rule away, and bring its objects back"

// Error returns the description.
func (c Code) Error() string { return meanings[c].text }

// Problem is an error with a hint for the operator. Every error of this package is one, except those of an ended context and of an invalid
// name. It never contains a secret.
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
	return &Problem{Code: code, Message: fmt.Sprintf(format, args...), Hint: meanings[code].hint, Err: err}
}
