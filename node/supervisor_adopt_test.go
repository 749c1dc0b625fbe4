package node

import (
	"slices"
	"testing"

	"roundtable/chain/nodeargs"
	"roundtable/node/keeper"
)

func TestANodeThatIsAdoptedOnlyToBeStoppedKeepsItsFolders(t *testing.T) {
	for name, stopping := range map[string]bool{"it is stopping": true, "it must stay down": false} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := &Supervisor{cfg: Config{ConfigDir: dir, DataDir: dir}}
			args := slices.Concat([]string{"nodeos"}, nodeargs.Managed(dir, dir), []string{"--blocks-dir=/large"})
			if err := s.tryAdopt(t.Context(), keeper.Node{Args: args, Stopping: stopping}, order{up: stopping}); err == nil {
				t.Fatal("got no error, want the reason to stop the node")
			}
			if got, want := s.Layout().Blocks, "/large"; got != want {
				t.Errorf("got the blocks in %s, want %s", got, want)
			}
		})
	}
}
