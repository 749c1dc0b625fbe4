package node

import (
	"os"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
)

// Setup describes how nodeos will be started, possibly before its config.ini is written. Its methods have no side
// effects.
type Setup struct {
	Program Program
	DataDir string
	Config  []Setting // the lines of its config.ini
}

// asArgs returns the whole configuration as one command line, in which later options take precedence.
func (s Setup) asArgs() (args []string) {
	for _, line := range s.Config {
		args = append(args, "--"+line.Key+"="+line.Value)
	}
	return append(args, s.Program.Args...)
}

// Settings returns the settings in effect, from config.ini and the command line. Their values may be secret.
func (s Setup) Settings() []Setting { return nodeargs.Merge(s.Config, nodeargs.Parse(s.Program.Args)) }

// Layout returns the folders that the node would use.
func (s Setup) Layout() Layout { return layoutOf(nodefiles.DirsOf("", s.DataDir, s.Settings())) }

// Spaces reports the free space on the disks that the node would use.
func (s Setup) Spaces(statfs func(string, *unix.Statfs_t) error) []Space {
	idle := Supervisor{cfg: Config{ConfigDir: os.DevNull, DataDir: s.DataDir, Statfs: statfs}, lastArgs: s.asArgs()}
	return idle.Spaces()
}

// InUse returns why a supervisor would wait for another process before starting this node, or "".
func (s Setup) InUse() string {
	if held := s.Layout().inUseError(); held != nil {
		return held.Text
	}
	return ""
}
