package main

import (
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/node/reader"
)

// deepMind returns the empty blocks 98 to 301, as made up by readertest.Chain.
func deepMind(t *testing.T) string {
	unpacked, err := gzip.NewReader(strings.NewReader(readFile(t, "testdata/reader.dmlog.gz")))
	must(t, err)
	text, err := io.ReadAll(unpacked)
	must(t, err)
	return string(text)
}

func TestReaderCommands(t *testing.T) {
	dir, lines := t.TempDir(), deepMind(t)
	t.Setenv("XDG_CACHE_HOME", dir+"/cache")
	var transcript strings.Builder
	// It shows the beginning of the output, with DIR in place of the folder.
	try := func(stdin, line string) {
		code, out, errs := commandWithInput(stdin, strings.Fields("reader "+strings.ReplaceAll(line, "DIR", dir))...)
		fmt.Fprintf(&transcript, "$ roundtable reader %s\n", line)
		const shown = 16
		all := strings.SplitAfter(out, "\n")
		for _, l := range all[:min(len(all)-1, shown)] {
			fmt.Fprintf(&transcript, "%.160s\n", strings.TrimSuffix(l, "\n"))
		}
		if len(all)-1 > shown {
			fmt.Fprintf(&transcript, "(%d lines)\n", len(all)-1)
		}
		for l := range strings.Lines(errs) {
			transcript.WriteString("stderr: " + l)
		}
		fmt.Fprintf(&transcript, "exit %d\n\n", code)
	}
	try("", "testdata/reader.dmlog.gz")
	try("", "testdata/reader.dmlog.gz --out DIR/blocks#1 --suffix bp_1")
	try(lines, "- --json --start-block 100 --stop-block 101")
	try(lines, "- --fire --stop-block 99 --out file://DIR/url?create_dir=true --one-blocks")
	try(lines[:len(lines)-100], "-")
	try(lines+"DMLOG \x1b[2J\n", "-")
	try(lines+"DMLOG DEEP_MIND_VERSION spring 9 0\n", "-")
	try("info  nodeos started\n", "-")
	for _, line := range []string{
		"--json", "DIR/missing", "DIR", "- --json --fire", "- --one-blocks", "- --out=", "- --out DIR --suffix bp-1",
		"- --start-block 5 --stop-block 4", "- --stop-block 1", "- --out ftp://host", "- --out testdata/reader.dmlog.gz",
		"- --out DIR --env-file DIR/missing", "0000000100.dbin.zst", "check DIR/missing",
	} {
		try("", line)
	}

	first := "DIR/blocks#1/merged-blocks/0000000100.dbin.zst"
	try("", "print "+first)
	try("", "print "+first+" --json")
	try("", "print "+first+" --block 150")
	try("", "print "+first+" --block 250")
	try("", "print "+first+" --block last")
	one, err := filepath.Glob(dir + "/blocks#1/one-blocks/0000000301-*-299-bp_1.dbin.zst")
	if err != nil || len(one) != 1 {
		t.Fatalf("one-block files: %v, %v", one, err)
	}
	try(readFile(t, one[0]), "print - -o json")
	try(readFile(t, one[0]), "print - --block 5")
	try("", "print testdata/reader.dmlog.gz")
	try("", "check DIR/blocks#1")
	try("", "check DIR/blocks#1 --list-only")
	try("", "check DIR/blocks#1 --stop-block 400 -o json")
	try("", "check DIR")
	writeFile(t, strings.Replace(first, "DIR", dir, 1), "")
	try("", "check DIR/blocks#1")
	golden(t, "reader", strings.ReplaceAll(transcript.String(), dir, "DIR"))
}

// An interrupt ends the command although stdin stays open, and the blocks so far are in the store.
func TestReaderInterrupted(t *testing.T) {
	dir := t.TempDir()
	stdin, nodeos := io.Pipe()
	defer func() { _ = stdin.Close() }()
	out, errs, ended := newLines(), newLines(), make(chan int)
	go func() {
		ended <- run([]string{"reader", "-", "--fire", "--out", dir},
			machine{stdin: stdin, stdout: out, stderr: errs, getenv: os.Getenv, now: time.Now})
	}()
	_, err := io.WriteString(nodeos, deepMind(t))
	must(t, err)
	out.await(t, "FIRE BLOCK 301 ")
	must(t, syscall.Kill(os.Getpid(), syscall.SIGINT))
	if code := <-ended; code != exit.OK || !strings.Contains(errs.String(), "reach block 299") {
		t.Errorf("exit %d: %s", code, errs)
	}
	if files, _ := filepath.Glob(dir + "/one-blocks/000000030[01]-*"); len(files) != 2 {
		t.Errorf("the last blocks: %v", files)
	}
}

func TestReaderProgressInALog(t *testing.T) {
	var errs strings.Builder
	now := testNow
	con := &console{machine: machine{now: func() time.Time { return now }}}
	con.err = &term.Printer{Writer: &errs, Now: con.now}
	p := newReaderProgress(con, strings.NewReader("half"), 8, true)
	_, err := io.ReadAll(p)
	must(t, err)
	for last := range uint32(12) {
		p.show(reader.ConvertSummary{Last: last, Waiting: 2, Warnings: []string{"once"}, StoreError: io.ErrClosedPipe})
		now = now.Add(time.Second)
	}
	want := "warning: once\nwarning: an upload failed and is being retried: io: read/write on closed pipe\n" +
		term.Bar(50) + "  block 10, 4 B read, 2 files to upload\n"
	if errs.String() != want {
		t.Errorf("got:\n%swant:\n%s", &errs, want)
	}
}
