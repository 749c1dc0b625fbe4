package attach

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/textfile"
	"roundtable/node/attach/running"
)

// RecordName is the name of the file in the home that stores the Record.
const RecordName = "attached.json"

// Step is a stage of an attach or a detach, recorded before it begins. It does not show whether the old node or the
// cluster signs, because operators may also start nodes or take over production manually.
type Step string

// The steps of attach, then those of detach.
const (
	Preparing Step = "preparing" // setting up the home, the service and the raft vote; the old node still runs
	Stopping  Step = "stopping"  // the old node is being stopped; no lease is granted while it can sign
	Taking    Step = "taking"    // the old node has exited, and the cluster may have taken over
	Attached  Step = "attached"
	Yielding  Step = "yielding"  // the cluster is yielding production
	Leaving   Step = "leaving"   // the cluster no longer signs, so the manager may stop
	Returning Step = "returning" // the manager is stopped, so the old node may start
	Returned  Step = "returned"  // the old node is confirmed working, so the member may leave the cluster
	Kept      Step = "kept"      // detached, and the old node stays stopped
	Detached  Step = "detached"
)

// Record is the content of attached.json: the state that Detach needs. Its command lines are stored as the
// operator gave them, including any secrets in them.
type Record struct {
	Version  int    `json:"version"`
	Step     Step   `json:"step"`
	Began    string `json:"began"`
	Member   string `json:"member"`
	Home     string `json:"home"`
	Founded  bool   `json:"founded"`  // this member founded the cluster
	Produced bool   `json:"produced"` // the old node was the active signer for its accounts, scheduled or not
	Paused   bool   `json:"paused"`   // it was paused through its API, and a restart would unpause it

	PID    int    `json:"pid"` // of the old node
	Config string `json:"config"`
	Data   string `json:"data"`

	Owner   Owner    `json:"owner"`
	Manager Manager  `json:"manager"`
	Files   []string `json:"files"`  // files that attach created outside the home
	Others  bool     `json:"others"` // the member has left, and the remaining members might produce

	// Earlier releases did not record the fields below, so empty may mean unknown.

	Process     running.Process `json:"process,omitzero"`   // PID and start time, because PIDs are reused
	Dir         string          `json:"dir,omitempty"`      // the old node's working directory, where its scripts are run
	Resumed     bool            `json:"resumed,omitempty"`  // it starts paused, and was resumed through its API
	Accounts    []string        `json:"accounts,omitempty"` // its producer-name values
	Keys        []string        `json:"keys,omitempty"`     // the public keys that it can sign blocks with
	ChainID     string          `json:"chain_id,omitempty"`
	ChainAPI    Endpoint        `json:"chain_api,omitzero"`    // serves get_info
	ProducerAPI Endpoint        `json:"producer_api,omitzero"` // serves the "paused" call
	ResumeAPI   Endpoint        `json:"resume_api,omitzero"`   // serves the "resume" call
	OneStart    []string        `json:"one_start,omitempty"`   // its options meant for a single start, such as snapshot

	OneStartInFiles  []string `json:"one_start_in_files,omitempty"` // the OneStart options found in the start command
	PausedByArgument bool     `json:"paused_by_argument,omitempty"` // its command line has --pause-on-startup
	Relayed          bool     `json:"relayed,omitempty"`            // the manager's public API takes over ChainAPI's port
	Relay            bool     `json:"relay,omitempty"`              // its cluster has no producer

	Program string `json:"program,omitempty"`  // the nodeos binary that Owner starts; for a container, this host's copy
	Image   string `json:"image,omitempty"`    // the version of nodeos in its container
	ImageID string `json:"image_id,omitempty"` // the image that had this version

	OldSeen  time.Time       `json:"old_seen,omitzero"` // when the old node was last seen running
	Ending   running.Process `json:"ending,omitzero"`   // the old node's process as of OldSeen
	Launched time.Time       `json:"launched,omitzero"` // earliest time its start command may have run
	Peers    bool            `json:"peers,omitempty"`   // the cluster had other members when last checked
	APIs     []string        `json:"apis,omitempty"`    // the other members' URLs, after detach --keep-production
	Found    []string        `json:"found,omitempty"`   // entries in the home that predate attach
	Retired  string          `json:"retired,omitempty"` // the home's new name after detach

	untrusted bool // root read the file, but another user can write it; see validateRecord
}

