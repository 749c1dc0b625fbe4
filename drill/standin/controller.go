package standin

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// controller is the chain: the fork database, the applied head, and the irreversible blocks on disk. Only the main
// thread changes it, except that network threads add to the fork database. They also read the block log.
type controller struct {
	clock   clock
	log     *logger
	sched   *schedule
	genesis *genesis
	chainID Hash
	savanna bool
	leap    bool // --sim-leap
	dirs    folders

	forks *forkDB
	head  *node  // last applied block; differs from the fork database's best head while blocks are pending
	limit uint32 // no block above this height is applied (pause_at_block); 0: none

	arrived arrivals // only with --sim-leap

	diskMu sync.Mutex // guards disk for network threads
	disk   *blockLog
	state  *stateFile
	safety *safetyFile

	finalizers  *finalizers
	pool        []transaction
	deepMindOut *deepMind
	history     *history

	// Called on the main thread:
	info     func()       // head or irreversible block changed
	lib      func(*node)  // a block became irreversible
	accepted func(*node)  // a block was applied, unless this node just produced it
	voted    func([]vote) // votes were cast for the new head
}

var logApplied = site{"controller.cpp", 3616, "log_applied"}

// receive checks a block and adds it to the fork database, on a network thread. It reports whether the block is new.
// The main thread applies it later.
func (c *controller) receive(b *Block) (bool, error) {
	id := b.ID()
	_, root := c.forks.heads()
	if b.Num() <= root.num {
		if known, ok := c.idAt(b.Num()); ok && known == id {
			return false, nil
		}
		return false, errUnlinkable
	}
	if c.forks.find(id) != nil {
		return false, nil
	}
	if slotStart(b.Slot).Sub(c.clock.now()) > 7*time.Second {
		return false, fmt.Errorf("block %s is dated too far ahead", id)
	}
	if err := c.sched.verify(b, c.savanna); err != nil {
		return false, err
	}
	n, err := c.forks.add(b, false)
	if err == nil && c.leap {
		c.arrived.add(n)
	}
	if errors.Is(err, errDuplicate) {
		return false, nil
	}
	return err == nil, err
}

// idAt returns the id of the irreversible block (or the root) at that height.
func (c *controller) idAt(num uint32) (Hash, bool) {
	_, root := c.forks.heads()
	if root.num == num {
		return root.id, true
	}
	c.diskMu.Lock()
	defer c.diskMu.Unlock()
	if c.disk == nil {
		return Hash{}, false
	}
	if b, err := c.disk.read(num); err == nil && b != nil {
		return b.ID(), true
	}
	return Hash{}, false
}

// blockAt returns the block at that height on the best branch, or nil.
func (c *controller) blockAt(num uint32) *Block {
	best, root := c.forks.heads()
	if num > root.num {
		if n := c.forks.ancestor(best, num); n != nil {
			return n.block
		}
		return nil
	}
	c.diskMu.Lock()
	defer c.diskMu.Unlock()
	if c.disk != nil {
		if b, err := c.disk.read(num); err == nil && b != nil {
			return b
		}
	}
	if num == root.num {
		return root.block
	}
	return nil
}

// lookUp finds a block by id or by height, preferring the head's branch. It returns nil if there is none.
func (c *controller) lookUp(idOrHeight string) *Block {
	var id Hash
	if id.UnmarshalText([]byte(idOrHeight)) == nil {
		return c.blockWithID(id)
	}
	height, err := strconv.ParseUint(idOrHeight, 10, 32)
	if err != nil {
		return nil
	}
	if applied := c.forks.ancestor(c.head, uint32(height)); applied != nil {
		return applied.block
	}
	return c.blockAt(uint32(height))
}

func (c *controller) blockWithID(id Hash) *Block {
	if reversible := c.forks.find(id); reversible != nil {
		return reversible.block
	}
	if final := c.blockAt(binary.BigEndian.Uint32(id[:4])); final != nil && final.ID() == id {
		return final
	}
	return nil
}

// applyUpTo moves the head to a block of the fork database, and returns how many blocks it applied.
func (c *controller) applyUpTo(best *node) int {
	if c.limit != 0 && best.num > c.limit {
		if c.head.num >= c.limit {
			return 0
		}
		best = c.forks.ancestor(best, c.limit)
	}
	if best.id == c.head.id {
		return 0
	}
	branch := c.forks.branch(best)
	start := -1
	for i, n := range branch {
		if n.parent != nil && n.parent.id == c.head.id {
			start = i
		}
	}
	if start >= 0 {
		branch = branch[start:]
		for _, n := range branch {
			c.apply(n)
		}
		return len(branch)
	}
	return c.switchForks(best, branch)
}

