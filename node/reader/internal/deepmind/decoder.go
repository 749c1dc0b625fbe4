package deepmind

import (
	"errors"
	"io"

	"roundtable/node/reader/internal/block"
)

// Decoder collects the lines of one block after another.
type Decoder struct{}

// NewDecoder returns a Decoder for output that begins with a start of nodeos.
func NewDecoder() *Decoder { return &Decoder{} }

// Decode takes the next line, and returns a block if the line accepts one.
func (d *Decoder) Decode(line []byte) (*block.Block, error) { return nil, errors.ErrUnsupported }

// Open reports whether a block has been started and not accepted.
func (d *Decoder) Open() (number uint32, open bool) { return 0, false }

// Save writes the state that Load needs to go on with the next line.
func (d *Decoder) Save(w io.Writer) error { return errors.ErrUnsupported }

// Load returns the Decoder that Save wrote.
func Load(r io.Reader) (*Decoder, error) { return nil, errors.ErrUnsupported }
