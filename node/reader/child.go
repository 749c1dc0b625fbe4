package reader

import (
	"context"
	"io"
	"os"

	"roundtable/node/reader/internal/follow"
	"roundtable/node/reader/internal/worker"
)

// Subcommand is the hidden subcommand that runs a reader for a manager.
const Subcommand = "reader-worker"

// Job configures the child process. It is an internal protocol and may change between releases.
type Job = worker.Job

// RunChild runs the child process. It reads one Job per line from stdin, writes one wire.Reader per line to stdout, and
// logs to stderr, all as JSON. It shuts down cleanly when stdin closes or ctx ends.
func RunChild(ctx context.Context, stdin io.Reader, stdout, stderr io.Writer) error {
	if os.Getenv("GOGC") == "" {
		pacing, stop := context.WithCancel(ctx)
		defer stop()
		go worker.PaceCollections(pacing)
	}
	return worker.Run(ctx, stdin, stdout, stderr)
}

// Link returns the path that nodeos' dmlog appender must open. dir is Job.Dir.
func Link(dir string) string { return follow.In(dir).Link() }

// Rotate points Link to a new, empty file for deep-mind output, and creates the folder if
// necessary. Call it each time before starting nodeos. A running nodeos moves to the new file at its next SIGHUP.
// Calls must not overlap.
func Rotate(dir string) error { return follow.In(dir).Rotate() }

// Measure returns the size of the file that Link points to, and the bytes of deep-mind output after the last
// checkpoint. An idle child writes a checkpoint within seconds. Measure does not need a running child.
func Measure(dir string) (piece, backlog int64, err error) { return follow.In(dir).Measure() }
