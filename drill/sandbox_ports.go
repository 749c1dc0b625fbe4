package drill

import (
	"fmt"

	"roundtable/internal/netutil"
)

func reservePorts(list ...*int) (err error) {
	for _, port := range list {
		if *port, err = FreePort(); err != nil {
			return err
		}
	}
	return nil
}

// FreePort returns a loopback port that is free for TCP and UDP, and that no sandbox uses.
func FreePort() (int, error) {
	port, err := netutil.ReservePorts()
	if err != nil {
		return 0, fmt.Errorf("drill: %w", err)
	}
	return port, nil
}