func (c *controller) switchForks(best *node, branch []*node) int {
	old := c.head
	describe := func(n *node) string {
		return fmt.Sprintf("%s (block number %d %s) [ irreversible_blocknum: %d, block_num: %d, timestamp: %s, id: %s ]", n.id, n.num,
			n.block.Producer, n.lib, n.num, slotTime(n.block.Slot), n.id)
	}
	at := site{"controller.cpp", 4478, "operator()"}
	if c.leap {
		at = site{"controller.cpp", 2355, "maybe_switch_forks"}
		describe = func(n *node) string { return fmt.Sprintf("%s (block number %d)", n.id, n.num) }
	}
	c.log.log(logDefault, levelInfo, at, "switching forks from %s to %s", describe(old), describe(best))
	if old.num == best.num && old.block.Producer == best.block.Producer {
		c.log.log(logDefault, levelWarn, site{"controller.cpp", 4483, "operator()"}, "%s double produced block %d", best.block.Producer, best.num)
	}
	c.deepMindOut.switchFork(old.id, best.id)
	oldIDs := map[Hash]bool{}
	removed := c.forks.branch(old)
	for _, n := range removed {
		oldIDs[n.id] = true
	}
	newIDs := map[Hash]bool{}
	for _, n := range branch {
		newIDs[n.id] = true
	}
	list := func(nodes []*node, except map[Hash]bool) string {
		var parts []string
		for _, n := range nodes {
			if !except[n.id] {
				parts = append(parts, fmt.Sprintf("%d:%s", n.num, n.id))
			}
		}
		return strings.Join(parts, ",")
	}
	gone := list(removed, newIDs)
	fresh := list(branch, oldIDs)
	applied := 0
	for _, n := range branch {
		if !oldIDs[n.id] {
			c.apply(n)
			applied++
		}
	}
	c.log.log(logDefault, levelInfo, site{"controller.cpp", 4593, "operator()"}, "successfully switched fork to new head %s, removed {%s}, applied {%s}",
		best.id, gone, fresh)
	return applied
}

// apply makes n the head, logs it, and advances the irreversible block.
func (c *controller) apply(n *node) {
	b := n.block
	now := c.clock.now()
	age := now.Sub(slotStart(b.Slot))
	if !n.own && !c.leap && (age < 5*time.Minute || n.num%1000 == 0) {
		c.log.log(logDefault, levelInfo, logApplied,
			"Received block %s... #%d @ %s signed by %s [trxs: %d, lib: %d, net: %d, cpu: %d us, elapsed: %d us, applying time: %d us, latency: %d ms]",
			n.id.Short(), n.num, slotTime(b.Slot), b.Producer, len(b.Trxs), loggedLib(n), 120*len(b.Trxs), 100+100*len(b.Trxs),
			20+rand.IntN(60), 150+rand.IntN(300), age.Milliseconds())
	}
	c.accepted(n)
	c.commit(n)
}

// loggedLib is what nodeos prints as lib: 0 while only the genesis block is irreversible.
func loggedLib(n *node) uint32 {
	if n.lib <= 1 {
		return 0
	}
	return n.lib
}

func (c *controller) commit(n *node) {
	if c.history.add(n) != nil {
		return // the main loop will exit
	}
	c.deepMindOut.block(n, n.parent)
	c.head = n
	votes := c.finalizers.applied(n)
	if err := errors.Join(c.state.touch(n.id), c.safety.vote(n, votes)); err != nil {
		dieBySignal(syscall.SIGBUS) // as nodeos does when writing its mapped state to a full disk
	}
	c.voted(votes)
	_, root := c.forks.heads()
	if n.lib > root.num {
		for _, m := range c.forks.branch(n) {
			if m.num > n.lib {
				break
			}
			if err := c.store(m.block); err != nil {
				c.log.raw(err.Error() + "\n") // the disk is full, so watchSpace will exit
				break
			}
			c.forks.advance(m)
			c.lib(m)
		}
	}
	c.info()
}

func (c *controller) store(b *Block) error {
	c.diskMu.Lock()
	defer c.diskMu.Unlock()
	return c.disk.append(b)
}

// close writes the files of a clean shutdown: chain_head.dat and fork_db.dat.
func (c *controller) close() error {
	best, root := c.forks.heads()
	head := savedHead{c.head.id, c.head.num, save(c.head)}
	saved := savedForks{Root: save(root)}
	if c.leap {
		saved.Head = &head
	} else {
		c.log.log(logDefault, levelInfo, site{"block_handle.cpp", 21, "write"}, "Writing chain_head block %d %s", c.head.num, c.head.id)
		if err := writeJSON(c.dirs.head(), head); err != nil {
			return err
		}
	}
	c.log.log(logDefault, levelInfo, site{"fork_database.cpp", 677, "close"}, "Persisting to fork_database file: %s", c.dirs.forkDB())
	c.forks.mu.Lock()
	var nodes []*node
	for _, n := range c.forks.nodes {
		nodes = append(nodes, n)
	}
	c.forks.mu.Unlock()
	sortNodes(nodes)
	for _, n := range nodes {
		saved.Blocks = append(saved.Blocks, n.block)
	}
	if len(nodes) == 0 {
		c.log.log(logDefault, levelInfo, site{"fork_database.cpp", 171, "close_impl"}, "Writing empty fork_database with root %d:%s", root.num, root.id)
	} else {
		c.log.log(logDefault, levelInfo, site{"fork_database.cpp", 168, "close_impl"}, "Writing fork_database %d blocks with root %d:%s and head %d:%s",
			len(nodes), root.num, root.id, best.num, best.id)
	}
	return writeJSON(c.dirs.forkDB(), saved)
}

func (c *controller) writeSnapshot(w io.Writer, n *node, runs int64) error {
	sum, err := c.state.sum(nil, runs)
	if err != nil {
		return err
	}
	head, err := json.Marshal(snapshotFile{Magic: snapshotMagic, Genesis: c.genesis.raw, Chain: c.chainID, Head: save(n), Size: runs * runSize, Sum: sum, Leap: c.leap})
	if err != nil {
		return err
	}
	if _, err := w.Write(snapshotHead(append(head, '\n'), c.chainID, n.block, runs*runSize, c.leap)); err != nil {
		return err
	}
	if _, err := c.state.sum(w, runs); err != nil {
		return err
	}
	_, err = w.Write(snapshotEnd)
	return err
}
