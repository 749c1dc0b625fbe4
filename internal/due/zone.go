package due

import (
	"fmt"
	"time"
	_ "time/tzdata" // a container may have no zone files
)

// Zone returns a time zone by its IANA name; "" is UTC. It refuses "Local", which may differ between members.
func Zone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" || name == "localtime" {
		return nil, fmt.Errorf("the time zone %q is not known: use a name such as Europe/Berlin or UTC", name)
	}
	return zone, nil
}
