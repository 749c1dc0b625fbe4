package store

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"roundtable/internal/netfault"
)

// maxSkew is the largest tolerated clock difference. S3 and Azure reject requests at 15 min, Google at 5 to 10.
const maxSkew = 4 * time.Minute

// faultCodes are the codes for the kinds of failed requests.
var faultCodes = map[netfault.Kind]Code{
	netfault.Other:       Refused,
	netfault.Untrusted:   TLS,
	netfault.Barred:      Unreachable,
	netfault.Unreachable: Unreachable,
	netfault.Lost:        Lost,
	netfault.Stalled:     Stalled,
	netfault.Busy:        Throttled,
	netfault.Failing:     Server,
}

func diagnoseKind(kind netfault.Kind) diagnosis {
	return diagnosis{code: faultCodes[kind], temporary: kind.Passes()}
}

// diagnoseNetwork interprets errors below the HTTP layer; ok is false for any other error.
func diagnoseNetwork(err error) (v diagnosis, ok bool) {
	if errors.Is(err, errStalled) {
		return diagnoseKind(netfault.Stalled), true
	}
	kind := netfault.Of(err)
	if kind == netfault.Other {
		return diagnosis{}, false
	}
	if proxy, ok := errors.AsType[*netfault.ProxyError](err); ok { // its status says nothing about the store
		return diagnosis{code: Unreachable, temporary: kind.Passes(), text: proxy.Error(), hint: proxy.Hint}, true
	}
	return diagnoseKind(kind), true
}

// diagnoseStatus interprets an HTTP status without a more specific error code.
func diagnoseStatus(code int) diagnosis {
	switch code {
	case http.StatusUnauthorized:
		return diagnosis{code: Credentials}
	case http.StatusForbidden:
		return diagnosis{code: Permission}
	case http.StatusNotFound:
		return diagnosis{code: Refused, plain404: true, hint: "the answer is a plain 404, which may not be the store's: " +
			"check the endpoint and the bucket's name, and that a proxy in front of the store has a route to it"}
	case http.StatusConflict: // a concurrent write
		return diagnosis{code: Server, temporary: true}
	case http.StatusPreconditionFailed:
		return diagnosis{code: Exists}
	case http.StatusInsufficientStorage:
		return diagnosis{code: NoSpace}
	}
	return diagnoseKind(netfault.OfStatus(code))
}

// blameClockSkew reports a clock problem instead of an authentication or permission error if the clocks differ too much
// for any signature to be valid.
func (t *transport) blameClockSkew(v diagnosis) diagnosis {
	skew := time.Duration(t.skew.Load())
	if skew.Abs() < maxSkew || (v.code != Credentials && v.code != Permission && v.code != Clock) {
		return v
	}
	direction := "ahead of"
	if skew < 0 {
		direction = "behind"
	}
	return diagnosis{code: Clock, text: fmt.Sprintf("it is %s %s the store's", skew.Abs().Round(time.Second), direction)}
}
