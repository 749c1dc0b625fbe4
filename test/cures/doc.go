// Package cures proves two things with real processes: that the advice of an alert works, and that a live key takes
// effect without a reload. table_test.go and live_test.go say how to add a row.
package cures