// Endpoint is where a nodeos serves part of its API. The zero value means absent or unknown.
type Endpoint struct {
	Address string `json:"address"`        // HOST:PORT or unix:///PATH, as seen from this host
	Host    string `json:"host,omitempty"` // the Host header, if it must differ from Address
}

// Manager describes how this member's manager is started and stopped.
type Manager struct {
	Start string `json:"start,omitempty"` // command lines; empty if systemd runs it
	Stop  string `json:"stop,omitempty"`
	UID   int    `json:"uid"` // the user it runs as
	GID   int    `json:"gid"`
	Dir   string `json:"dir,omitempty"` // where the command lines are run
}

// ReadRecord reads a home's Record. It returns fs.ErrNotExist if there is none.
func ReadRecord(home string) (*Record, error) {
	path := filepath.Join(home, RecordName)
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	text, err := textfile.ReadAllBytes(f, path)
	if err != nil {
		return nil, err
	}
	var r Record
	if err := json.Unmarshal(text, &r); err != nil || r.Version != 1 {
		return nil, &Problem{
			path + " is damaged, or from a newer version", "restore a copy, or use the version of roundtable that wrote it",
		}
	}
	r.Home = home // it may have been moved
	if os.Geteuid() == 0 && !onlyRootWrites(info) {
		return &r, r.markUntrusted(info)
	}
	return &r, nil
}

// Update replaces the recorded commands with those that a repeated attach was given. It refuses a command for something
// that systemd or a container engine controls, because the interrupted run has already changed that setup.
func (r *Record) Update(o Options) error {
	const hint = "repeat the command without them, or go back first: roundtable detach"
	if o.StartCommand != "" && r.Owner.Start == "" {
		return &Problem{"the interrupted attach has stopped " + r.Owner.String() + ", so it cannot use commands now", hint}
	}
	if o.ManagerStart != "" && r.Manager.Start == "" {
		return &Problem{"the interrupted attach has installed " + r.unit() + ", so it cannot use commands now", hint}
	}
	if o.StartCommand != "" {
		r.Owner.Start = withAbsolutePaths(o.StartCommand)
		r.Owner.Stop = withAbsolutePaths(o.StopCommand)
	}
	if o.ManagerStart != "" {
		r.Manager.Start = o.ManagerStart
		r.Manager.Stop = o.ManagerStop
		r.Manager.Dir, _ = os.Getwd() // if unknown, later runs use their working directory
	}
	return nil
}

// write records the next step. Root keeps owning the file, so a later run knows the home's owner has not changed it.
func (r *Record) write(step Step) error {
	r.Step = step
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	text = append(text, '\n')
	if os.Geteuid() == 0 && !r.untrusted {
		return writeAsRoot(r.Home, RecordName, text)
	}
	return r.Manager.asUser(func() error { return durable.Write(filepath.Join(r.Home, RecordName), text) })
}

// Lock prevents a concurrent attach or detach of the same home or data, until release is called or the process exits.
func Lock(dirs ...string) (release func(), err error) {
	var held []*fsutil.LockFile
	release = func() {
		for _, f := range held {
			_ = f.Close()
		}
	}
	for i, dir := range dirs {
		if slices.ContainsFunc(dirs[:i], func(other string) bool { return fsutil.SameFile(other, dir) }) {
			release()
			return nil, &Problem{
				"the home and the node's data are the same folder: " + dir,
				"give the manager a folder of its own with --home",
			}
		}
		f, err := fsutil.OpenLockFile(dir, os.O_RDONLY, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			held = append(held, f)
			err = f.TryLock(fsutil.Exclusive)
		}
		if errors.Is(err, fsutil.ErrLocked) {
			release()
			return nil, &Problem{
				"another roundtable attach or detach is working on " + dir,
				"wait until it has finished",
			}
		}
		if err != nil {
			release()
			return nil, err
		}
	}
	return release, nil
}
