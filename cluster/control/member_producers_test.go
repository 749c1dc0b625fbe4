package control

import (
	"strings"
	"testing"

	"roundtable/fsm"
)

func TestProducersFollowTheMembers(t *testing.T) {
	s, _ := world()
	s.Cluster.Producers = []string{"x", "old"}
	s.Members["b"] = fsm.Member{ID: "b", Producers: []string{"x", "y"}}
	self := fsm.Member{ID: "a", Producers: []string{"x", "y", "z"}}
	for want, refusal := range map[string]string{
		"x": "", "x y": "", "x z": `b does not sign for "z"`, "y": `a still signs for "x"`,
	} {
		err := checkProducers(s, self, strings.Fields(want))
		if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Errorf("%s: %v", want, err)
		}
	}
}
