package firehose

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"
	"golang.org/x/crypto/nacl/secretbox"

	"roundtable/node/reader/internal/block"
)

// position describes a client's chain: the blocks from start to tip that it has received and not undone.
type position struct {
	start uint32   // the first block's number; 0 if unknown, or once that block is final
	tip   block.ID // zero while the client has no block
	// final is the newest irreversible block at or below tip; zero if unknown. It identifies the chain. No reader may
	// undo it, not even one on an abandoned fork.
	final block.ID
}

func (p position) empty() bool { return p.tip == block.ID{} }

// next returns the number of the block that the client needs next.
func (p position) next() uint32 {
	if p.empty() {
		return p.start
	}
	return p.tip.Number() + 1
}

// advance moves the tip to b. final is the newest irreversible block of b's branch.
func (p *position) advance(b, final block.ID) {
	p.tip = b
	if b.Number() < final.Number() {
		final = b
	}
	if final.Number() > p.final.Number() {
		p.final = final
	}
}

func (p *position) retreat(parent block.ID) {
	p.tip = parent
	if parent.Number() < p.start {
		p.tip = block.ID{}
	}
}

// cursor holds the client's position after a response, and the id of the block sent.
type cursor struct {
	position
	block block.ID
	// undone means that the client has undone tip, but the cursor lacks the parent's id.
	undone    bool
	finalTime time.Time // zero if the cursor omits it
}

// Firehose's cursor is a line of text in one of three forms, sealed with a well-known key and nonce:
//
//	c1:STEP:BLOCK:FINAL       the head is BLOCK
//	c2:STEP:BLOCK:HEAD        BLOCK is final
//	c3:STEP:BLOCK:HEAD:FINAL
//
// A block is written as NUMBER:ID. Firehose only passes HEAD through, so we use it for data that the format has no
// field for. After an undo, HEAD is BLOCK's parent. While the client's first block is reversible, a dot and that
// block's number are appended to HEAD's id.
//
// The constants are those of streamingfast/bstream and streamingfast/opaque.
const (
	stepNew          = 1
	stepUndo         = 2
	stepIrreversible = 16
)

var (
	cursorKey = [32]byte{
		0x7b, 0xfc, 0xac, 0xee, 0x25, 0x74, 0x09, 0x09, 0x9e, 0xdd, 0x2b, 0xb6, 0xa4, 0x42, 0x63, 0x8b,
		0x55, 0x9a, 0x80, 0xbf, 0xbf, 0xc0, 0xb9, 0xac, 0xde, 0xa0, 0xd8, 0x34, 0x4b, 0x10, 0xeb, 0x00,
	}
	cursorNonce = [24]byte{
		0x26, 0x15, 0x54, 0xc4, 0x5a, 0xb9, 0xb7, 0x52, 0xab, 0xad, 0x4f, 0x19,
		0xc2, 0x42, 0x60, 0x57, 0x02, 0xd5, 0x5a, 0x0d, 0x91, 0x61, 0x6a, 0x1b,
	}
)

// cursorAfter returns the cursor to send with b. p must already reflect the step.
func (p position) cursorAfter(step Step, b block.Header) string {
	code := stepNew
	head := b.ID
	suffix := ""
	switch {
	case step == Undo:
		code = stepUndo
		head = b.Parent
	case b.ID == p.final:
		code |= stepIrreversible
	}
	if p.start > p.final.Number() {
		suffix = "." + strconv.Itoa(int(p.start))
	}
	if head == b.ID && suffix == "" {
		return seal(fmt.Sprintf("c1:%d:%s:%s", code, reference(b.ID), reference(p.final)))
	}
	return seal(fmt.Sprintf("c3:%d:%s:%s%s:%s", code, reference(b.ID), reference(head), suffix, reference(p.final)))
}

func reference(id block.ID) string { return strconv.Itoa(int(id.Number())) + ":" + id.String() }

func seal(text string) string {
	return base64.URLEncoding.EncodeToString(secretbox.Seal(nil, []byte(text), &cursorNonce, &cursorKey))
}

func unseal(sealed string) (string, bool) {
	raw, err := base64.URLEncoding.Strict().DecodeString(sealed)
	if err != nil {
		return "", false
	}
	text, ok := secretbox.Open(nil, raw, &cursorNonce, &cursorKey)
	return string(text), ok
}

func parseCursor(sealed string) (c cursor, err error) {
	if text, ok := unseal(sealed); ok {
		c, err = parseFirehoseCursor(text)
	} else {
		c, err = parseOldCursor(sealed)
	}
	if err == nil && c.next() < max(c.start, c.final.Number()+1, block.First) {
		err = errBadCursor()
	}
	return c, err
}

func parseFirehoseCursor(text string) (c cursor, err error) {
	parts := strings.Split(text, ":")
	var own, head, final []string
	switch form := parts[0]; {
	case form == "c1" && len(parts) == 6:
		own = parts[2:4]
		head = parts[2:4]
		final = parts[4:]
	case form == "c2" && len(parts) == 6:
		own = parts[2:4]
		head = parts[4:]
		final = parts[2:4]
	case form == "c3" && len(parts) == 8:
		own = parts[2:4]
		head = parts[4:6]
		final = parts[6:]
	default:
		return c, errBadCursor()
	}
	valid := true
	parse := func(number, text string) block.ID {
		id, err := block.ParseID(text)
		valid = valid && err == nil && number == strconv.Itoa(int(id.Number()))
		return id
	}
	headText, startText, hasStart := strings.Cut(head[1], ".")
	headID := parse(head[0], headText)
	c.block, c.final = parse(own[0], own[1]), parse(final[0], final[1])
	c.tip = c.block
	if hasStart {
		start, err := strconv.ParseUint(startText, 10, 32)
		c.start = uint32(start)
		valid = valid && err == nil
	}
	switch step, _ := strconv.Atoi(parts[1]); {
	case step == stepUndo && headID.Number()+1 == c.block.Number():
		c.retreat(headID)
	case step == stepUndo:
		c.undone = true
	case step != stepNew && step != stepIrreversible && step != stepNew|stepIrreversible:
		valid = false
	case c.final.Number() > c.block.Number():
		c.final = c.block
	}
	if !valid {
		return cursor{}, errBadCursor()
	}
	return c, nil
}

func errBadCursor() error {
	return errorf(connect.CodeInvalidArgument, "the cursor is damaged or is not from a Firehose server of an Antelope "+
		"chain: send one exactly as you received it, or omit it and set start_block_num")
}
