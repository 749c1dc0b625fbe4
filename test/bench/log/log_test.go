// Package log measures how fast nodeos' log is read, beside the usual way to do that.
package log

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/node/nodelog"
)

const size = 256 << 20 // bytes of log in each run

// recorded repeats lines of real nodes: starts, production, synchronisation, a paused standby, missing votes.
type recorded struct {
	text []byte
	at   int
	left int
}

func open(b *testing.B) func() io.Reader {
	b.Helper()
	text, err := os.ReadFile("../../../node/testdata/day.txt")
	if err != nil {
		b.Fatal(err)
	}
	return func() io.Reader { return &recorded{text: text, left: size / len(text) * len(text)} }
}

func (r *recorded) Read(b []byte) (n int, err error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	n = copy(b, r.text[r.at:])
	r.at = (r.at + n) % len(r.text)
	r.left -= n
	return n, nil
}

// BenchmarkLog reads the same text in turns, in one run: as a manager does, and with a bufio.Scanner and regular expressions that find the
// same figures. It prints megabytes for each second of processor time, all threads together, so that other programs hardly matter: the
// medians, and how many times more the first one reads.
func BenchmarkLog(b *testing.B) {
	text := open(b)
	var ours, logged, scanner, times []float64
	for b.Loop() {
		a, blocks := speed(text(), func(r io.Reader) int { return pipeline(r, nil) })
		l, _ := speed(text(), func(r io.Reader) int { return pipeline(r, slog.NewTextHandler(writer{}, nil)) })
		s, same := speed(text(), expressions)
		if blocks == 0 || blocks != same {
			b.Fatalf("%d blocks, the expressions find %d", blocks, same)
		}
		ours, logged, scanner, times = append(ours, a), append(logged, l), append(scanner, s), append(times, a/s)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(ours), "MB/s")
	b.ReportMetric(median(logged), "with-log-MB/s")
	b.ReportMetric(median(scanner), "regexp-MB/s")
	b.ReportMetric(median(times), "times")
}

// BenchmarkPipeline is the first part alone, for profiles.
func BenchmarkPipeline(b *testing.B) {
	text := open(b)
	var ours []float64
	b.ReportAllocs()
	for b.Loop() {
		a, _ := speed(text(), func(r io.Reader) int { return pipeline(r, nil) })
		ours = append(ours, a)
	}
	b.ReportMetric(median(ours), "MB/s")
}

func speed(text io.Reader, read func(io.Reader) int) (megabytes float64, blocks int) {
	begun := processorTime()
	blocks = read(text)
	return size / 1e6 / (processorTime() - begun), blocks
}

func processorTime() (seconds float64) {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}

func median(of []float64) float64 {
	slices.Sort(of)
	return of[len(of)/2]
}

// pipeline returns the number of blocks that the events mention.
func pipeline(r io.Reader, log slog.Handler) (blocks int) {
	var head uint32
	c := nodelog.PipelineConfig{Brief: true, OnEvent: func(e nodelog.Event) {
		if e.Kind == nodelog.EventProduced || e.Kind == nodelog.EventReceived {
			blocks++
			head = max(head, e.Block.Num)
		}
	}}
	if log != nil {
		c.Log = slog.New(log)
	}
	p := nodelog.NewPipeline(c)
	defer p.Close()
	if err := p.Read("stderr", r); err != nil || head == 0 || p.Stats().ByLevel["info"] == 0 {
		panic(fmt.Sprint("nothing was read: ", err))
	}
	return blocks
}

var (
	lineExpression  = regexp.MustCompile(`^(?:<\d>)?(debug|info|warn|error) +(\S+) (.{9}) +(\S+):(\d+) +(.*?) +\] (.*)$`)
	blockExpression = regexp.MustCompile(`^(Produced|Received) block (\w{16})\.\.\. #(\d+) @ (\S+) signed by (\S+) \[trxs: (\d+), lib: (\d+)`)
)

// expressions does the same with a bufio.Scanner and regular expressions, and keeps nothing.
func expressions(r io.Reader) (blocks int) {
	levels := map[string]int{}
	var head uint64
	in := bufio.NewScanner(r)
	for in.Scan() {
		line := lineExpression.FindSubmatch(in.Bytes())
		if line == nil {
			continue
		}
		levels[string(line[1])]++
		if block := blockExpression.FindSubmatch(line[7]); block != nil {
			n, _ := strconv.ParseUint(string(block[3]), 10, 32)
			blocks++
			head = max(head, n)
		}
	}
	if head == 0 || levels["info"] == 0 {
		panic("nothing was read")
	}
	return blocks
}

// writer costs nothing but what it takes to write a line: slog would do less for io.Discard.
type writer struct{}

func (writer) Write(b []byte) (int, error) { return len(b), nil }
