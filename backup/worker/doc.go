// Package worker implements the child process `roundtable worker`. It runs one job on a repository, or builds a local
// image of the data to back up. It reads the job from stdin as JSON, and writes progress and the result to stdout as
// JSON lines.
//
// It keeps the heavy work out of the manager, which hosts the signing gate and must never be starved of CPU by
// compression. It depends on package backup and the stores, and knows nothing about nodes, clusters or configurations.
// Secrets arrive only on stdin, and are never written out. Read job.go first, then run.go. The parent parses a worker's
// output with ReadLine.
package worker
