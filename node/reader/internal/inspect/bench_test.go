package inspect

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"roundtable/node/reader/internal/dbin"
	"roundtable/test/kit"
)

// BenchmarkListFolder reports the CPU time of a check without reading, which must grow in step with the folder.
func BenchmarkListFolder(b *testing.B) {
	for _, bundles := range []int{20_000, 200_000} {
		dir := b.TempDir()
		if err := os.Mkdir(filepath.Join(dir, dbin.Bundles), 0o700); err != nil {
			b.Fatal(err)
		}
		name := func(i int) string {
			return filepath.Join(dir, dbin.Bundles, dbin.BundleName(uint32(i)*dbin.BundleSize))
		}
		for i := range bundles {
			const linksPerFile = 10_000
			if i%linksPerFile == 0 {
				kit.WriteFile(b, name(i), "not read")
			} else if err := os.Link(name(i-1), name(i)); err != nil {
				b.Fatal(err)
			}
		}
		b.Run(strconv.Itoa(bundles), func(b *testing.B) {
			before := cpuTime(b)
			for b.Loop() {
				if report, err := Check(b.Context(), Options{Store: dir, ListOnly: true}); report.Bundles != bundles {
					b.Fatalf("got %d bundles (%v), want %d", report.Bundles, err, bundles)
				}
			}
			b.ReportMetric((cpuTime(b)-before).Seconds()/float64(b.N), "cpu-s/op")
		})
	}
}

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
