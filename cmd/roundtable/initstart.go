package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/internal/exit"
)

// startOptions holds the flags of init that make a member ready to start without an edit of its config.toml.
type startOptions struct {
	template   string
	snapshot   string
	peers      []string
	nofailover bool
}

func (s *startOptions) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.template, "config-template", "",
		"`FILE` with your own lines for nodeos' config.ini; it is used in place, not copied")
	f.StringVar(&s.snapshot, "snapshot", "", "chain snapshot that the node starts from: a `FILE`, used in place, or an https:// URL")
	f.StringSliceVar(&s.peers, "peers", nil,
		"p2p `HOST:PORT` of each peer; a joining member also gets the other members' p2p addresses")
	f.BoolVar(&s.nofailover, "nofailover", false, "do not produce until the nofailover line is deleted from config.toml")
}

// checkStart validates the startOptions and makes their paths absolute.
func (l *initOptions) checkStart() error {
	s := &l.start
	forNode := s.template != "" || s.snapshot != "" || len(s.peers) > 0
	switch {
	case l.dir != "" && (forNode || s.nofailover):
		return exit.Usagef("set them in each home's config.toml",
			"--config-template, --snapshot, --peers and --nofailover are for one member, not for --dir")
	case l.witness && forNode:
		return exit.Usagef("leave out --config-template, --snapshot and --peers", "a witness has no node")
	case s.nofailover && (l.witness || l.reader):
		return exit.Usagef("leave out --nofailover", "a witness or a reader never produces")
	}
	if err := resolveFile("--config-template", &s.template); err != nil {
		return err
	}
	if strings.Contains(s.snapshot, "://") { // validated with the rest of the configuration
		return nil
	}
	return resolveFile("--snapshot", &s.snapshot)
}

// resolveFile checks that the path in a flag, if given, is a readable file, and makes it absolute.
func resolveFile(flag string, path *string) (err error) {
	if *path == "" {
		return nil
	}
	if *path, err = filepath.Abs(*path); err != nil {
		return err
	}
	const hint = "put the file into the home first, and make it readable for the manager's user"
	if info, err := os.Stat(*path); err == nil && !info.Mode().IsRegular() {
		return exit.Usagef(hint, "%s: %s is not a file", flag, *path)
	}
	f, err := os.Open(*path)
	if err != nil {
		return exit.Usagef(hint, "%s: cannot read %s: %v", flag, *path, errors.Unwrap(err))
	}
	return f.Close()
}
