package deepmind

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unique"
)

// Catalog holds the ABIs that a Decoder's saved states refer to. They are stored separately, length-prefixed, so that
// each is written only once. The zero Catalog is empty.
type Catalog struct {
	abis    []unique.Handle[string]
	numbers map[unique.Handle[string]]int // 1-based
	used    map[int]bool                  // ABIs used by the last saved state

	size, usedSize int
}

// ReadCatalog reads the data that Save wrote to its abis writer.
func ReadCatalog(r io.Reader) (*Catalog, error) {
	c := new(Catalog)
	in := bufio.NewReader(r)
	for buffer := make([]byte, maxABISize); ; {
		size, err := binary.ReadUvarint(in)
		switch {
		case errors.Is(err, io.EOF):
			return c, nil
		case err == nil && size > maxABISize:
			err = fmt.Errorf("an ABI has %d bytes", size)
		case err == nil:
			_, err = io.ReadFull(in, buffer[:size])
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errStateDamaged, err)
		}
		c.add(unique.Make(string(buffer[:size])))
	}
}

// Wasteful reports whether so many ABIs are obsolete that the next state should start a new catalog.
func (c *Catalog) Wasteful() bool {
	const tolerated = 16 << 20
	return c.used != nil && c.size-c.usedSize > c.usedSize/4+tolerated
}

func (c *Catalog) add(raw unique.Handle[string]) {
	if c.numbers == nil {
		c.numbers = map[unique.Handle[string]]int{}
	}
	c.abis, c.size = append(c.abis, raw), c.size+len(raw.Value())
	c.numbers[raw] = len(c.abis)
}

func (c *Catalog) startCount() {
	c.used = map[int]bool{}
	c.usedSize = 0
}

// use returns an ABI's number, and writes the ABI if it is new.
func (c *Catalog) use(raw unique.Handle[string], out *bufio.Writer) int {
	text := raw.Value()
	if c.numbers[raw] == 0 {
		c.add(raw)
		_, _ = out.Write(binary.AppendUvarint(out.AvailableBuffer(), uint64(len(text))))
		_, _ = out.WriteString(text)
	}
	number := c.numbers[raw]
	if !c.used[number] {
		c.used[number], c.usedSize = true, c.usedSize+len(text)
	}
	return number
}
