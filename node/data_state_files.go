package node

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
)

// IsStateFile reports whether a name is one of the files that nodeos keeps in its state directory. They can be rebuilt
// from a chain snapshot or from the blocks.
func IsStateFile(name string) bool {
	return slices.Contains([]string{
		"shared_memory.bin", "shared_memory.meta", "chain_head.dat", "code_cache.bin", "fork_db.dat",
	}, name)
}

// closedByLeap reports whether Leap wrote a state and cleared its dirty flag. The file begins with an eight-byte format
// name (CHAINB01 in Spring), followed by the flag. On error it returns false, so the state does not count as clean.
func closedByLeap(memory string) bool {
	f, err := os.Open(memory)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	var head [9]byte
	_, err = io.ReadFull(f, head[:])
	return err == nil && strings.HasPrefix(string(head[:]), "EOSIODB") && head[8] == 0
}

const hardReplayFlag = "--" + hardReplayOption

// protectForeignFiles adjusts the start arguments to protect unrelated files in the state directory, which nodeos
// empties before a replay. If there are any, it drops the replay flag and deletes only the state files, which also
// makes nodeos replay the blocks; a hard replay is refused instead.
func (l Layout) protectForeignFiles(args []string) ([]string, error) {
	line := nodeargs.Parse(args)
	if !line.Has(replayOption, hardReplayOption) {
		return args, nil
	}
	names, err := list(l.State)
	if err != nil {
		return nil, err
	}
	foreignIndex := slices.IndexFunc(names, func(name string) bool {
		info, err := os.Lstat(filepath.Join(l.State, name))
		empty := err == nil && info.Mode().IsRegular() && info.Size() == 0
		return !empty && !IsStateFile(name) && name != "lost+found"
	})
	switch {
	case foreignIndex < 0:
		return args, nil
	case line.Has(hardReplayOption):
		return nil, fmt.Errorf("%s would delete %s: move it out of the state directory",
			hardReplayFlag, filepath.Join(l.State, names[foreignIndex]))
	}
	for _, name := range names {
		if IsStateFile(name) {
			err = errors.Join(err, os.Remove(filepath.Join(l.State, name)))
		}
	}
	return line.Without(func(o nodeargs.Option) bool { return o.Is(replayOption) }).Args(), err
}
