// Package testobject holds the rule for the objects that tests of a store write under backup.CheckAt.
package testobject

import "time"

// AbandonedAfter is the age at which a test object may be deleted by anyone: no test takes that long.
const AbandonedAfter = time.Hour
