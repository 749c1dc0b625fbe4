package health

// Service says whether a member of a cluster without a producer is serving peers and clients.
type Service string

// The values of Service.
const (
	NotServing Service = "no"
	Returning  Service = "returning" // it serves, but its peers and load balancers may not have noticed yet
	Serving    Service = "yes"
)

// Serves reports whether a member is alive, and its node is synced and in service.
func (p Peer) Serves() bool {
	return p.Alive && (p.Report.Service == Serving || p.Report.Service == Returning)
}
