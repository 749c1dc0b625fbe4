package wire

// Role is what a client may do, or what a route requires.
type Role string

// Each of the first four roles includes the ones before it. Worker is separate: it includes no other role, and only
// Admin includes it. Peer and Host are only route requirements: no token has them.
const (
	None    Role = "none"
	Read    Role = "read"
	Operate Role = "operate"
	Admin   Role = "admin"
	Worker  Role = "worker" // claims job runs and reports their results
	Peer    Role = "member" // requires another member's certificate
	Host    Role = "host"   // requires the manager's local socket
)

// Token is an element of GET /cluster/tokens. The secret itself is never stored.
type Token struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Role    string `json:"role"`
	Created string `json:"created"`
	Expires string `json:"expires"` // empty if it never expires
	Actor   string `json:"actor"`   // its creator
}

// TokenRequest is the body of POST /cluster/tokens.
type TokenRequest struct {
	Name string `json:"name"`
	Role string `json:"role"`          // read, operate, admin or worker
	TTL  string `json:"ttl,omitempty"` // default: never expires
}

// NewToken is the response to POST /cluster/tokens. No other response contains the secret.
type NewToken struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Role    string `json:"role"`
	Token   string `json:"token"`
	Expires string `json:"expires"`
}

// SessionRequest is the body of POST /session.
type SessionRequest struct {
	Token string `json:"token"`
}

// Session is the response to GET /session: the client's identity and role.
type Session struct {
	Actor string `json:"actor"`
	Role  Role   `json:"role"`
	Login bool   `json:"login"` // authenticated by a token, as after a login on the web page
}
