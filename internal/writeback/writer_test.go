package writeback

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func create(t testing.TB, dir, name string) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func randomBytes(n int) []byte {
	data := make([]byte, n)
	_, _ = rand.Read(data) // never fails
	return data
}

// ways has each method of writing data from offset 0.
var ways = map[string]func(t *testing.T, w *Writer, data []byte) error{
	"Write": func(_ *testing.T, w *Writer, data []byte) error {
		_, first := w.Write(data[:1000])
		_, rest := w.Write(data[1000:])
		return errors.Join(first, rest)
	},
	"WriteAt": func(_ *testing.T, w *Writer, data []byte) error {
		_, rest := w.WriteAt(data[1000:], 1000)
		_, first := w.WriteAt(data[:1000], 0)
		return errors.Join(first, rest)
	},
	"CopyN": func(t *testing.T, w *Writer, data []byte) error {
		t.Helper()
		source := create(t, t.TempDir(), "source")
		_, err := source.WriteAt(data, 0)
		return errors.Join(err, w.CopyN(source, len(data)))
	},
}

func TestLittleOfALargeFileWaitsInMemory(t *testing.T) {
	data := randomBytes(6*stepSize + 12345)
	for name, write := range ways {
		file := create(t, t.TempDir(), name)
		if err := write(t, To(file), data); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var pages unix.Cachestat_t // stays zero before Linux 6.5, and on a file system in memory
		_ = unix.Cachestat(uint(file.Fd()), &unix.CachestatRange{}, &pages, 0)
		if waiting := int(pages.Dirty+pages.Writeback) * os.Getpagesize(); waiting > 3*stepSize {
			t.Errorf("%s: %d bytes wait for the disk, want at most %d", name, waiting, 3*stepSize)
		}
		if got, err := os.ReadFile(file.Name()); err != nil || !bytes.Equal(got, data) {
			t.Errorf("%s: got %d bytes that differ from the %d written, %v", name, len(got), len(data), err)
		}
	}
}

func TestACopyOfAShortFileFails(t *testing.T) {
	dir := t.TempDir()
	if err := To(create(t, dir, "copy")).CopyN(create(t, dir, "empty"), 1); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want EOF", err)
	}
}

// slowestSync writes and syncs 16 KiB every 50 ms, as raft does, until done is closed.
func slowestSync(b *testing.B, log *os.File, done <-chan struct{}) (slowest time.Duration) {
	b.Helper()
	entry := randomBytes(16 << 10)
	for {
		began := time.Now()
		if _, err := log.WriteAt(entry, 0); errors.Join(err, log.Sync()) != nil {
			b.Error("cannot write the log")
		}
		slowest = max(slowest, time.Since(began))
		select {
		case <-done:
			return slowest
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// BenchmarkSyncBesideALargeWrite writes 4 GiB into TMPDIR.
func BenchmarkSyncBesideALargeWrite(b *testing.B) {
	for name, writerOf := range map[string]func(*os.File) io.Writer{
		"plain":     func(f *os.File) io.Writer { return f },
		"writeback": func(f *os.File) io.Writer { return To(f) },
	} {
		b.Run(name, func(b *testing.B) {
			dir, data := b.TempDir(), randomBytes(1<<20)
			log := create(b, dir, "log")
			var slowest time.Duration
			for b.Loop() {
				file, done := create(b, dir, "large"), make(chan struct{})
				go func() {
					defer close(done)
					var err error
					for w, n := writerOf(file), 0; n < 4<<10 && err == nil; n++ {
						_, err = w.Write(data)
					}
					if err := errors.Join(err, file.Sync()); err != nil {
						b.Error(err)
					}
				}()
				slowest = max(slowest, slowestSync(b, log, done))
			}
			b.ReportMetric(float64(slowest.Milliseconds()), "slowest-sync-ms")
		})
	}
}
