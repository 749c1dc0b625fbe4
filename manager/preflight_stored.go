package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/netutil"
)

// Some keys count only when a cluster is founded or joined. From then on the stored value wins, and an edit of the key
// is refused. The cluster's lease settings may rightly differ from the file, after `config set`. So each start records
// the file's values, by which an edit is told from that.

// startRecordFile is in the raft folder, so that it goes when the member loses its log.
const startRecordFile = "started.json"

// startRecord is what a home last started with.
type startRecord struct {
	Founding *foundingKeys     `json:"founding,omitempty"` // the last values that agreed with the home; nil if none did
	Listen   map[string]string `json:"listen"`             // see listenAddresses
	Files    map[string]string `json:"files"`              // see optionalFiles
	Name     string            `json:"name"`               // see clusterName

	Producers []string `json:"producers,omitempty"` // node.producers, if they agreed with the home
}

// foundingKeys are the keys of config.toml that count only at founding or joining.
type foundingKeys struct {
	Member        string `json:"member"`
	Cluster       string `json:"cluster"`
	NoProducer    bool   `json:"no_producer"`
	AwaitTakeover bool   `json:"await_takeover"`
	Slots         int    `json:"slots"`
	FixedLease    bool   `json:"fixed_lease"`
}

func foundingKeysOf(c *config.Config) foundingKeys {
	return foundingKeys{
		Member: c.Manager.ID, Cluster: c.Cluster.Name, NoProducer: c.Cluster.NoProducer,
		AwaitTakeover: c.Cluster.AwaitTakeover, Slots: c.Lease.Slots, FixedLease: c.Lease.Fixed,
	}
}

// readStartRecord returns nil if there is no usable record. The checks then ask the cluster's state, which is slower.
func readStartRecord(c *config.Config) *startRecord {
	record, found, _ := durable.Load[startRecord](filepath.Join(c.RaftDir(), startRecordFile))
	if !found {
		return nil
	}
	return &record
}

func (r startRecord) write(c *config.Config) error {
	return durable.Save(filepath.Join(c.RaftDir(), startRecordFile), r)
}

// hasStarted reports whether a manager has opened the home's raft folder.
func hasStarted(c *config.Config) bool { return cluster.HasLog(c.RaftDir()) }

// storedFacts are what a home knows about itself. Empty values are unknown.
type storedFacts struct {
	member   string
	cluster  fsm.Cluster
	started  time.Time // of the member's last manager
	lastName string    // under which that manager gossiped
	agrees   bool      // the configuration is known not to contradict them
}

// checkStored refuses the founding keys and the producers that contradict the home.
func (p *preflight) checkStored(ctx context.Context) error {
	before := p.lastFoundingKeys()
	isUnchanged := before != nil && *before == foundingKeysOf(p.cfg) && slices.Equal(p.last.Producers, p.cfg.Node.Producers)
	isNew := !hasStarted(p.cfg) && !p.running
	if isUnchanged || isNew {
		p.stored.agrees = true
		return nil
	}
	var readErr error
	if p.running {
		p.stored, readErr = askManager(ctx, p.cfg)
	} else {
		p.stored, readErr = readRaftFolder(p.cfg)
	}
	if readErr != nil {
		p.NotChecked = append(p.NotChecked, fmt.Sprintf("whether [cluster] and [lease] agree with the cluster (%v)", readErr))
	}
	if before != nil && p.stored.cluster.Name != "" {
		p.stored.member = cmp.Or(p.stored.member, before.Member)
	}
	if !p.cfg.Plain() {
		p.stored.member = "" // checkTLS compares the ID with the certificate
	}
	p.stored.lastName = p.lastName()
	err := p.stored.check(p.cfg, before)
	p.stored.agrees = readErr == nil && err == nil
	if name := p.stored.cluster.Name; p.stored.agrees && name != "" && name != p.cfg.Cluster.Name {
		p.stored.agrees = false
		p.Doubts = append(p.Doubts, &config.Problem{
			File: p.cfg.File(), Key: "cluster.name",
			Message: fmt.Sprintf("the cluster's name is %q, so this member hears only those that have the same edit", name),
			Hint:    fmt.Sprintf("write name = %q; if all members have the edit, do that while all are stopped", name),
		})
	}
	return err
}

// lastName returns the name under which the home last gossiped; "" if unknown. Earlier releases kept no record, and
// used the file's name. A cluster in which all members have edited it works, and must not be split by an upgrade.
func (p *preflight) lastName() string {
	if p.last != nil {
		return p.last.Name
	}
	if info, err := os.Stat(p.cfg.File()); err == nil && info.ModTime().Before(p.stored.started) {
		return p.cfg.Cluster.Name
	}
	return ""
}

func readRaftFolder(c *config.Config) (storedFacts, error) {
	state, err := cluster.StoredState(c.RaftDir())
	if err != nil {
		return storedFacts{}, err
	}
	return storedFacts{cluster: state.Cluster, started: time.UnixMilli(state.Members[c.Manager.ID].Started)}, nil
}

func (p *preflight) lastFoundingKeys() *foundingKeys {
	if p.last == nil {
		return nil
	}
	return p.last.Founding
}

