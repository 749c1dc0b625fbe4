package record

import (
	"cmp"
	"fmt"
	"strings"

	"roundtable/backup"
)

// Name identifies a record, and orders it among those of the same origin.
type Name struct {
	Origin     string // the founding that the cluster descends from
	Generation int64  // see fsm.Generation
	Number     int64  // counts the records of a generation, from 1
	Key        string // identifies the CA key that sealed it
}

// String returns the name as users see it.
func (n Name) String() string {
	return fmt.Sprintf("%s/%013d-%08d-%s", n.Origin, n.Generation, n.Number, n.Key)
}

func (n Name) object() string { return backup.RecordsPrefix + n.String() }

// ParseName is the inverse of Name.String.
func ParseName(text string) (n Name, ok bool) {
	origin, rest, _ := strings.Cut(text, "/")
	n.Origin = origin
	_, err := fmt.Sscanf(rest, "%d-%d-%s", &n.Generation, &n.Number, &n.Key)
	return n, err == nil && n.String() == text && n.Generation >= 0 && n.Number > 0
}

func compareNames(a, b Name) int {
	return cmp.Or(cmp.Compare(a.Origin, b.Origin), cmp.Compare(a.Generation, b.Generation),
		cmp.Compare(a.Number, b.Number), cmp.Compare(a.Key, b.Key))
}
