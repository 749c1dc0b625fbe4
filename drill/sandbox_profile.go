package drill

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/drill/standin"
)

func (s *Sandbox) profile() standin.Profile {
	p, _ := standin.ScaledProfile(s.opts.Profile) // checkProfile has validated it
	return p
}

func (s *Sandbox) checkProfile() error {
	if s.opts.Profile != "" && (!s.simulated() || s.opts.Baseline != "" || s.opts.Outside) {
		return errors.New("drill: a profile needs the stand-in, and works with neither the baselines nor attach")
	}
	_, err := standin.ScaledProfile(s.opts.Profile)
	return err
}

// profileArgs returns a node's arguments for Options.Profile, which makes the stand-in imitate a mainnet node. As in
// WAX's guide, blocks are stored outside the data folder.
func (s *Sandbox) profileArgs(m *Member) []string {
	if s.opts.Profile == "" {
		return nil
	}
	args := []string{"--sim-profile", s.opts.Profile, "--blocks-dir", filepath.Join(m.Home, "blocks")}
	if s.prunes() && slices.Contains(s.Members, m) {
		args = append(args, fmt.Sprint("--block-log-retain-blocks=", s.profile().Retain))
	}
	return args
}

// prunes reports whether the members prune their block logs. They do so only if a node outside the cluster keeps the
// blocks that a member needs after rebuilding its state.
func (s *Sandbox) prunes() bool { return s.profile().Retain > 0 && s.others != nil }

// firstBlock is the number of the block after genesis.
func (s *Sandbox) firstBlock() uint32 { return max(1, s.profile().Head) + 1 }

// extraTimeout is the time that the profile adds to the drill's time limits.
func (s *Sandbox) extraTimeout() time.Duration {
	p := s.profile()
	return 2 * time.Duration(len(s.Members)) * (p.Stop + p.Load + p.Write)
}

// checkRecoverable returns nil once every node's first chain snapshot is at least handbackDelay old. Nodes need that
// snapshot to recover because with a profile, as on mainnet, they cannot replay the chain from the beginning.
func (s *Sandbox) checkRecoverable() error {
	const handbackDelay = 15 * time.Second // time for the lease to return to a holder after its snapshot
	if s.opts.Profile == "" {
		return nil
	}
	for _, m := range s.Members {
		info, err := os.Stat(filepath.Join(m.Home, "node", "data", "snapshots", "local", "chain"))
		if err != nil || time.Since(info.ModTime()) < handbackDelay {
			return fmt.Errorf("%s has not finished its first chain snapshot", m.ID)
		}
	}
	return nil
}
