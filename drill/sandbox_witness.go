package drill

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
)

// setUpWitnesses adds the members that vote and have no node, as w1, w2 and so on.
func (s *Sandbox) setUpWitnesses() error {
	switch {
	case s.opts.Witnesses < 0:
		return fmt.Errorf("drill: the number of witnesses cannot be %d", s.opts.Witnesses)
	case s.opts.Witnesses > 0 && s.opts.Baseline != "":
		return errors.New("drill: the baselines do not support witnesses")
	}
	for i := range s.opts.Witnesses {
		m := &Member{ID: "w" + strconv.Itoa(i+1), witness: true}
		m.Home = filepath.Join(s.Dir, m.ID)
		if err := reservePorts(&m.raft, &m.gossip, &m.api); err != nil {
			return err
		}
		m.API = "http://" + loopbackAddress(m.api)
		s.witnesses = append(s.witnesses, m)
	}
	return nil
}

// voters returns the members that may sign, and then the witnesses.
func (s *Sandbox) voters() []*Member { return slices.Concat(s.Members, s.witnesses) }
