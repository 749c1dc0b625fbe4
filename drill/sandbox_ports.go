package drill

import (
	"fmt"

	"roundtable/internal/lib/freeport"
)

func reservePorts(list ...*int) (err error) {
	for _, port := range list {
		if *port, err = freePort(); err != nil {
			return err
		}
	}
	return nil
}

func freePort() (int, error) {
	port, err := freeport.Reserve()
	if err != nil {
		return 0, fmt.Errorf("drill: %w", err)
	}
	return port, nil
}
