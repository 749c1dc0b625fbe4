package standin

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// stateFile is state/shared_memory.bin: a sparse file whose data each block changes in place. Its dirty byte is set
// while a process has it open, so a second process on a live directory sees "dirty" rather than a lock. (Like a real
// nodeos, the stand-in takes a POSIX lock, but only after checking the flag.)
//
// The data is stored in runs of 64 KiB with holes between them. A clean shutdown writes their checksum and the head's
// id, and each startup verifies both. A corrupt page causes a silent SIGSEGV, as in nodeos, and a mismatch with
// chain_head.dat causes an exception.
type stateFile struct {
	file  *os.File
	head  stateHead
	churn int // pages changed per block
}

// stateHead is the header that follows the dirty byte.
type stateHead struct {
	Size    int64           `json:"size"`
	Runs    int64           `json:"runs"`
	Sum     uint32          `json:"sum"`  // checksum of the runs at the last clean shutdown
	Head    Hash            `json:"head"` // head block at the last clean shutdown
	Genesis json.RawMessage `json:"genesis"`
	Unborn  bool            `json:"unborn,omitempty"` // startup has never completed with this state
	Build   string          `json:"build,omitempty"`  // the build that wrote it
	Spread  int64           `json:"spread,omitempty"` // the original size, if the file has grown: the runs do not move
}

const (
	stateMagic  = "SIMSTATE"
	leapMagic   = "EOSIODB3"
	dirtyOffset = 8
	headOffset  = 64
	pageSize    = 4 << 10
	runSize     = 64 << 10
	runsBegin   = 1 << 20
)

var errDirty = &chainError{code: 13, name: "N5boost10wrapexceptISt12system_errorEE", what: "Database dirty flag set", exit: 2,
	entries: []errorEntry{{"rethrow Database dirty flag set: ", `{"what":"Database dirty flag set"}`, chainInitSite}}}

var chainInitSite = site{"chain_plugin.cpp", 1130, "plugin_initialize"}

type stateSize struct {
	mib, data, churn int64
	build, magic     string
}

func (o *options) stateSize() stateSize {
	magic := stateMagic
	if o.flag("sim-leap") {
		magic = leapMagic
	}
	used := max(o.num("sim-state-mb"), o.profile().State>>20)
	return stateSize{o.num("chain-state-db-size-mb"), used, o.num("sim-state-churn"), o.get("sim-build"), magic}
}

// checkHeader checks the magic and dirty flag of an existing state. nodeos does so before it opens the block log, so it
// reports only the dirty state, even if the same crash damaged the log.
func (f folders) checkHeader(want string) error {
	file, err := os.Open(f.memory())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()
	var magic [9]byte
	if _, err := file.ReadAt(magic[:], 0); err != nil {
		return badState("Failed to read DB header")
	}
	if !bytes.Equal(magic[:8], []byte(want)) {
		return badState(`"state" database format not compatible with this version of chainbase.: Database format not compatible with this version of chainbase`)
	}
	if magic[dirtyOffset] != 0 {
		return errDirty
	}
	return nil
}

func openState(f folders, size stateSize, genesis json.RawMessage) (*stateFile, error) {
	fresh := !f.exists(f.memory())
	file, err := os.OpenFile(f.memory(), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	s := &stateFile{file: file, churn: int(size.churn << 10 / pageSize)}
	if fresh {
		s.head = stateHead{Size: size.mib << 20, Genesis: genesis, Unborn: true, Build: size.build}
		s.head.Runs = max(min(size.data<<20, s.head.Size-runsBegin)/runSize, 0)
		dirtyHeader := []byte(size.magic + "\x01") // one write: a kill must not leave a clean state with no header
		return s, errors.Join(file.Truncate(s.head.Size), s.write(dirtyHeader, 0), s.lock(), s.mark(1), s.fill(), s.writeHead())
	}
	if err := s.check(); err != nil {
		return nil, err
	}
	if s.head.Build != size.build {
		return nil, errors.Join(badState("Database incompatible; All environment parameters must match"), file.Close())
	}
	if s.head.Unborn { // fact 56
		return nil, errors.Join(newError(3060005, "bad_database_version_exception", "The state has no usable version",
			"state database version pre-dates versioning, please restore from a compatible snapshot or replay!", "", site{"controller.cpp", 2042, "validate_db_version"}), file.Close())
	}
	if want := size.mib << 20; want > s.head.Size { // a smaller size is not an error
		s.head.Spread = cmp.Or(s.head.Spread, s.head.Size)
		s.head.Size = want
		if err := errors.Join(file.Truncate(want), s.writeHead()); err != nil {
			return nil, err
		}
	}
	if err := s.lock(); err != nil {
		return nil, errors.Join(badState("Could not gain write access to the shared memory file"), file.Close())
	}
	return s, s.mark(1)
}

// check verifies the header and data of a cleanly closed state. A truncated file hangs nodeos forever (fact 21), and a
// corrupt page crashes it.
func (s *stateFile) check() (err error) {
	if s.head, err = readStateHead(s.file); errors.Is(err, errStateHead) {
		dieBySignal(syscall.SIGSEGV)
	} else if err != nil {
		return err
	}
	if info, err := s.file.Stat(); err != nil || info.Size() < s.head.Size {
		signal.Ignore(syscall.SIGTERM, syscall.SIGINT)
		for {
			_ = spin(1 << 20)
		}
	}
	if s.head.Unborn {
		return nil
	}
	sum, err := s.sum(nil, s.head.Runs)
	if err == nil && sum != s.head.Sum {
		dieBySignal(syscall.SIGSEGV)
	}
	return err
}

var errStateHead = errors.New("shared_memory.bin: damaged header")

func readStateHead(file *os.File) (head stateHead, err error) {
	data := make([]byte, pageSize-headOffset)
	if _, err := file.ReadAt(data, headOffset); err != nil && !errors.Is(err, io.EOF) {
		return head, err
	}
	n := binary.LittleEndian.Uint32(data)
	if n > uint32(len(data)-4) || json.Unmarshal(data[4:4+n], &head) != nil {
		return stateHead{}, errStateHead
	}
	return head, nil
}

func badState(what string) *chainError {
	data, _ := json.Marshal(map[string]string{"what": what})
	return &chainError{code: 13, name: "N5boost10wrapexceptISt12system_errorEE", what: what,
		entries: []errorEntry{{"rethrow " + what + ": ", string(data), chainInitSite}}}
}

func (s *stateFile) lock() error {
	return unix.FcntlFlock(s.file.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
}

func (s *stateFile) write(b []byte, at int64) error {
	_, err := s.file.WriteAt(b, at)
	return err
}

// mark sets the dirty byte. Like nodeos, it syncs the data first and the byte afterwards, so that a state that looks
// clean after a power loss is complete.
func (s *stateFile) mark(dirty byte) error {
	return errors.Join(s.file.Sync(), s.write([]byte{dirty}, dirtyOffset), s.file.Sync())
}

func (s *stateFile) writeHead() error {
	data, err := json.Marshal(s.head)
	if err != nil {
		return err
	}
	if len(data)+4 > pageSize-headOffset {
		return errors.New("shared_memory.bin: its header is too long")
	}
	return s.write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(data))), data...), headOffset)
}

