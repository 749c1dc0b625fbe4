package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/manager/internal/jobs/runner"
	"roundtable/node"
)

// reports reads the reports in a command's stdout.
type reports struct {
	pass   func(wire.WorkReport) error
	lines  int
	result runner.Result // from the line that ended the attempt
}

// line takes one line of stdout. One that does not begin with a brace is plain output.
func (r *reports) line(text []byte, cut bool) error {
	r.lines++
	if text = bytes.TrimSpace(text); !bytes.HasPrefix(text, []byte("{")) {
		return nil
	}
	if err := r.report(text, cut); err != nil {
		return fmt.Errorf("the report on line %d of stdout is not valid: %s", r.lines, node.Mask(err.Error()))
	}
	return nil
}

func (r *reports) report(text []byte, cut bool) error {
	switch {
	case cut:
		return fmt.Errorf("it is longer than %d KiB", maxLine>>10)
	case r.result.End != "":
		return fmt.Errorf("it follows the one with %s", r.result.End)
	}
	var w wire.WorkReport
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&w)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%s cannot be a %s", wrong.Field, wrong.Value)
	}
	if err != nil {
		return fmt.Errorf("%w; print other JSON on stderr", err)
	}
	if decoder.InputOffset() != int64(len(text)) {
		return errors.New("it has text after the JSON object")
	}
	w.Message, w.Error = node.Mask(w.Message), node.Mask(w.Error)
	if err := r.pass(w); err != nil {
		return err
	}
	switch {
	case w.Final:
		r.result.End = fsm.EndFinal
	case w.Later:
		r.result.End = fsm.EndLater
	case w.Error != "":
		r.result.End = fsm.EndError
	default:
		return nil
	}
	r.result.Text = cmp.Or(w.Error, w.Message)
	return nil
}
