package record

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/internal/hint"
)

// ErrNone means that a store has no record at all.
var ErrNone = errors.New("the repository has no record of a cluster")

// Choose returns the record that a restore with a key uses: the named one, or else the newest of the key's cluster. It
// never takes an older one by itself, because that may lack a revocation or a payment.
func Choose(all []Listed, key, named string) (Name, error) {
	var origins []string
	for _, r := range all {
		if r.Key == key && !slices.Contains(origins, r.Origin) {
			origins = append(origins, r.Origin)
		}
	}
	isNamed := func(r Listed) bool { return r.String() == named }
	switch {
	case len(all) == 0:
		return Name{}, ErrNone
	case len(origins) == 0:
		return Name{}, hint.New("no record in the repository was sealed with this CA key",
			"give the tls/ca.key of the cluster that wrote them, from after its last change of CA")
	case named != "":
		i := slices.IndexFunc(all, isNamed)
		if i < 0 || all[i].Key != key {
			return Name{}, WithChoices(fmt.Errorf("this CA key has sealed no record named %.80q", named), all, key)
		}
		return all[i].Name, nil
	case len(origins) > 1:
		return Name{}, WithChoices(errors.New("several clusters have sealed records with this CA key"), all, key)
	}
	own := slices.DeleteFunc(slices.Clone(all), func(r Listed) bool { return r.Origin != origins[0] })
	newest := own[len(own)-1]
	if newest.Key != key {
		return Name{}, WithChoices(errors.New("the newest record was sealed with another CA key, "+
			"probably after a change of CA"), all, key)
	}
	return newest.Name, nil
}

// maxChoices limits the records that an error lists.
const maxChoices = 16

// WithChoices adds the records that a key has sealed to an error, newest first.
func WithChoices(err error, all []Listed, key string) error {
	own := slices.DeleteFunc(slices.Clone(all), func(r Listed) bool { return r.Key != key })
	slices.SortStableFunc(own, func(a, b Listed) int { return a.Modified.Compare(b.Modified) })
	var lines strings.Builder
	for _, r := range slices.Backward(own[max(0, len(own)-maxChoices):]) {
		fmt.Fprintf(&lines, "\n  %s  %s", r.Name, r.Modified.UTC().Format(time.RFC3339))
	}
	return hint.With(fmt.Errorf("%w; the newest records with this key are:%s", err, lines.String()),
		"to use one of them, add --record NAME; what has changed since is lost, also the revocation of a token")
}
