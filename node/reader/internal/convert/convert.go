// Package convert turns recorded or piped deep-mind output into files and text, without a cluster.
package convert

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

const (
	progressInterval = 200 * time.Millisecond
	// readAhead is how many blocks the decoder may run ahead of the outputs.
	readAhead = 8
	// throttleInterval is the number of blocks between upload backlog checks.
	throttleInterval = 100
)

// Options select the blocks and the outputs. With no output, the input is only checked.
type Options struct {
	Name        string // name of the input, for messages
	Start, Stop uint32 // 0: no limit

	JSON io.Writer // gets each accepted block as a line of JSON
	Fire io.Writer // gets the lines that firehose-core reads

	Store     string   // store URL for the block files; empty = write no files
	Env       []string // its credentials
	WorkDir   string   // holds blocks that are not yet bundled; a later run resumes from there
	Suffix    string
	OneBlocks bool

	// Grace is how long reading continues after the context ends. Ctrl-C also stops a nodeos at the other end of a
	// pipe. The blocks that it prints during shutdown are never printed again, so they must be read now.
	Grace time.Duration
	// Progress, if set, is called several times a second, on the caller's goroutine.
	Progress func(Summary)
}

// Summary describes a conversion so far. A block number of 0 means none.
type Summary struct {
	Lines, Bytes int64  // size of the decompressed input
	Blocks       int64  // blocks read from Start to Stop, including duplicates and forks
	First, Last  uint32 // the lowest and the highest of those blocks
	Final        uint32 // the last of those blocks that is irreversible

	Uploaded   uint32 // the last block of the highest bundle in the store
	Waiting    int    // files that have not reached the store
	StoreError error  // from the last attempt to upload to the store or search it

	Warnings    []string // only ever appended to
	Interrupted bool     // the context ended before the input did
}

// Error is a failure with a remedy.
type Error struct {
	Err  error
	Hint string
}

// Error returns the cause's message.
func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

func errorf(hint, format string, args ...any) error { return &Error{fmt.Errorf(format, args...), hint} }

type conversion struct {
	Options
	summary Summary
	text    textOutput
	files   *fileOutput // nil without a store
	seen    coverage
	chain   finality // used only without a store
}

// Run converts until the input ends, the stop block is irreversible or ctx ends. Blocks before an error are still
// written. A blocked Read may outlive the call, until the caller closes r or exits.
func Run(ctx context.Context, r io.Reader, o Options) (Summary, error) {
	c := &conversion{Options: o, text: textOutput{json: o.JSON, fire: o.Fire}}
	if o.Store != "" {
		var err error
		if c.files, err = openFiles(ctx, o); err != nil {
			return Summary{}, err
		}
		defer c.files.close()
	}
	err := c.read(ctx, r)
	if c.files != nil {
		if finishErr := c.await(func() error { return c.files.finish(ctx) }); finishErr != nil {
			if err != nil {
				c.warn("%v", err)
			}
			err = finishErr
		}
	}
	if err == nil {
		err = c.checkResult()
	}
	if err == nil && c.files != nil {
		err = c.checkBundles(ctx)
	}
	if err == nil && c.files != nil && c.stopped() {
		err = c.files.discard()
	}
	return c.summarize(), err
}

