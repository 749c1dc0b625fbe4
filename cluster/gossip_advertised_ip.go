package cluster

import "context"

// Advertised returns the IP address that a manager with these gossip addresses would give to the others at its first
// start. If that is not what its name resolves to, note says why. With an error, the manager would not start.
func Advertised(bind, advertise string) (ip, note string, err error) {
	ip, _, note, err = thisHost(context.Background(), nil).advertised(bind, advertise)
	return ip, note, err
}
