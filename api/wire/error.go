package wire

// Error describes a failed request.
type Error struct {
	Status    int    `json:"-"`    // the HTTP status
	Code      string `json:"code"` // stable: a Code constant, an fsm.Refusal's Rule, or "operation.<outcome>"
	Message   string `json:"message"`
	Hint      string `json:"hint,omitempty"`
	Operation string `json:"-"` // id of the operation that failed, if any; sent in ErrorBody

	// Confirm is set with CodeDropsSettings. As the query parameter "confirm", it allows the drops that Message lists.
	Confirm string `json:"confirm,omitempty"`
}

// ConfirmAny lets a request drop any settings, in place of an Error.Confirm.
const ConfirmAny = "yes"

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// ErrorBody is the body of an error response.
type ErrorBody struct {
	Error     *Error `json:"error"`
	Operation string `json:"operation,omitempty"`
}

// Values of Error.Code, described in docs/reference/errors.md.
const (
	CodeBadInput          = "bad_input"
	CodeBadRequest        = "bad_request"
	CodeClosing           = "closing"
	CodeCrossOrigin       = "cross_origin"
	CodeDropsSettings     = "drops_settings"
	CodeForbidden         = "forbidden"
	CodeInternal          = "internal"
	CodeJoinHost          = "join.host"
	CodeJoinNoCA          = "join.no_ca"
	CodeJoinPlain         = "join.plain"
	CodeLagging           = "lagging"
	CodeLeaderTransfer    = "leader.transfer"
	CodeMemberQuorum      = "member.quorum"
	CodeMemberUnreachable = "member.unreachable"
	CodeNoLeader          = "no_leader"
	CodeRateLimited       = "rate_limited"
	CodeNotImplemented    = "not_implemented"
	CodeRemoved           = "removed"
	CodeShownBefore       = "shown_before"
	CodeStalled           = "stalled"
	CodeStarting          = "starting"
	CodeTimeout           = "timeout"
	CodeTooLarge          = "too_large"
	CodeTooManyStreams    = "too_many_streams"
	CodeTooSlow           = "too_slow"
	CodeUnauthenticated   = "unauthenticated"
	CodeUnknownOutcome    = "unknown_outcome"
	CodeUnknownPath       = "unknown_path"
	CodeWrongMethod       = "wrong_method"
	CodeWrongType         = "wrong_type"
)
