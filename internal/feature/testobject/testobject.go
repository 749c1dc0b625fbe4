// Package testobject holds the rules for the objects that tests of a store write.
package testobject

import (
	"crypto/rand"
	"regexp"
	"time"
)

// Prefix begins the name of every test object.
const Prefix = "check/"

// AbandonedAfter is the age at which a test object may be deleted by anyone: no test takes that long.
const AbandonedAfter = time.Hour

var namePattern = regexp.MustCompile(`^` + Prefix + `[A-Z2-7]{26,}$`) // the alphabet and length of rand.Text

// NewName returns an unused name for a test object.
func NewName() string { return Prefix + rand.Text() }

// Is reports whether a name is one that NewName returns. Anything else below Prefix may be a user's own.
func Is(name string) bool { return namePattern.MatchString(name) }
