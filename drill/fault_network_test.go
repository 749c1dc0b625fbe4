package drill

import "testing"

// TestCutsAndTheRestOfTheChain: a node that still reaches the rest of the chain loses no block, so only a split brain
// may leave that link up.
func TestCutsAndTheRestOfTheChain(t *testing.T) {
	for _, tc := range []struct {
		fault    fault
		isolated bool
	}{{partition, true}, {p2pCut, true}, {splitBrain, false}} {
		t.Run(tc.fault.name, func(t *testing.T) {
			holder, standby, other := &Member{ID: "holder"}, &Member{ID: "standby"}, &Member{ID: "rest"}
			w := newProxyNetwork(nil, 0, 0)
			defer w.close()
			d := &drill{Sandbox: &Sandbox{Members: []*Member{holder, standby},
				others: &otherProducers{Member: other}, network: w}}
			if err := tc.fault.randomize(nil).inject(d, t.Context(), holder); err != nil {
				t.Fatal(err)
			}
			for l, want := range map[link]bool{
				{holder, standby, true}: true,
				{holder, other, true}:   tc.isolated,
				{other, holder, true}:   tc.isolated,
				{standby, other, true}:  false,
			} {
				if cut, _ := w.isCut(l); cut != want {
					t.Errorf("%s to %s: cut is %v, want %v", l.from.ID, l.to.ID, cut, want)
				}
			}
		})
	}
}