// askManagerTimeout keeps a manager that hangs from holding up its replacement.
const askManagerTimeout = 5 * time.Second

// askManager asks the running manager, which has locked the raft log.
func askManager(ctx context.Context, c *config.Config) (facts storedFacts, err error) {
	cl, err := client.New(client.Config{Servers: []string{netutil.SocketURL(c.APISocket())}})
	if err != nil {
		return facts, err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, askManagerTimeout)
	defer cancel()
	overview, err := cl.Overview(ctx)
	if err != nil {
		return facts, err
	}
	facts.member = overview.Member
	facts.started = startInCompany(overview)
	settings, err := cl.Settings(ctx)
	if err != nil {
		return facts, err
	}
	facts.cluster = fsm.Cluster{
		Name: settings.Cluster, NoProducer: overview.NoProducer, Slots: settings.Slots, FixedLease: settings.FixedLease,
		Producers: settings.Producers,
	}
	return facts, nil
}

// startInCompany returns when the answering manager started. It is zero if that manager hears no other, since its name
// is then not worth keeping.
func startInCompany(o wire.Overview) (started time.Time) {
	self := slices.IndexFunc(o.Members, func(m wire.Member) bool { return m.ID == o.Member })
	hearsAnother := slices.ContainsFunc(o.Members, func(m wire.Member) bool { return m.Alive && m.ID != o.Member })
	if self >= 0 && hearsAnother {
		started, _ = time.Parse(time.RFC3339, o.Members[self].Started) // zero if it is unknown
	}
	return started
}

// check returns the keys of c that contradict the facts. before has the file's earlier values, and may be nil.
func (s storedFacts) check(c *config.Config, before *foundingKeys) error {
	if s.member != "" && s.member != c.Manager.ID {
		return anotherMembersHome(c, s.member)
	}
	stored := s.cluster
	if stored.Name == "" { // this member has not joined a cluster yet
		return nil
	}
	found := []error{checkProducers(c, stored)}
	refuse := func(key string, value any, message, advice string) {
		found = append(found, &config.Problem{File: c.File(), Key: key, Value: fmt.Sprintf("%#v", value), Message: message, Hint: advice})
	}
	now := foundingKeysOf(c)
	if now.Cluster != stored.Name && now.Cluster != s.lastName {
		refuse("cluster.name", now.Cluster, fmt.Sprintf("this home belongs to cluster %q, and a cluster cannot be renamed", stored.Name),
			"write name = "+strconv.Quote(cmp.Or(s.lastName, stored.Name)))
	}
	if now.NoProducer != stored.NoProducer {
		refuse("cluster.no_producer", now.NoProducer, "whether a cluster produces is decided when it is founded",
			fmt.Sprintf("write no_producer = %t; a member of another cluster needs a new home", stored.NoProducer))
	}
	if before == nil {
		return errors.Join(found...)
	}
	const onlyAtFounding = "counts only when a cluster is founded"
	if now.AwaitTakeover && !before.AwaitTakeover {
		refuse("cluster.await_takeover", true, onlyAtFounding, "remove it: it does not stop a cluster that signs")
	}
	raftNeedsMore := before.Slots < c.Raft.MinSlots() // longer raft timeouts are valid only with more slots
	if now.Slots != before.Slots && uint64(now.Slots) != stored.Slots && !raftNeedsMore {
		refuse("lease.slots", now.Slots, fmt.Sprintf("%s, and this one has %d", onlyAtFounding, stored.Slots),
			fmt.Sprintf("undo the edit, or run: roundtable config set slots=%d", now.Slots))
	}
	if now.FixedLease != before.FixedLease && now.FixedLease != stored.FixedLease {
		refuse("lease.fixed", now.FixedLease, onlyAtFounding,
			fmt.Sprintf("undo the edit, or run: roundtable config set fixed_lease=%t", now.FixedLease))
	}
	return errors.Join(found...)
}

func anotherMembersHome(c *config.Config, member string) error {
	return &config.Problem{
		File: c.File(), Key: "manager.id", Value: c.Manager.ID, Message: fmt.Sprintf("this is the home of member %q", member),
		Hint: "restore this member's own config.toml; to copy settings, use home export and home import",
	}
}

// clusterName returns the name under which this member gossips. Members ignore other names, so an edit counts only if
// it restores the stored name.
func (p *preflight) clusterName() string {
	name := p.cfg.Cluster.Name
	if p.stored.agrees || name == p.stored.cluster.Name {
		return name
	}
	return cmp.Or(p.stored.lastName, p.stored.cluster.Name, name)
}

// nextRecord returns the record of this start. A refused edit stays out of it, and so remains an edit.
func (p *preflight) nextRecord() startRecord {
	record := startRecord{Founding: p.lastFoundingKeys(), Listen: listenAddresses(p.cfg), Files: optionalFiles(p.cfg), Name: p.clusterName()}
	if p.stored.agrees {
		record.Founding = new(foundingKeysOf(p.cfg))
		record.Producers = p.cfg.Node.Producers
	}
	return record
}
