// Package jobs tests jobs on clusters of real processes, and runs the recipes of docs/jobs.md as they are written.
package jobs
