package runner

import (
	"os"
	"time"

	"roundtable/internal/backoff"
)

// A chain snapshot that failed to load is retried, since the host may have been at fault. The delays are long because
// one attempt can take nearly an hour.
const (
	minFileRetryDelay = time.Hour
	maxFileRetryDelay = 24 * time.Hour
)

// failedFiles tracks failures by path, until the file is replaced or its retry delay has passed.
type failedFiles map[string]fileFailure

type fileFailure struct {
	count    int
	until    time.Time
	modified time.Time
}

func (f *failedFiles) add(now time.Time, paths []string) {
	if *f == nil {
		*f = failedFiles{}
	}
	for _, path := range paths {
		count := (*f)[path].count
		(*f)[path] = fileFailure{count + 1, now.Add(backoff.Delay(minFileRetryDelay, maxFileRetryDelay, count)),
			modTime(path)}
	}
}

func (f *failedFiles) has(now time.Time, path string) bool {
	failure := (*f)[path]
	return now.Before(failure.until) && failure.modified.Equal(modTime(path))
}

func (f *failedFiles) any(now time.Time) bool {
	for path := range *f {
		if f.has(now, path) {
			return true
		}
	}
	return false
}

// modTime returns the zero time if stat fails.
func modTime(path string) time.Time {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}
