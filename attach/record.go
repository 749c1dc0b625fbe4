package attach

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"roundtable/durable"
	"roundtable/node/options"
	"roundtable/node/running"
	"roundtable/textfile"
)

// RecordName is the file in the home that the way back needs.
const RecordName = "attached.json"

// Step is how far an attach or a detach has come. Each step is written down before it begins.
type Step string

// The steps of attach, then those of detach.
const (
	Preparing Step = "preparing" // home, service, vote: the old node runs as before
	Stopping  Step = "stopping"  // the old node is being stopped; the cluster grants no lease
	Taking    Step = "taking"    // it has ended, and the cluster may have been told to produce
	Attached  Step = "attached"
	Yielding  Step = "yielding"  // the cluster gives production away
	Leaving   Step = "leaving"   // the cluster signs no more: the manager may stop
	Returning Step = "returning" // it is stopped: the old node may start
	Kept      Step = "kept"      // detached, and the old node stays stopped
	Detached  Step = "detached"
)

// Record is attached.json. It has no secrets.
type Record struct {
	Version  int    `json:"version"`
	Step     Step   `json:"step"`
	Began    string `json:"began"`
	Member   string `json:"member"`
	Home     string `json:"home"`
	Founded  bool   `json:"founded"`  // this member founded the cluster
	Produced bool   `json:"produced"` // the old node signed for its account whenever that was scheduled
	Paused   bool   `json:"paused"`   // it was paused by an order, which its next start would forget

	PID    int    `json:"pid"` // of the old node
	Config string `json:"config"`
	Data   string `json:"data"`

	Owner   Owner    `json:"owner"`
	Manager Manager  `json:"manager"`
	Files   []string `json:"files"`  // made outside of the home
	Others  bool     `json:"others"` // other members stay in the cluster, and might be told to produce

	// Earlier releases did not record the fields below: there, empty means unknown.

	Process     running.Process `json:"process,omitzero"`      // PID with its start time: a later process may get the same number
	Dir         string          `json:"dir,omitempty"`         // the old node's working directory, where its scripts are run
	Resumed     bool            `json:"resumed,omitempty"`     // it starts paused, and was resumed through its API
	Accounts    []string        `json:"accounts,omitempty"`    // its producer-name values
	Keys        []string        `json:"keys,omitempty"`        // the public keys that it can sign blocks with
	ChainID     string          `json:"chain_id,omitempty"`    // of its chain
	ChainAPI    Endpoint        `json:"chain_api,omitzero"`    // serves get_info
	ProducerAPI Endpoint        `json:"producer_api,omitzero"` // serves paused
	ResumeAPI   Endpoint        `json:"resume_api,omitzero"`   // serves resume
	OneStart    []string        `json:"one_start,omitempty"`   // names of its options that were for one start, such as snapshot
}

// Endpoint is where a nodeos serves a part of its API. The zero value means that it has none, or that it is unknown.
type Endpoint struct {
	Address string `json:"address"`        // HOST:PORT or unix:///PATH, as this host reaches it
	Host    string `json:"host,omitempty"` // the Host header, if nodeos wants another one than Address
}

// Manager is how this member's manager is started and stopped.
type Manager struct {
	Start string `json:"start,omitempty"` // command lines; empty: systemd has it
	Stop  string `json:"stop,omitempty"`
	UID   int    `json:"uid"` // that it runs as
	GID   int    `json:"gid"`
}

// ReadRecord reads the record of a home; fs.ErrNotExist if it has none.
func ReadRecord(home string) (*Record, error) {
	text, err := os.ReadFile(filepath.Join(home, RecordName))
	if err != nil {
		return nil, err
	}
	var r Record
	if err := json.Unmarshal(text, &r); err != nil || r.Version != 1 {
		return nil, &Problem{filepath.Join(home, RecordName) + " is damaged, or of a later version", "put a copy back, or use the version of roundtable that wrote it"}
	}
	r.Home = home // it may have been moved
	return &r, nil
}

// write records the next step.
func (r *Record) write(step Step) error {
	r.Step = step
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return r.Manager.as(func() error { return durable.Write(filepath.Join(r.Home, RecordName), append(text, '\n')) })
}

