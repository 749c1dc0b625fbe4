package standin

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
)

func savedAt(num uint32) savedNode {
	b := &Block{}
	binary.BigEndian.PutUint32(b.Previous[:], num-1)
	return savedNode{Block: b}
}

func genesisNamed(name string) []byte {
	return []byte(strings.Replace(defaultGenesis, "{", `{"name":"`+name+`",`, 1))
}

func TestPlanStart(t *testing.T) {
	t.Parallel()
	ours, other := genesisNamed("ours"), genesisNamed("other")
	log := func(first, last uint32) *logExtent { return &logExtent{ours, first, last} }
	snap := &snapshotFile{Genesis: ours, Head: savedAt(20)}
	head := &savedHead{Head: savedAt(30).Block.ID(), Num: 30, Node: savedAt(30)}
	state, forks := &stateHead{Genesis: ours, Head: head.Head}, &savedForks{Root: savedAt(28)}
	stopped := func(root uint32, l *logExtent) inventory {
		return inventory{state: state, head: head, forks: &savedForks{Root: savedAt(root)}, log: l}
	}
	starts := func(source stateSource, base, head, newLogAt uint32) string {
		return fmt.Sprintf("from %s, base %d, head %d, new log at %d", source, base, head, newLogAt)
	}
	refused := func(err error) string { return "refused: " + err.Error() }
	fails := func(err error) string { return "fails with the state open: " + err.Error() }

	for _, c := range []struct {
		name string
		in   inventory
		want string
	}{
		{"nothing", inventory{}, starts(fromGenesis, 1, 1, 1)},
		{"a profile's first block", inventory{firstBlock: 900}, starts(fromGenesis, 900, 900, 900)},
		{"a tiny state", inventory{stateMiB: 1}, fails(errStateTooSmall)},
		{"all blocks", inventory{log: log(1, 9), genesis: ours}, starts(fromGenesis, 1, 1, 0)},
		{"leftovers of a stop", inventory{log: log(1, 28), head: head, forks: forks}, starts(fromGenesis, 1, 1, 0)},
		{"some blocks", inventory{log: log(2, 9)}, refused(errPartialLog)},
		{"another genesis", inventory{log: log(2, 9), genesis: other}, refused(errOtherGenesis)},

		{"a snapshot alone", inventory{snapshot: snap}, starts(fromSnapshot, 20, 20, 21)},
		{"a log up to the snapshot", inventory{snapshot: snap, log: log(5, 20)}, starts(fromSnapshot, 20, 20, 0)},
		{"a log right after it", inventory{snapshot: snap, log: log(21, 40)}, starts(fromSnapshot, 20, 20, 0)},
		{"an empty log after it", inventory{snapshot: snap, log: log(21, 20)}, starts(fromSnapshot, 20, 20, 21)},
		{"a log that ends early", inventory{snapshot: snap, log: log(1, 19)},
			refused(log(1, 19).missingBlockError(20))},
		{"a log that begins late", inventory{snapshot: snap, log: log(22, 40)},
			refused(log(22, 40).missingBlockError(20))},
		{"another chain's log", inventory{snapshot: snap, log: &logExtent{other, 1, 9}}, refused(errOtherChain)},
		{"a snapshot and a state", inventory{snapshot: snap, state: state}, refused(errTwoStates)},

		{"a clean stop", stopped(28, log(5, 28)), starts(fromLastStop, 28, 30, 0)},
		{"no log", stopped(28, nil), starts(fromLastStop, 28, 30, 29)},
		{"an empty log", stopped(28, log(29, 28)), starts(fromLastStop, 28, 30, 29)},
		{"a newer log", stopped(28, log(1, 50)), fails(errStateBehindLog)},
		{"an older state", stopped(50, log(1, 50)), fails(errStateBehindLog)},
		{"a newer log without replay optimizations",
			inventory{state: state, head: head, forks: forks, log: log(1, 50), keepsUndo: true}, starts(fromLastStop, 28, 30, 0)},
		{"an older log", stopped(28, log(1, 27)), fails(log(1, 27).missingBlockError(28))},
		{"no head", inventory{state: state}, fails(errNoHead)},
		{"no forks", inventory{state: state, head: head}, fails(errNoForks)},
		{"another stop's head", inventory{state: state, head: &savedHead{}, forks: forks}, fails(errMixedStops)},
		{"Leap without forks", inventory{leap: true, state: state, head: head}, fails(errNoForks)},
		{"Leap", inventory{leap: true, state: state, forks: &savedForks{Root: savedAt(28), Head: head}},
			starts(fromLastStop, 28, 30, 29)},
	} {
		c.in.stateMiB, c.in.firstBlock = cmp.Or(c.in.stateMiB, 2), cmp.Or(c.in.firstBlock, 1)
		var got string
		switch p, err := planStart(c.in); {
		case err != nil:
			got = refused(err)
		case p.failure != nil:
			got = fails(p.failure)
		default:
			got = starts(p.source, p.base.num, p.headNum, p.newLogAt)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestWhichGenesisCounts(t *testing.T) {
	t.Parallel()
	want, other := genesisNamed("wanted"), genesisNamed("other")
	for name, in := range map[string]inventory{
		"the file's":     {genesis: want},
		"the state's":    {genesis: other, state: &stateHead{Genesis: want}},
		"the log's":      {state: &stateHead{Genesis: other}, log: &logExtent{genesis: want}},
		"the snapshot's": {snapshot: &snapshotFile{Genesis: want}},
	} {
		if got := in.chainGenesis(); !bytes.Equal(got, want) {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
