// Package readertest supports the reader's tests: it opens deep-mind recordings, decodes them, and compares blocks with
// a reference. generated_chain.go makes up deep-mind output where a recording will not do.
package readertest

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/deepmind"
)

// PublicVariable is the environment variable that locates third-party recordings and reference blocks, which are not in
// the repository.
const PublicVariable = "ROUNDTABLE_TEST_FIREHOSE"

// PublicPath returns the path of a file in the folder that PublicVariable names. If the variable is unset, the test is
// skipped.
func PublicPath(t testing.TB, name string) string {
	t.Helper()
	dir := os.Getenv(PublicVariable)
	if dir == "" {
		t.Skipf("set %s to a folder that has %s", PublicVariable, name)
	}
	return filepath.Join(dir, name)
}

// Path returns the path of one of the project's own recordings, a file in this package's testdata.
func Path(name string) string {
	root, _ := os.Getwd() // on failure, opening the file reports it
	for ; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			break
		}
	}
	return filepath.Join(root, "node/reader/internal/readertest/testdata", name)
}

// Recordings returns the paths of all the project's own recordings.
func Recordings(t testing.TB) []string {
	t.Helper()
	paths, err := filepath.Glob(Path("*.dmlog*"))
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// Read returns a file's content, decompressed if its name ends in .gz or .zst.
func Read(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err == nil {
		data, err = decompress(path, data)
	}
	if err != nil {
		t.Fatalf("read %s: %v", path, err)
	}
	return data
}

func decompress(name string, data []byte) ([]byte, error) {
	switch {
	case strings.HasSuffix(name, ".gz"):
		r, err := gzip.NewReader(bytes.NewReader(data))
		if err != nil {
			return nil, err
		}
		return io.ReadAll(r)
	case strings.HasSuffix(name, ".zst"):
		r, err := zstd.NewReader(nil)
		if err != nil {
			return nil, err
		}
		defer r.Close()
		return r.DecodeAll(data, nil)
	}
	return data, nil
}

// Decode returns a recording's blocks in the order accepted, including abandoned forks.
func Decode(t testing.TB, recording []byte) []*block.Block {
	t.Helper()
	var blocks []*block.Block
	if err := Each(bytes.NewReader(recording), func(b *block.Block) { blocks = append(blocks, b) }); err != nil {
		t.Fatal(err)
	}
	return blocks
}

// Each calls accept with each block of a recording, up to the end or the first error.
func Each(recording io.Reader, accept func(*block.Block)) error {
	lines := deepmind.NewScanner(recording)
	decoder := deepmind.NewDecoder()
	for {
		line, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", lines.Line()+1, err)
		}
		b, err := decoder.Decode(line)
		if err != nil {
			return fmt.Errorf("line %d: %w", lines.Line(), err)
		}
		if b != nil {
			accept(b)
		}
	}
}
