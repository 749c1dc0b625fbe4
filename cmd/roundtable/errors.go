package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"syscall"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/target"
	"roundtable/internal/netfault"
)

// explain converts a client error into one with an exit code and a hint. It returns other errors unchanged.
func explain(err error) error {
	if _, ok := errors.AsType[*exit.Error](err); ok {
		return err
	}
	uncertain := errors.Is(err, client.ErrUnknownOutcome)
	reason := func(code string) string {
		if uncertain { // a script must not conclude from the last server's error that nothing was changed
			return wire.CodeUnknownOutcome
		}
		return code
	}
	if e, ok := errors.AsType[*client.Error](err); ok {
		refusal := exit.New(exit.Failed, err.Error(), refusalHint(e, uncertain)).Because(reason(e.Code))
		refusal.Confirm = e.Confirm
		return refusal
	}
	if e, ok := errors.AsType[*client.UnreachableError](err); ok {
		return explainUnreachable(e, uncertain).Because(reason(""))
	}
	if errors.Is(err, client.ErrBadResponse) {
		return exit.New(exit.Failed, err.Error(), "is this the API of a roundtable manager of this version? see: roundtable version")
	}
	return err
}

// refusedWith reports whether err is a response with one of these HTTP statuses.
func refusedWith(err error, statuses ...int) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && slices.Contains(statuses, e.Status)
}

const mayHaveAppliedHint = "the change may still take effect; check with: roundtable status"

func refusalHint(e *client.Error, uncertain bool) string {
	const quorum = "a majority of the members must be up and reach each other. " +
		`To see which are missing: roundtable status; what to do: "Lost quorum" in the manual`
	switch {
	case e.Code == "" && bytes.Contains(e.Body, []byte("HTTP request to an HTTPS server")): // written by net/http
		return "the server uses TLS: use https://"
	case e.Code == "":
		return "is this the API of a roundtable manager?"
	case e.Status == http.StatusUnauthorized:
		return "give a token with --token-file FILE, ROUNDTABLE_TOKEN or a context (roundtable context add); " +
			"on a manager's own host, --home DIR needs no token. If a token was refused, an admin can create " +
			"another: roundtable token create NAME --role ROLE"
	case e.Status == http.StatusForbidden:
		return cmp.Or(e.Hint, "an admin can create a token: roundtable token create NAME --role ROLE")
	case e.Code == wire.CodeNoLeader && uncertain:
		return quorum
	case e.Code == wire.CodeNoLeader:
		return "nothing was changed: " + quorum
	case uncertain && e.Code != wire.CodeUnknownOutcome: // this server's hint does not account for an earlier attempt
		if remedy := strings.TrimPrefix(e.Hint, "nothing was changed; "); remedy != "" {
			return mayHaveAppliedHint + "; otherwise: " + remedy
		}
		return mayHaveAppliedHint
	}
	return e.Hint
}

func explainUnreachable(e *client.UnreachableError, uncertain bool) *exit.Error {
	if len(e.Alternatives) > 0 {
		var names []string
		for _, s := range e.Alternatives {
			names = append(names, s.String())
		}
		message := e.Member + "'s manager is not running, and nothing was changed"
		if uncertain {
			message = e.Member + "'s manager did not answer; " + mayHaveAppliedHint
		}
		return exit.New(exit.Unreachable, message,
			"run this on the host of "+strings.Join(names, " or ")+", or select one with --server URL and give a token")
	}
	hint := "check that the manager is running, or select another member with --server URL, " +
		"ROUNDTABLE_SERVER or a context (roundtable context add)"
	switch {
	case uncertain:
		hint = mayHaveAppliedHint
	case errors.As(e, new(x509.UnknownAuthorityError)):
		hint = "its certificate is from an unknown CA: " + target.CAHint
	case errors.As(e, new(x509.HostnameError)):
		hint = "use one of those hosts, or add this one to tls.hosts in its config.toml (see: roundtable certificate show)"
	case errors.Is(e, http.ErrSchemeMismatch):
		hint = "that port does not use TLS: is it http:// (a sandbox), or another program's port?"
	case errors.Is(e, fs.ErrPermission):
		hint = "only the manager's user may use the socket: run this as that user, or use --server with a token"
	case errors.Is(e, syscall.ENOENT):
		hint = "no manager is running with that home; start it, or select another member with --server URL or a context"
	default:
		hint = cmp.Or(netfault.Advice(e), hint)
	}
	return exit.New(exit.Unreachable, e.Error(), hint)
}

// explainUnconfirmed converts a timeout or cancellation of a change request into an "unknown outcome" error. check is
// the command that shows whether the change took effect. Other errors are returned unchanged.
func explainUnconfirmed(err error, check string) error {
	if !errors.As(err, new(*client.UnreachableError)) &&
		(errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)) {
		return exit.New(exit.Timeout, "no manager answered in time: the change may or may not have taken effect",
			"check with: "+check).Because(wire.CodeUnknownOutcome)
	}
	return err
}
