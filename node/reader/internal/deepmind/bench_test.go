package deepmind_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"testing"
	"time"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/readertest"
)

const benchRecording = "transfers.dmlog.gz"

// cost is what the whole process has used, the garbage collector included.
type cost struct {
	cpu            time.Duration
	objects, bytes uint64
}

func measure(t testing.TB, work func()) cost {
	t.Helper()
	used := func() cost {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			t.Fatal(err)
		}
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		return cost{time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), memory.Mallocs, memory.TotalAlloc}
	}
	before := used()
	work()
	after := used()
	return cost{after.cpu - before.cpu, after.objects - before.objects, after.bytes - before.bytes}
}

// repeated returns a recording several times in a row, as if nodeos had replayed it.
func repeated(recording []byte, times int) io.Reader {
	parts := make([]io.Reader, times)
	for i := range parts {
		parts[i] = bytes.NewReader(recording)
	}
	return io.MultiReader(parts...)
}

// liveHeap returns the bytes that are in use after a collection.
func liveHeap() int64 {
	runtime.GC()
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// peakHeap returns the most memory that decoding holds when it returns a block, with that block.
func peakHeap(t testing.TB, recording io.Reader, every int) (peak int64) {
	t.Helper()
	before, blocks := liveHeap(), 0
	if err := readertest.Each(recording, func(b *block.Block) {
		if blocks++; blocks%every == 0 {
			peak = max(peak, liveHeap()-before)
			runtime.KeepAlive(b)
		}
	}); err != nil {
		t.Fatal(err)
	}
	return peak
}

// BenchmarkDecode measures the way from bytes to encoded blocks, ABIs included. ROUNDTABLE_BENCH_RECORDING names
// another recording, which may be compressed.
func BenchmarkDecode(b *testing.B) {
	path := os.Getenv("ROUNDTABLE_BENCH_RECORDING")
	if path == "" {
		path = readertest.Path(benchRecording)
	}
	recording := readertest.Read(b, path)
	const peakSamples = 100
	every := len(readertest.Decode(b, recording))/peakSamples + 1
	for _, times := range []int{1, 10} {
		b.Run(fmt.Sprintf("%dx", times), func(b *testing.B) {
			debug.FreeOSMemory()
			used := measure(b, func() {
				for b.Loop() {
					if err := readertest.Each(repeated(recording, times), func(*block.Block) {}); err != nil {
						b.Fatal(err)
					}
				}
			})
			size, lines := float64(b.N*times*len(recording)), float64(b.N*times*bytes.Count(recording, []byte("\n")))
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(used.cpu.Seconds()*1e3/float64(b.N), "cpu-ms")
			b.ReportMetric(size/1e6/used.cpu.Seconds(), "MB/cpu-s")
			b.ReportMetric(float64(used.objects)/lines, "allocs/line")
			b.ReportMetric(float64(used.bytes)/size, "B/input-B")
			b.ReportMetric(float64(peakHeap(b, repeated(recording, times), every))/(1<<20), "peak-heap-MiB")
		})
	}
}

func TestDecodingStaysWithinItsAllocationTargets(t *testing.T) {
	recording := readertest.Read(t, readertest.Path(benchRecording))
	used := measure(t, func() { readertest.Decode(t, recording) })
	if lines := bytes.Count(recording, []byte("\n")); used.objects > uint64(10*lines) {
		t.Errorf("%d allocations for %d lines, want at most 10 a line", used.objects, lines)
	}
	if used.bytes > uint64(3*len(recording)) {
		t.Errorf("%d bytes allocated for %d bytes of input, want at most 3 for each", used.bytes, len(recording))
	}
}
