package backup

import (
	"crypto/rand"
	"regexp"
	"time"
)

// A check of a store writes objects, and may leave some behind. This file names them, so that they can be told from a
// user's own.

// CheckObjectPrefix is the prefix that store.Check writes under. Objects left there because the store forbids deletion
// are not part of a repository.
const CheckObjectPrefix = "check/"

// CheckObjectAbandonedAfter is the age at which a test object may be deleted by anyone: no test takes that long.
const CheckObjectAbandonedAfter = time.Hour

var checkObjectPattern = regexp.MustCompile(`^` + CheckObjectPrefix + `[A-Z2-7]{26,}$`) // the alphabet and length of rand.Text

// NewCheckObjectName returns an unused name for a test object.
func NewCheckObjectName() string { return CheckObjectPrefix + rand.Text() }

// IsCheckObject reports whether a name is one that NewCheckObjectName returns. Anything else below CheckObjectPrefix
// may be a user's own.
func IsCheckObject(name string) bool { return checkObjectPattern.MatchString(name) }
