package standin

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
)

// takeInventory reads the startup inputs, and fails if any single one is invalid (N3). It leaves the block log open in
// n.chain.disk. Opening can prune or remove the log, so the log is not opened if the state already prevents startup.
func (n *Node) takeInventory() (inventory, error) {
	o := n.opts
	f := n.dirs
	in := inventory{
		state: f.peekState(), head: readOptional[savedHead](f.head()),
		leap: n.chain.leap, stateMiB: o.stateSize().mib, firstBlock: max(1, o.profile().Head),
		forkFile: f.exists(f.forkDB()), keepsUndo: o.flag("disable-replay-opts") || o.flag("chain-state-history"),
	}
	if forks := readOptional[savedForks](f.forkDB()); forks != nil && forks.Root.Block != nil {
		in.forks = forks
	}

	var err error
	if name := o.get("snapshot"); name == "" {
		err = f.checkHeader(o.stateSize().magic)
	} else if path := o.path(o.dataDir, name); f.exists(path) {
		in.snapshot, err = readSnapshot(path)
	} else {
		err = refuseStart(markNoSnapshot + ": " + path + " does not exist")
	}
	if err != nil || in.twoStates() {
		return in, err
	}

	log, err := openBlockLog(f, o.strides())
	if err != nil {
		return in, err
	}
	if log != nil {
		n.chain.disk, in.log = log, &logExtent{log.genesis, log.first(), log.last()}
	}

	if path := o.get("genesis-json"); path != "" && in.snapshot == nil {
		if !f.exists(path) {
			return in, refuseStart(markNoGenesis + " " + path + " does not exist")
		}
		g, err := readGenesis(path)
		if err != nil {
			return in, refuseStart(err.Error())
		}
		in.genesis = g.raw
	}
	return in, nil
}

// readOptional returns nil if the file is missing or unreadable.
func readOptional[T any](path string) *T {
	var v T
	if readJSON(path, &v) != nil {
		return nil
	}
	return &v
}

// peekState returns the state's header, or nil if there is no state. If the header is damaged, it returns an empty one,
// and leaves the problem to openState.
func (f folders) peekState() *stateHead {
	if !f.exists(f.memory()) {
		return nil
	}
	file, err := os.Open(f.memory())
	if err != nil {
		return &stateHead{}
	}
	defer file.Close()
	head, _ := readStateHead(file)
	return &head
}

// prepareFolders deletes data as the options request (N7), and creates missing folders.
func (n *Node) prepareFolders() error {
	o := n.opts
	f := n.dirs
	if filepath.IsAbs(o.get("snapshots-dir")) && !f.exists(f.snapshots) { // nodeos creates only a relative one
		return newError(3170007, "snapshot_directory_not_found_exception", "The configured snapshot directory does not exist",
			"No such directory '"+f.snapshots+"'", "", ownSite)
	}
	if schedule, err := os.ReadFile(filepath.Join(f.snapshots, "snapshot-schedule.json")); err == nil && !json.Valid(schedule) {
		return errors.New("snapshot-schedule.json is not JSON") // fact 81
	}
	wipe := o.flag("delete-all-blocks")
	salvage := o.flag("hard-replay-blockchain")
	var err error
	switch {
	case wipe || salvage:
		err = f.removeState()
	case !o.flag("replay-blockchain"):
	case !n.chain.leap && o.get("snapshot") == "" && !f.hasFirstBlock():
		return errPartialLog
	default:
		err = removeInside(f.state)
	}
	if wipe {
		err = errors.Join(err, removeInside(f.blocks))
	}
	for _, dir := range []string{f.reversible, f.state, f.snapshots} {
		err = errors.Join(err, os.MkdirAll(dir, 0o755))
	}
	if err != nil || wipe || !salvage {
		return err
	}
	return salvageBlocks(f, o.strides(), f.blocks+"-"+formatTime(n.clock.now()))
}

// hasFirstBlock reports whether the block log or one of its split files began at block 1, even if pruned since.
func (f folders) hasFirstBlock() bool {
	if strides, _ := filepath.Glob(filepath.Join(f.retained, "blocks-1-*.log")); len(strides) > 0 {
		return true
	}
	file, err := os.Open(f.log())
	if err != nil {
		return false
	}
	defer file.Close()
	var head struct{ Version, First uint32 }
	return binary.Read(file, binary.LittleEndian, &head) == nil && head.First == 1
}

// salvageBlocks moves the blocks folder aside, and copies its blocks into a new log, up to the first unreadable one.
func salvageBlocks(f folders, rule strideRule, aside string) (err error) {
	from, openErr := openBlockLog(f, rule)
	if from == nil {
		return openErr
	}
	defer func() { err = errors.Join(err, from.close()) }()
	if err := errors.Join(os.Rename(f.blocks, aside), os.MkdirAll(f.reversible, 0o755)); err != nil {
		return err
	}
	if from.cur == nil {
		return openErr
	}
	to, err := createBlockLog(f, strideRule{}, from.genesis, from.first())
	for err == nil && to.last() < from.last() {
		b, unreadable := from.read(to.last() + 1)
		if unreadable != nil || b == nil {
			break
		}
		err = to.append(b)
	}
	return errors.Join(err, to.close())
}
