package control

import (
	"strings"
	"testing"

	"roundtable/fsm"
)

func TestAMemberThatLacksAnAccountIsRankedLower(t *testing.T) {
	s, peers := world()
	s.Cluster.Producers = []string{"bp", "second"}
	b := s.Members["b"]
	b.Priority = 10
	b.Producers = []string{"bp"}
	s.Members["b"] = b
	var order []string
	for _, c := range Rank(s, peers, testNow, false) {
		if c.Fit {
			order = append(order, c.ID)
		}
	}
	if got, want := strings.Join(order, " "), "a c b"; got != want {
		t.Errorf("got the fit members %q, want %q", got, want)
	}
}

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
