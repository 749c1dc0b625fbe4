// Package inspect prints block files and checks stores, for `roundtable reader print` and `reader check`.
package inspect

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
	"roundtable/node/reader/internal/pb/field"
)

// Summary describes a block in a file.
type Summary struct {
	Number       uint32    `json:"number"`
	ID           string    `json:"id"`
	Parent       string    `json:"parent"`
	LIB          uint32    `json:"lib"`
	Time         time.Time `json:"time"`
	Producer     string    `json:"producer"`     // unsanitized: escape it for a terminal
	Transactions int       `json:"transactions"` // excluding onblock
}

// Summaries yields a summary of each block in a file, and stops after an error.
func Summaries(r io.Reader) iter.Seq2[Summary, error] {
	return func(yield func(Summary, error) bool) {
		for b, err := range dbin.Blocks(r) {
			var s Summary
			if err == nil {
				s, err = summarize(b)
			}
			if !yield(s, err) || err != nil {
				return
			}
		}
	}
}

// summarize reads a payload's top-level fields, and checks that they match its envelope.
func summarize(b *block.Block) (Summary, error) {
	s := Summary{Number: b.Number(), ID: b.ID.String(), Parent: b.Parent.String(), LIB: b.LIB, Time: b.Time}
	var id, header, previous []byte
	err := eachBytesField(b.Payload, func(number protowire.Number, value []byte) {
		switch number {
		case field.Block_Id:
			id = value
		case field.Block_Header:
			header = value
		case field.Block_UnfilteredTransactions:
			s.Transactions++
		}
	})
	if err == nil {
		err = eachBytesField(header, func(number protowire.Number, value []byte) {
			switch number {
			case field.BlockHeader_Producer:
				s.Producer = string(value)
			case field.BlockHeader_Previous:
				previous = value
			}
		})
	}
	if err == nil && (string(id) != s.ID || string(previous) != s.Parent) {
		err = errors.New("its id or its parent differs from the envelope's")
	}
	if err != nil {
		return Summary{}, badPayload(b, err)
	}
	return s, nil
}

func badPayload(b *block.Block, err error) error {
	return fmt.Errorf("%w: the payload of block %d: %w", dbin.ErrDamaged, b.Number(), err)
}

func eachBytesField(data []byte, visit func(protowire.Number, []byte)) error {
	for len(data) > 0 {
		number, kind, n := protowire.ConsumeField(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		if kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(data)
			value, _ := protowire.ConsumeBytes(data[tag:])
			visit(number, value)
		}
		data = data[n:]
	}
	return nil
}

// Print writes a file's blocks as protobuf JSON, one per line: those with the given numbers, or all if none are given.
func Print(w io.Writer, r io.Reader, numbers []uint32) error {
	var line []byte
	var first, last uint32
	unseen := slices.Clone(numbers)
	for b, err := range dbin.Blocks(r) {
		if err != nil {
			return err
		}
		last = b.Number()
		if first == 0 {
			first = last
		}
		if len(numbers) > 0 && !slices.Contains(numbers, b.Number()) {
			continue
		}
		unseen = slices.DeleteFunc(unseen, func(number uint32) bool { return number == b.Number() })
		if line, err = block.AppendJSON(line[:0], b.Payload); err != nil {
			return badPayload(b, err)
		}
		line = append(line, '\n')
		if _, err := w.Write(line); err != nil {
			return err
		}
	}
	switch {
	case first == 0:
		return errors.New("the file has no blocks")
	case len(unseen) > 0 && first == last:
		return fmt.Errorf("block %d is not in the file, which has only block %d", unseen[0], first)
	case len(unseen) > 0:
		return fmt.Errorf("block %d is not in the file, which has blocks %d to %d", unseen[0], first, last)
	}
	return nil
}
