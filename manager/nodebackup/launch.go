package nodebackup

import (
	"context"
	"fmt"
	"slices"

	"roundtable/node"
)

// Program returns what the supervisor starts: the updater's choice, with the arguments that fit the node's data.
func (r *Runner) Program(ctx context.Context) (node.Program, error) {
	p, err := r.updater.Program(ctx)
	if err != nil {
		return p, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if id := p.Tag + " " + p.Path; id != r.uselessFor { // another version may read other snapshots
		r.useless, r.uselessFor = nil, id
	}
	p.Launch = r.launch
	return p, r.mayStart()
}

// mayStart returns an error while the node's data is not in place. The caller holds r.mu.
func (r *Runner) mayStart() error {
	if r.blocked != "" {
		return fmt.Errorf("the node is not started: %s", r.blocked)
	}
	return r.finishSwapLocked()
}

// launch prepares the node's data for a start and returns the arguments for it.
func (r *Runner) launch(l node.Layout, args []string) ([]string, error) {
	plain, once := splitOneOffs(args)
	r.noteOneOffs(once)
	first, err := r.launchArgs()
	if err != nil || len(first) > 0 {
		return slices.Concat(plain, first), err
	}
	c, err := l.Holds()
	if err != nil {
		return nil, err
	}
	if once, err = r.applicable(once, c); err != nil {
		return nil, err
	}
	if c.Empty() && !once.has(optSnapshot) && !once.has(optGenesis) {
		return nil, r.awaitChain(l)
	}
	return slices.Concat(plain, once.args()), nil
}

// launchArgs returns the arguments that newly placed data needs at the node's next start, or an error if the node must
// not start. A node that begins with a chain snapshot starts over from it until it has been up, and also later, until the
// swap is settled, if it was killed: a plain start would be refused, and its blocks are not sufficient for a replay
// (fact 19). Leftovers of the previous start are cleared away.
func (r *Runner) launchArgs() ([]string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.mayStart(); err != nil {
		return nil, err
	}
	if err := r.remakeState(); err != nil {
		return nil, err
	}
	s := r.swap
	if s == nil || s.Snapshot == "" && (s.Up || s.Genesis == "") {
		return nil, nil
	}
	c, err := r.holds()
	if s.Genesis != "" {
		args := []string{"--genesis-json", s.Genesis}
		if err != nil || c.Last > 1 || c.Unindexed {
			return args, nil // nodeos will say what is wrong
		}
		return args, r.startOver() // a failed first start leaves a state that no later start can load (fact 56)
	}
	if s.Up && (err != nil || c.Clean()) {
		return nil, nil
	}
	return []string{"--snapshot", s.Snapshot}, r.startOver()
}

// startOver clears the place of the swap's new data. The caller holds r.mu.
func (r *Runner) startOver() error {
	s, l := *r.swap, r.nodeLayout()
	if l.State != r.data("state") && s.Fixed["state"] == "" ||
		l.Blocks != r.data("blocks") && s.Fixed["blocks"] == "" && len(s.Only) == 0 {
		// The swap began before config.ini said where the data is.
		if err := r.putBackLocked(); err != nil {
			return err
		}
		s.Old, s.New, s.Fixed, s.Emptied, s.Spared = nil, nil, nil, nil, nil
		return r.exchange(s, suffixFound)
	}
	for _, name := range s.names() {
		if err := r.clearAway(name); err != nil {
			return err
		}
	}
	return nil
}
