package convert

import (
	"encoding/base64"
	"fmt"
	"io"

	"roundtable/node/reader/internal/block"
)

// textOutput prints each block in a single Write, so that consumers get it immediately.
type textOutput struct {
	json, fire  io.Writer
	initPrinted bool // FIRE INIT has been printed
	line        []byte
}

func (t *textOutput) write(b *block.Block) (err error) {
	if t.json != nil {
		if t.line, err = block.AppendJSON(t.line[:0], b.Payload); err != nil {
			return fmt.Errorf("block %d: %w", b.Number(), err)
		}
		if err := t.flush(t.json); err != nil {
			return err
		}
	}
	if t.fire == nil {
		return nil
	}
	t.line = t.line[:0]
	if !t.initPrinted {
		t.line = append(t.line, "FIRE INIT 3.0 "+block.Type+"\n"...)
		t.initPrinted = true
	}
	t.line = fmt.Appendf(t.line, "FIRE BLOCK %d %s %d %s %d %d ",
		b.Number(), b.ID, b.Parent.Number(), b.Parent, b.LIB, b.Time.UnixNano())
	t.line = base64.StdEncoding.AppendEncode(t.line, b.Payload)
	return t.flush(t.fire)
}

func (t *textOutput) flush(w io.Writer) error {
	t.line = append(t.line, '\n')
	if _, err := w.Write(t.line); err != nil {
		return fmt.Errorf("the output was not written: %w", err)
	}
	return nil
}
