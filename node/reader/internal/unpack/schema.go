package unpack

import (
	"fmt"
	"math"
	"math/bits"
	"time"

	"roundtable/node/reader/internal/pb/field"
)

type valueKind uint8

const (
	asUint16 valueKind = iota
	asUint32
	asUint64
	asInt64
	asBool
	asString
	asTime
	asMessage
	asPermission // a message with converter.permissionID as its id
	asStrings
	asMessages
)

// property maps a member of a JSON object to a field.
type property struct {
	key    string
	field  Field
	kind   valueKind
	schema schema // set for a message
}

// schema lists an object's properties in nodeos' order. Input in that order parses fastest, but any order works. Every
// property is required: none defaults to zero. Other members are ignored.
type schema []property

// converter turns JSON into fields according to a schema.
type converter struct {
	scanner
	w            *Writer
	permissionID uint64
}

func (c *converter) object(properties schema) {
	c.expect('{')
	var seen uint64
	next := 0
	for n := 0; c.more(n, '}'); n++ {
		i := c.key(properties, next)
		switch {
		case i < 0:
			c.skip(0)
		case seen&(1<<i) != 0:
			c.fail(fmt.Errorf("%q is given twice", properties[i].key))
		default:
			seen |= 1 << i
			next = i + 1
			c.value(&properties[i])
		}
	}
	if i := bits.TrailingZeros64(^seen); i < len(properties) && c.err == nil {
		c.fail(fmt.Errorf("%q is missing", properties[i].key))
	}
}

// key reads a key with its colon, and returns the index of its property or -1.
func (c *converter) key(properties schema, likely int) int {
	if likely < len(properties) {
		before := c.text
		if c.acceptText(`"`) && c.acceptText(properties[likely].key) && c.acceptText(`":`) {
			return likely
		}
		c.text = before
	}
	key := c.string()
	c.expect(':')
	for i := range properties {
		if properties[i].key == string(key) {
			return i
		}
	}
	return -1
}

func (c *converter) value(p *property) {
	w := c.w
	switch p.kind {
	case asUint16:
		w.Uint(p.field, c.uint(math.MaxUint16))
	case asUint32:
		w.Uint(p.field, c.uint(math.MaxUint32))
	case asUint64:
		w.Uint(p.field, c.uint(math.MaxUint64))
	case asInt64:
		w.Int(p.field, c.int())
	case asBool:
		w.Bool(p.field, c.bool())
	case asString:
		w.Text(p.field, c.string())
	case asTime:
		w.Time(p.field, c.time())
	case asMessage, asPermission:
		c.message(p)
	case asStrings, asMessages:
		c.expect('[')
		for n := 0; c.more(n, ']'); n++ {
			if p.kind == asMessages {
				c.message(p)
			} else {
				w.TextElement(p.field, c.string())
			}
		}
	}
}

func (c *converter) message(p *property) {
	start := c.w.Begin(p.field)
	c.object(p.schema)
	if p.kind == asPermission {
		c.w.Uint(field.PermissionObject_Id, c.permissionID)
	}
	c.w.End(start)
}

func (c *converter) time() time.Time {
	t, err := time.Parse("2006-01-02T15:04:05", string(c.string())) // also accepts fractional seconds
	if err != nil {
		c.fail(err)
	}
	return t
}
