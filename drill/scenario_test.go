package drill

import (
	"context"
	"math/rand/v2"
	"testing"
)

// soleHolder is a system whose only member, m1, is the holder.
type soleHolder struct{ roundtableSystem }

func (soleHolder) currentView(context.Context, *Sandbox) (View, error) {
	return View{Holder: "m1"}, nil
}

func TestScenariosThatNeedAStandbyFailWithOneManager(t *testing.T) {
	for _, name := range []string{"handoff", "rolling-restart", "kill-leader", "kill-standby"} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if p := recover(); p != nil {
					t.Errorf("got the panic %v, want an error", p)
				}
			}()
			s, err := scenarioOf(name)
			if err != nil {
				t.Fatal(err)
			}
			sandbox := &Sandbox{Members: []*Member{{ID: "m1"}}, system: soleHolder{}}
			if _, err := s.act(&drill{Sandbox: sandbox, rand: rand.New(rand.NewPCG(1, 1))}, t.Context()); err == nil {
				t.Error("got no error, want one")
			}
		})
	}
}