// as does something as the manager's user, so that the files are its own; nobody else's folder is written to as root.
func (m Manager) as(do func() error) error { return as(m.UID, m.GID, do) }

func as(uid, gid int, do func() error) (err error) {
	if os.Geteuid() != 0 || uid == 0 {
		return do()
	}
	// For the whole process, and back.
	if err := errors.Join(syscall.Setresgid(-1, gid, -1), syscall.Setresuid(-1, uid, -1)); err != nil {
		return fmt.Errorf("attach: become user %d: %w", uid, err)
	}
	defer func() { err = errors.Join(err, syscall.Setresuid(-1, 0, -1), syscall.Setresgid(-1, 0, -1)) }()
	return do()
}

// asOwner does something in a folder as the user that it belongs to.
func asOwner(dir string, do func() error) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return do()
	}
	return as(int(owner.Uid), int(owner.Gid), do)
}

// makeHome makes the home's folder for the manager's user.
func (r *Record) makeHome() error {
	if err := os.MkdirAll(r.Home, 0o700); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return nil
	}
	return os.Lchown(r.Home, r.Manager.UID, r.Manager.GID)
}

// Lock keeps a second attach or detach of the same home or data away, until it is released or the process ends.
func Lock(dirs ...string) (release func(), err error) {
	var held []*os.File
	release = func() {
		for _, f := range held {
			_ = f.Close()
		}
	}
	for _, dir := range dirs {
		f, err := os.Open(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			held = append(held, f)
			err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		}
		if errors.Is(err, unix.EWOULDBLOCK) {
			release()
			return nil, &Problem{"another roundtable attach or detach works on " + dir, "wait until it has ended"}
		}
		if err != nil {
			release()
			return nil, err
		}
	}
	return release, nil
}

// aside is the name of the old config.ini while the node is attached.
func aside(config string) string { return config + ".before-roundtable" }

const guard = `# The data of this node belongs to the Roundtable manager in HOME.
# Its own configuration is in ASIDE. "roundtable detach" puts it back.
# nodeos refuses this file: a second node with the same key would sign the same slots, and destroy the data.
managed-by-roundtable = HOME
`

// setAside replaces the old config.ini by one that nodeos refuses.
func (r *Record) setAside() error {
	if r.Config == "" {
		return nil
	}
	return asOwner(filepath.Dir(r.Config), func() error {
		if _, err := os.Lstat(aside(r.Config)); errors.Is(err, fs.ErrNotExist) {
			if err := os.Rename(r.Config, aside(r.Config)); err != nil {
				return err
			}
		}
		return durable.Write(r.Config, []byte(strings.NewReplacer("HOME", r.Home, "ASIDE", aside(r.Config)).Replace(guard)))
	})
}

// putBack puts the old config.ini back: the same file, with its owner, mode and time. One line is added where the node was paused: it would
// produce as soon as it started.
func (r *Record) putBack() error {
	if r.Config == "" {
		return nil
	}
	return asOwner(filepath.Dir(r.Config), func() error {
		if _, err := os.Lstat(aside(r.Config)); errors.Is(err, fs.ErrNotExist) { // it is back
			return nil
		}
		if r.Paused {
			if err := pause(aside(r.Config)); err != nil {
				return err
			}
		}
		return errors.Join(os.Rename(aside(r.Config), r.Config), durable.Sync(filepath.Dir(r.Config)))
	})
}

// pause lets a node start without producing.
func pause(config string) error {
	text, err := textfile.Read(config)
	if err != nil {
		return err
	}
	const key = "pause-on-startup"
	var lines []string
	for line := range strings.Lines(string(text)) {
		if one, err := options.Parse(line); err != nil || len(one) == 0 || one[0].Key != key {
			lines = append(lines, strings.TrimRight(line, "\r\n"))
		}
	}
	lines = append(lines, key+" = true # it was paused when roundtable took it over", "")
	return os.WriteFile(config, []byte(strings.Join(lines, "\n")), 0) // the file keeps its mode and its owner
}
