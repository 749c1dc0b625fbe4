// Package jobs tests jobs on clusters of real processes, and runs the recipes of docs/jobs.md as they are written.
// The files lastresort_* test the last resort, with a stand-in for an outside API.
package jobs
