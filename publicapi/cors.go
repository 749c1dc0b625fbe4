package publicapi

import (
	"strconv"
	"time"
)

// field is one header of a response.
type field struct{ name, value string }

// cors returns the CORS headers. Like nodeos, the server sends them with every response, not only with a preflight's:
// the validator that grades producers' endpoints looks for them in get_info.
func (s Settings) cors() []field {
	if s.Origin == "" {
		return nil
	}
	fields := []field{{allowOrigin, s.Origin}}
	if s.Headers != "" {
		fields = append(fields, field{"Access-Control-Allow-Headers", s.Headers})
	}
	if s.MaxAge > 0 {
		fields = append(fields, field{"Access-Control-Max-Age", strconv.FormatInt(int64(s.MaxAge/time.Second), 10)})
	}
	if s.Credentials {
		fields = append(fields, field{"Access-Control-Allow-Credentials", "true"})
	}
	return fields
}
