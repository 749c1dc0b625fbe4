package cluster

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"
)

// A raft group gets a random id when it is founded: "HEX/FOUNDER". A recovery (group_recover.go) generates a new one,
// so that the old and new groups reject each other: "HEX.N.HEX/SURVIVOR" is the Nth recovery of the group whose
// original id is the second HEX. The FOUNDER suffix distinguishes a founder that was interrupted, and must resume, from
// a member that was added and has no entries yet.

// groupKey is the id's key in the stable store.
var groupKey = []byte("roundtable/group")

// recoveringKey is set in the stable store during a recovery.
var recoveringKey = []byte("roundtable/recovering")

func newGroupID(founder string) string { return randomHex() + "/" + founder }

// recoveredGroup generates the id for a group recovered from one surviving member.
func recoveredGroup(old, survivor string) string {
	origin, n, _ := lineage(old)
	return fmt.Sprintf("%s.%d.%s/%s", randomHex(), n+1, origin, survivor)
}

func randomHex() string {
	var id [8]byte
	_, _ = rand.Read(id[:]) // never fails: crypto/rand aborts the program instead
	return hex.EncodeToString(id[:])
}

// lineage returns the original id that a group descends from, and its number of recoveries. ok is false for a malformed
// id.
func lineage(group string) (origin string, recoveries int, ok bool) {
	id, _, ok := strings.Cut(group, "/")
	parts := strings.Split(id, ".")
	if len(parts) != 3 {
		return id, 0, ok && len(parts) == 1 && id != ""
	}
	n, err := strconv.Atoi(parts[1])
	return parts[2], n, ok && err == nil && n > 0 && parts[2] != ""
}

// supersedes reports whether their group replaces ours: it has the same origin and more recoveries. A tie means that
// recovery was mistakenly run on two members. It is broken arbitrarily, since only one may continue.
func supersedes(theirs, ours string) bool {
	origin, n, ok := lineage(theirs)
	ourOrigin, m, ourOK := lineage(ours)
	if !ok || !ourOK || origin != ourOrigin || theirs == ours {
		return false
	}
	return n > m || (n == m && n > 0 && theirs > ours)
}

// ErrSuperseded means that the cluster was recovered without this member.
var ErrSuperseded = errors.New("the cluster was recovered without this member")

// storedString reads a string from the stable store; "" if there is none.
func storedString(s raft.StableStore, key []byte) (string, error) {
	b, err := s.Get(key)
	if err != nil && err.Error() != "not found" { // the stores share no sentinel error; raft compares the text, too
		return "", err
	}
	return string(b), nil
}
