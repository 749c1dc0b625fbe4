package client

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"roundtable/api/wire"
)

// Response is a server's complete response.
type Response struct {
	Status int
	Body   []byte
	Server Server // the server that sent it

	Omitted wire.Omitted // what a list in Body leaves out

	retryAfter time.Duration
	uncertain  bool // an error from this response must match ErrUnknownOutcome
}

// Err returns nil if the status is 2xx. Otherwise the error is or wraps an *Error.
func (r *Response) Err() error {
	if e := r.apiError(); e != nil {
		return withOutcome(e, r.uncertain)
	}
	return nil
}

// Decode returns Err if that is not nil, and otherwise unmarshals the body into v.
func (r *Response) Decode(v any) error {
	if err := r.Err(); err != nil {
		return err
	}
	if err := json.Unmarshal(r.Body, v); err != nil {
		return withOutcome(fmt.Errorf("%w: %w", ErrBadResponse, err), r.uncertain)
	}
	return nil
}

func (r *Response) apiError() *Error {
	if r.Status >= http.StatusOK && r.Status < http.StatusMultipleChoices {
		return nil
	}
	e := &Error{Status: r.Status, Body: r.Body}
	var body wire.ErrorBody
	if json.Unmarshal(r.Body, &body) == nil && body.Error != nil && body.Error.Message != "" {
		e.Code = body.Error.Code
		e.Message = body.Error.Message
		e.Hint = body.Error.Hint
		e.Confirm = body.Error.Confirm
		e.Operation = body.Operation
	}
	return e
}
