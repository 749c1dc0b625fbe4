package health

// Reserve is how early the holder asks for each slot [L11], and why [L12]. It is zero unless the member holds the lease and
// extends it slot by slot; then it has a cause, even if Ms is 0.
type Reserve struct {
	Ms    int64        `json:"m,omitempty"`
	Cause ReserveCause `json:"c,omitempty"`
}

// ReserveCause names what sets the size of a reserve. A newer program may report one that is not listed here.
type ReserveCause string

// The causes of a reserve.
const (
	ReserveCommit   ReserveCause = "commit"   // the slowest recent extension took this long
	ReservePause    ReserveCause = "pause"    // this manager was recently held up
	ReserveAlone    ReserveCause = "alone"    // no other member could take over, so the limit is used
	ReserveUnsteady ReserveCause = "unsteady" // a member has recently stalled, so the limit is used
)