// runOffset returns the offset of run i.
func (s *stateFile) runOffset(i int64) int64 {
	step := (cmp.Or(s.head.Spread, s.head.Size) - runsBegin) / max(s.head.Runs, 1) / runSize * runSize
	return runsBegin + i*step
}

func (s *stateFile) fill() error {
	buf := make([]byte, runSize)
	for i := range s.head.Runs {
		for p := range int64(runSize / pageSize) {
			page(buf[p*pageSize:][:pageSize], uint64(i*runSize/pageSize+p))
		}
		if err := s.write(buf, s.runOffset(i)); err != nil {
			return err
		}
	}
	return nil
}

// touch changes some pages, as applying a block does.
func (s *stateFile) touch(id Hash) error {
	if s == nil || s.head.Runs == 0 {
		return nil
	}
	pages := uint64(s.head.Runs) * (runSize / pageSize)
	buf := make([]byte, pageSize)
	seed := binary.LittleEndian.Uint64(id[8:])
	for range s.churn {
		seed = xorshift(seed)
		page(buf, seed)
		p := int64(seed % pages)
		if err := s.write(buf, s.runOffset(p*pageSize/runSize)+p*pageSize%runSize); err != nil {
			return err
		}
	}
	return nil
}

// page generates the content of a page. Half of it is incompressible, as in a real state.
func page(b []byte, seed uint64) {
	x := xorshift(seed ^ 0x9e3779b97f4a7c15)
	for i := 0; i < len(b)/2; i += 8 {
		x = xorshift(x)
		binary.LittleEndian.PutUint64(b[i:], x)
	}
	for i := len(b) / 2; i < len(b); i += 16 {
		binary.LittleEndian.PutUint64(b[i:], seed)
		binary.LittleEndian.PutUint64(b[i+8:], uint64(i))
	}
}

// xorshift is xorshift64.
func xorshift(x uint64) uint64 {
	if x == 0 {
		x = 1
	}
	x ^= x << 13
	x ^= x >> 7
	return x ^ x<<17
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sum checksums the given number of runs, and copies them to w unless w is nil.
func (s *stateFile) sum(w io.Writer, runs int64) (uint32, error) {
	h := crc32.New(castagnoli)
	both := io.Writer(h)
	if w != nil {
		both = io.MultiWriter(h, w)
	}
	for i := range runs {
		if _, err := io.Copy(both, io.NewSectionReader(s.file, s.runOffset(i), runSize)); err != nil {
			return 0, err
		}
	}
	return h.Sum32(), nil
}

// close marks the state clean at head. With a zero head, it keeps the header unchanged.
func (s *stateFile) close(head Hash) error {
	var err error
	if head != (Hash{}) {
		if s.head.Sum, err = s.sum(nil, s.head.Runs); err == nil {
			s.head.Head = head
			s.head.Unborn = false
			err = s.writeHead()
		}
	}
	return errors.Join(err, s.mark(0), s.file.Close())
}

// dieBySignal kills the process silently with sig. Go's own handler would print a trace and exit with code 2.
func dieBySignal(sig syscall.Signal) {
	_ = unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{})
	var standard struct { // kernel_sigaction: SIG_DFL, no flags
		handler, flags, restorer uintptr
		mask                     uint64
	}
	_, _, _ = unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(sig), uintptr(unsafe.Pointer(&standard)), 0,
		unsafe.Sizeof(standard.mask), 0, 0)
	_ = unix.Kill(os.Getpid(), sig)
	select {}
}
