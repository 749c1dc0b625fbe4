// Package client is a typed client for the HTTP API of a Roundtable cluster. The JSON types are in api/wire.
//
// Any member can serve a request, so a [Client] takes a list of servers. It starts with the server that answered last,
// and moves on to the next if a server is slow, fails or answers 503; slow attempts continue in parallel. All attempts
// of a write request (a change) carry the same idempotency key, so the cluster applies the change at most once. A
// rate-limited request is retried after the delay that the server specifies. [Config.Direct] turns all of this off.
//
// A failed call returns an [*Error] if a server rejected the request, an [*UnreachableError] if none answered,
// [ErrBadResponse], or the context's error; test for them with errors.As and errors.Is. Any of them may also match
// [ErrUnknownOutcome]. No error contains the token.
//
// The package never prints or logs: see [Config.Notify]. Read request.go first.
package client
