package unpack

import (
	"errors"
	"fmt"

	"roundtable/node/reader/internal/pb/field"
)

// Exception is an encoded Exception message, or nil if there is none.
type Exception []byte

// Exception reads an fc::exception. It omits the host, thread and time of each log message, which differ between
// nodes. Unlike the other conversions it allocates, which is fine because blocks rarely contain failures.
func (r *Reader) Exception() Exception {
	w := Writer{Buf: make([]byte, 0, 512)}
	w.Int(field.Exception_Code, int64(int32(r.Int64())))
	w.Text(field.Exception_Name, r.Bytes())
	w.Text(field.Exception_Message, r.Bytes())
	for range r.each(1) {
		if err := logMessage(&w, r.variant(0)); err != nil {
			r.Fail(wrapError("log message of an exception", err))
		}
	}
	if r.err != nil {
		return nil
	}
	return w.Buf
}

// Write writes the exception, if there is one, as field f.
func (e Exception) Write(w *Writer, f Field) {
	if e != nil {
		w.Element(f, e)
	}
}

func logMessage(w *Writer, v variant) error {
	if v.kind != variantObject {
		return errors.New("it is not an object")
	}
	message := object{members: v.members()}
	context := object{members: message.require("context", variantObject).members()}

	start := w.Begin(field.Exception_Stack)
	inner := w.Begin(field.LogMessage_Context)
	w.Text(field.LogContext_Level, context.text("level"))
	w.Text(field.LogContext_File, context.text("file"))
	line := NewReader(context.require("line", variantUint).content)
	w.Int(field.LogContext_Line, int64(int32(line.Uint64())))
	w.Text(field.LogContext_Method, context.text("method"))
	w.End(inner)

	w.Text(field.LogMessage_Format, message.text("format"))
	if data := message.find("data"); data.kind != variantNull {
		inner = w.Begin(field.LogMessage_Data)
		w.Buf = data.appendJSON(w.Buf)
		w.End(inner)
	}
	w.End(start)

	if message.err != nil {
		return message.err
	}
	return wrapError("context", context.err)
}

// object looks up members and records the first missing one.
type object struct {
	members []member
	err     error
}

// find returns the value of a member, or null.
func (o *object) find(key string) variant {
	for _, m := range o.members {
		if string(m.key) == key {
			return m.value
		}
	}
	return variant{}
}

func (o *object) require(key string, kind variantKind) variant {
	if v := o.find(key); v.kind == kind {
		return v
	}
	if o.err == nil {
		o.err = fmt.Errorf("%q is missing or has the wrong type", key)
	}
	return variant{}
}

func (o *object) text(key string) []byte {
	r := NewReader(o.require(key, variantString).content)
	return r.Bytes()
}
