package runner

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// writeBlocks writes a file of which about a half compresses away, like a block log.
func writeBlocks(b *testing.B, path string, mib int) {
	b.Helper()
	random := rand.NewChaCha8([32]byte{})
	content := make([]byte, mib<<20)
	_, _ = random.Read(content) // never fails
	for row := range slices.Chunk(content, 160) {
		copy(row[min(70, len(row)):], fmt.Sprintf("eosio.token transfer active from user%-5d to the exchange, memo %d of the day's deposits", random.Uint64()%4000, row[0]))
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkUnpack unpacks a bootstrap archive in turns with tar. Both sync what they write.
func BenchmarkUnpack(b *testing.B) {
	for _, c := range []struct {
		packer string
		mib    int
	}{{"zstd", 50}, {"zstd", 500}, {"gzip", 50}, {"gzip", 500}, {"xz", 5}, {"xz", 50}, {"bzip2", 5}, {"bzip2", 50}} {
		b.Run(fmt.Sprintf("%s/MiB=%d", c.packer, c.mib), func(b *testing.B) {
			dir := b.TempDir()
			shell := func(script string) time.Duration {
				began := time.Now()
				cmd := exec.CommandContext(b.Context(), "sh", "-ec", script)
				cmd.Dir = dir
				if out, err := cmd.CombinedOutput(); err != nil {
					b.Fatalf("%s: %v: %s", script, err, out)
				}
				return time.Since(began)
			}
			writeBlocks(b, filepath.Join(dir, "blocks.log"), c.mib)
			shell("tar -c blocks.log | " + c.packer + " -1 >archive; rm blocks.log")
			var ratios []float64
			for b.Loop() {
				shell("rm -rf ours theirs; mkdir ours theirs; sync")
				ours := timeUntar(b, filepath.Join(dir, "archive"), filepath.Join(dir, "ours"))
				theirs := shell("tar -xf archive -C theirs; sync theirs/blocks.log")
				ratios = append(ratios, ours.Seconds()/theirs.Seconds())
			}
			slices.Sort(ratios)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(ratios[len(ratios)/2], "of-tar's-time")
		})
	}
}

func timeUntar(b *testing.B, archive, into string) time.Duration {
	b.Helper()
	began := time.Now()
	file, err := os.Open(archive)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	root, err := os.OpenRoot(into)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = root.Close() }()
	if err := untar(b.Context(), file, root, func(int64) error { return nil }); err != nil {
		b.Fatal(err)
	}
	return time.Since(began)
}
