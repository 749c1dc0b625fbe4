package drill

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"roundtable/internal/proc"
)

// StandIn is the name of the program that simulates nodeos and logs the blocks it signs. It exists as a separate
// program, but roundtable also acts as the stand-in when started under this name.
const StandIn = "simnodeos"

func (s *Sandbox) simulated() bool { return isSimulated(s.opts.Nodeos) }

// isSimulated reports whether a value of Options.Nodeos means the stand-in.
func isSimulated(nodeos string) bool { return nodeos == "" || filepath.Base(nodeos) == StandIn }

// runsOn reports whether a scenario works with the given nodeos; "" is the stand-in.
func (s scenario) runsOn(nodeos string) bool {
	return !s.standIn || isSimulated(nodeos)
}

// ScenariosFor returns the names of the scenarios that work with a nodeos; "" is the stand-in.
func ScenariosFor(nodeos string) []string {
	return slices.DeleteFunc(Scenarios(), func(name string) bool {
		s, err := scenarioOf(name)
		return err != nil || !s.runsOn(nodeos)
	})
}

// linkStandIn creates a link that runs roundtable as the stand-in, and returns its path.
func linkStandIn(dir, roundtable string) (string, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("drill: %w", err)
	}
	link := filepath.Join(dir, StandIn)
	if err := os.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) { // left by an earlier sandbox
		return "", fmt.Errorf("drill: %w", err)
	}
	if err := os.Symlink(roundtable, link); err != nil {
		return "", fmt.Errorf("drill: %w", err)
	}
	return link, nil
}

// isVersionOrHelp reports whether a nodeos process was only started to print its version or help.
func isVersionOrHelp(pid int) bool {
	args, _ := proc.Default.Args(pid)
	return slices.Contains(args, "--full-version") || slices.Contains(args, "--help")
}

// isStandIn reports whether a process was started as the stand-in. The executable is not enough to tell, since a
// manager's workers may run the same file.
func isStandIn(pid int) bool {
	args, _ := proc.Default.Args(pid)
	return len(args) > 0 && filepath.Base(args[0]) == StandIn
}