func (c *conversion) read(ctx context.Context, r io.Reader) error {
	in := startInput(r, c.Name)
	defer in.stop()
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	interrupt := ctx.Done()
	graceOver := (<-chan time.Time)(nil)
	for !c.stopped() {
		select {
		case <-ticker.C:
			c.report()
		case <-interrupt:
			c.summary.Interrupted = true
			interrupt = nil
			graceOver = time.After(c.Grace)
		case <-graceOver:
			return nil
		case next := <-in.items:
			c.summary.Lines = next.lines
			c.summary.Bytes = next.bytes
			if next.warning != "" {
				c.warn("%s", next.warning)
			}
			if next.block == nil {
				return c.endOfInput(ctx, next)
			}
			if err := c.write(ctx, next.block); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *conversion) endOfInput(ctx context.Context, last item) error {
	c.summary.Interrupted = ctx.Err() != nil
	if !c.summary.Interrupted {
		return last.err
	}
	if last.err != nil { // the writer was probably interrupted too
		c.warn("%v", last.err)
	}
	return nil
}

func (c *conversion) write(ctx context.Context, b *block.Block) error {
	number := b.Number()
	if gap, ok := c.seen.add(number); ok && gap.overlaps(c.Start, c.Stop) {
		c.warn("the input skips %s", gap)
	}
	s, wanted := &c.summary, span{number, number}.overlaps(c.Start, c.Stop)
	if c.files != nil { // the archive also needs blocks after the stop block, to establish finality
		if err := c.writeFiles(ctx, b, wanted && s.Blocks == 0); err != nil {
			return err
		}
	} else if err := c.chain.add(b.Header); err != nil {
		return errorf("convert each chain's deep-mind output separately", "%s mixes two chains: %w", c.Name, err)
	}
	s.Final = max(s.Final, min(b.LIB, number))
	if !wanted {
		return nil
	}
	s.Blocks++
	if s.First == 0 || number < s.First {
		s.First = number
	}
	s.Last = max(s.Last, number)
	return c.text.write(b)
}

func (c *conversion) writeFiles(ctx context.Context, b *block.Block, first bool) error {
	priorBlocks := c.files.priorBlocks
	// With a start block, the blocks below those of an earlier run for this range are a gap.
	fillsGap := c.Start != 0 && priorBlocks.overlaps(c.Start, c.Stop)
	switch {
	case first && b.Number() < priorBlocks.first && !fillsGap:
		return errorf("choose another --work-dir for this range, or delete that folder",
			"%s begins at block %d, but the earlier run recorded in %s began at block %d",
			c.Name, b.Number(), c.WorkDir, priorBlocks.first)
	case first && b.Number() <= priorBlocks.last:
		c.warn("skipping %s, which an earlier run has converted (its state is in %s)", priorBlocks, c.WorkDir)
	}
	if b.Number()%throttleInterval == 0 {
		if err := c.await(func() error { return c.files.throttle(ctx) }); err != nil {
			return err
		}
	}
	return c.files.append(b)
}

// stopped reports whether the stop block is irreversible.
func (c *conversion) stopped() bool { return c.Stop != 0 && c.summary.Final >= c.Stop }

// gaps returns the missing blocks. In a store, an earlier run or another reader may have left more gaps or filled ours.
func (c *conversion) gaps() []span {
	gaps := c.seen.gaps
	if c.files != nil {
		gaps = c.files.gaps()
	}
	var wanted []span
	for _, gap := range gaps {
		if gap.overlaps(c.Start, c.Stop) {
			wanted = append(wanted, gap)
		}
	}
	return wanted
}

// checkResult reports requested blocks that are missing from the output.
func (c *conversion) checkResult() error {
	if gaps := c.gaps(); len(gaps) > 0 {
		hint := "let nodeos replay these blocks from an earlier snapshot, and convert its output too"
		if c.files != nil {
			hint += ". To continue without those blocks, delete " + c.WorkDir
		}
		return errorf(hint, "there is a gap: %s", listSpans(gaps))
	}
	switch s, seen := c.summary, c.seen.all; {
	case s.Interrupted:
	case seen.last == 0:
		c.warn("%s contains no accepted blocks", c.Name)
	case s.Blocks == 0:
		return errorf("check --start-block and --stop-block", "no block is in the range: %s contains %s", c.Name, seen)
	case c.Start != 0 && seen.first > max(c.Start, block.First) && c.files == nil:
		return errorf("start nodeos from an earlier snapshot, or raise --start-block",
			"%s begins at block %d, after the start block %d", c.Name, seen.first, c.Start)
	case seen.last < c.Stop:
		return errorf("let nodeos run longer, or lower --stop-block",
			"%s ends at block %d, before the stop block %d", c.Name, seen.last, c.Stop)
	case s.Final < c.Stop:
		c.warn("%s ends before the stop block %d is irreversible", c.Name, c.Stop)
	}
	return nil
}

// checkBundles fails unless all complete bundles in the range are stored. It merges the partial bundles at each end
// with those of adjacent ranges.
func (c *conversion) checkBundles(ctx context.Context) error {
	if last := max(dbin.Base(c.Stop+1), 1) - 1; c.Stop != 0 && c.summary.Final < last && last >= c.Start {
		return errorf("run this again, and let nodeos run until the stop block is irreversible",
			"the bundles up to block %d are not complete: %s ends before that block is irreversible", last, c.Name)
	}
	var sharedBundles []uint32
	if first, _ := dbin.Bounds(c.Start); first < c.Start {
		sharedBundles = append(sharedBundles, first)
	}
	if first, last := dbin.Bounds(c.Stop); c.Stop != 0 && last > c.Stop && !slices.Contains(sharedBundles, first) {
		sharedBundles = append(sharedBundles, first)
	}
	for _, sharedBundle := range sharedBundles {
		if c.summary.Interrupted {
			break
		}
		joined, err := c.files.archive.Join(ctx, sharedBundle)
		if err != nil {
			return c.files.uploadError(err)
		}
		if first, last := dbin.Bounds(sharedBundle); !joined {
			c.warn("the range covers only part of %s, so that bundle is missing until another run converts the rest",
				span{first, last})
		}
	}
	return nil
}

// await reports progress while f runs.
func (c *conversion) await(f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-ticker.C:
			c.report()
		}
	}
}

func (c *conversion) warn(format string, args ...any) {
	c.summary.Warnings = append(c.summary.Warnings, fmt.Sprintf(format, args...))
}

func (c *conversion) report() {
	if c.Progress != nil {
		c.Progress(c.summarize())
	}
}

func (c *conversion) summarize() Summary {
	s := c.summary
	s.Final = min(s.Final, s.Last)
	if s.Final < s.First {
		s.Final = 0
	}
	if c.files != nil {
		status := c.files.archive.Status()
		s.Uploaded = status.Uploaded
		s.Waiting = status.SpooledFiles
		s.StoreError = status.StoreError
	}
	return s
}
