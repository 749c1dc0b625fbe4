package main

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"roundtable/backup/store"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/node/reader"
)

// progressLineInterval is the interval between progress lines in a log.
const progressLineInterval = 10 * time.Second

// readerProgress shows a conversion's progress on stderr. It wraps the input to count the bytes read.
type readerProgress struct {
	in       io.Reader
	size     int64 // 0 if unknown
	consumed atomic.Int64

	con         *console
	display     *term.Progress
	quiet       bool // hide progress, because blocks go to the same terminal
	began, last time.Time
	warnings    int // how many were printed
	storeError  string
}

func newReaderProgress(con *console, in io.Reader, size int64, printsBlocks bool) *readerProgress {
	display := con.err.Progress()
	return &readerProgress{
		in: in, size: size, con: con, display: display, began: con.now(), last: con.now(),
		quiet: printsBlocks && display.Live() && con.out.Width > 0,
	}
}

func (p *readerProgress) Read(b []byte) (int, error) {
	n, err := p.in.Read(b)
	p.consumed.Add(int64(n))
	return n, err
}

func (p *readerProgress) show(s reader.ConvertSummary) {
	p.printWarnings(s)
	if s.StoreError != nil && s.StoreError.Error() != p.storeError {
		p.storeError = s.StoreError.Error()
		p.display.Keep("warning: an upload failed and is being retried: %s", p.storeError)
	}
	if p.quiet || (!p.display.Live() && p.con.now().Sub(p.last) < progressLineInterval) {
		return
	}
	p.last = p.con.now()
	text := view.Size(p.consumed.Load()) + " read"
	if s.Last != 0 {
		text = fmt.Sprintf("block %d, %s", s.Last, text)
	}
	if s.Waiting > 0 {
		text += ", " + view.Plural(s.Waiting, "file") + " to upload"
	}
	if p.size > 0 {
		text = term.Bar(int(100*p.consumed.Load()/p.size)) + "  " + text
	}
	p.display.Show(text)
}

func (p *readerProgress) printWarnings(s reader.ConvertSummary) {
	for ; p.warnings < len(s.Warnings); p.warnings++ {
		p.display.Keep("warning: %s", s.Warnings[p.warnings])
	}
}

// finish prints the summary. out is the value of --out.
func (p *readerProgress) finish(s reader.ConvertSummary, out string) {
	p.display.Clear()
	p.printWarnings(s)
	if s.Blocks == 0 {
		return
	}
	final := "none is irreversible"
	if s.Final != 0 {
		final = fmt.Sprintf("irreversible up to %d", s.Final)
	}
	p.con.err.Line("Decoded %s (%d to %d, %s) from %s (%s) in %.1f s.", view.Plural(int(s.Blocks), "block"),
		s.First, s.Last, final, view.Plural(int(s.Lines), "line"), view.Size(s.Bytes), p.con.now().Sub(p.began).Seconds())
	if isURL(out) {
		out = store.Mask(out)
	}
	switch {
	case out == "" || s.Waiting > 0: // pending uploads are reported by the error
	case s.Uploaded == 0:
		p.con.err.Line("No bundle of 100 irreversible blocks is complete: the blocks are under one-blocks/ in %s.", out)
	case s.Uploaded < s.Last:
		p.con.err.Line("The bundles in %s reach block %d. Blocks that do not fill a bundle are in one-blocks/.",
			out, s.Uploaded)
	default:
		p.con.err.Line("The bundles in %s reach block %d.", out, s.Uploaded)
	}
}
