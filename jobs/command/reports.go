package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/private"
	"roundtable/internal/redact"
	"roundtable/jobs/runner"
)

// reports parses the JSON report lines in a command's stdout. No line ever stops the program, which may be halfway
// through its work.
type reports struct {
	attempt runner.Attempt
	lines   int
	result  runner.Result // from the line that ended the attempt
	refused error         // error for the first rejected report; it fails the attempt, and later reports are dropped
	warned  bool
}

// line handles one line of stdout. Anything but a report is ordinary output, such as an API response.
func (r *reports) line(text []byte, truncated bool) error {
	r.lines++
	text = bytes.TrimSpace(text)
	if !bytes.HasPrefix(text, []byte("{")) || r.refused != nil {
		return nil //nolint:nilerr // a rejected report fails the attempt only after the program exits
	}
	w, err := r.parse(text, truncated)
	if err != nil {
		if !r.warned { // helps to debug a mistyped report
			r.warned = true
			r.attempt.Log(private.NewOutput(fmt.Sprintf("[line %d of stdout is not a report: %v]\n", r.lines, err)))
		}
		return nil
	}
	if err := r.attempt.Report(w); err != nil {
		r.refused = fmt.Errorf("the report on line %d of stdout is not valid: %w%s", r.lines, err, runner.SeeLogs)
		return nil
	}
	switch {
	case w.Final:
		r.result = runner.Result{End: fsm.EndFinal, Text: publicReason(w.Message)}
	case w.Later:
		r.result = runner.Result{End: fsm.EndLater, Text: publicReason(w.Message), Works: true}
	case w.Error != "":
		r.result = runner.Result{End: fsm.EndError, Text: publicReason(w.Error)}
	}
	return nil
}

const maxReasonBytes = 400

// publicReason shortens a message or an error that the program has reported for everybody to read.
func publicReason(text string) string {
	text = redact.Text(text) // first, since half a private key is not recognizable
	return strings.ToValidUTF8(text[:min(len(text), maxReasonBytes)], "?")
}

func (r *reports) parse(text []byte, truncated bool) (w wire.WorkReport, err error) {
	switch {
	case truncated:
		return w, fmt.Errorf("it is longer than %d KiB", maxLineBytes>>10)
	case r.result.End != "":
		return w, fmt.Errorf("it comes after a report that ended the attempt with %s", r.result.End)
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&w)
	switch wrong, isWrong := errors.AsType[*json.UnmarshalTypeError](err); {
	case isWrong:
		return w, fmt.Errorf("%s cannot be a %s", wrong.Field, wrong.Value)
	case err == nil && decoder.InputOffset() != int64(len(text)):
		return w, errors.New("it has text after the JSON object")
	case err == nil && w.Cursor != 0 && r.attempt.Work.To == 0:
		return w, errors.New("it has a cursor, but the job has no range")
	}
	return w, err
}

// finalResult returns the attempt's result. err is why the program failed, if it did.
func (r *reports) finalResult(err error) runner.Result {
	switch {
	case r.refused != nil:
		return runner.Failed(r.refused)
	case err != nil && r.result.End == fsm.EndError:
		return runner.Failed(fmt.Errorf("%s; %w", r.result.Text, err))
	case err != nil:
		return runner.Failed(err)
	}
	r.result.End = cmp.Or(r.result.End, fsm.EndFinal)
	return r.result
}
