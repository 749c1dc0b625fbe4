package download

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// Kinds of problems. Every error of this package is a *Problem of one of these kinds, except a context's error.
var (
	ErrSource     = errors.New("the source cannot be used") // an invalid source or an unexpected response
	ErrMissing    = errors.New("the file is missing")       // 404
	ErrConnection = errors.New("the connection was lost")
	ErrStalled    = errors.New("the download stalled")
	ErrChecksum   = errors.New("the checksum is wrong")
	ErrNoSpace    = errors.New("the disk has no room")
	ErrFolder     = errors.New("the folder cannot be used")
)

// Problem is an error with a hint for the operator.
type Problem struct {
	Kind    error // one of the above, or defined by the caller
	Message string
	Hint    string
	Err     error // the underlying error; nil if the message is complete
}

// Error returns the message and the cause.
func (p *Problem) Error() string {
	if p.Err == nil {
		return p.Message
	}
	return p.Message + ": " + p.Err.Error()
}

// Unwrap returns the kind and the cause.
func (p *Problem) Unwrap() []error {
	if p.Err == nil {
		return []error{p.Kind}
	}
	return []error{p.Kind, p.Err}
}

// Because sets the underlying error.
func (p *Problem) Because(err error) *Problem {
	p.Err = err
	return p
}

// NewProblem creates a problem without an underlying error.
func NewProblem(kind error, hint, format string, args ...any) *Problem {
	return &Problem{Kind: kind, Message: fmt.Sprintf(format, args...), Hint: hint}
}

// Hint returns the remedy for a problem, "" for other errors.
func Hint(err error) string {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Hint
	}
	return ""
}

func isDiskFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

// Broken returns the Problem for a local path that cannot be read or written.
func Broken(path string, err error) error {
	if isDiskFull(err) {
		return NewProblem(ErrNoSpace, "free up space on that disk", "no room at %s", path).Because(err)
	}
	return NewProblem(ErrFolder, "the folder must be writable, and belong to the user that runs roundtable", "%s", path).Because(err)
}
