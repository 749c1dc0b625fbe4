package standin

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
)

// genesis holds the parts of genesis.json that the stand-in needs. The chain id covers the whole file.
type genesis struct {
	raw       json.RawMessage
	timestamp time.Time
	key       k1.PublicKey
	accounts  []account
}

// defaultGenesis is what nodeos uses without --genesis-json on an empty data directory.
const defaultGenesis = `{"initial_timestamp":"2018-06-01T12:00:00.000","initial_key":"EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"}`

func readGenesis(path string) (*genesis, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return parseGenesis(data)
}

func parseGenesis(data []byte) (*genesis, error) {
	var g struct {
		Timestamp string    `json:"initial_timestamp"`
		Key       string    `json:"initial_key"`
		Accounts  []account `json:"sim_accounts"`
	}
	if err := json.Unmarshal(data, &g); err != nil {
		return nil, fmt.Errorf("genesis: %w", err)
	}
	t, err := time.Parse("2006-01-02T15:04:05.999", strings.TrimSuffix(g.Timestamp, "Z"))
	if err != nil {
		return nil, fmt.Errorf("genesis: %w", err)
	}
	key, err := k1.ParsePublic(g.Key)
	if err != nil {
		return nil, fmt.Errorf("genesis: %w", err)
	}
	var canon any // key order and white space do not matter
	if err := json.Unmarshal(data, &canon); err != nil {
		return nil, err
	}
	raw, err := json.Marshal(canon)
	if err != nil {
		return nil, err
	}
	return &genesis{raw: raw, timestamp: t, key: key, accounts: g.Accounts}, nil
}

// block returns block 1, which is not signed.
func (g *genesis) block() *Block {
	h := Header{Slot: nextSlot(g.timestamp) - 1, Producer: "eosio"}
	h.ActionRoot = Hash(sha256.Sum256(g.raw))
	return &Block{Header: h}
}

// authority lists a producer's signing keys. In the stand-in, any one of them suffices.
type authority struct{ keys []k1.PublicKey }

// json formats the authority as nodeos does: [0,{"threshold":1,"keys":[...]}].
func (a authority) json() string {
	parts := make([]string, len(a.keys))
	for i, k := range a.keys {
		parts[i] = fmt.Sprintf(`{"key":"%s","weight":1}`, k)
	}
	return `[0,{"threshold":1,"keys":[` + strings.Join(parts, ",") + `]}]`
}

// schedule assigns slots to producers.
type schedule struct {
	names []string
	auths map[string]authority
	path  string // from --sim-schedule-file

	mu       sync.Mutex
	lastRead time.Time
	changes  []change // in slot order
}

// change is a schedule that takes effect at a given slot.
type change struct {
	from  uint32
	names []string
	auths map[string]authority // only for producers whose keys the change specifies
}

// at returns the schedule for a slot, and its version. All nodes read the same file, so they agree without a contract.
// It is safe for concurrent use.
func (s *schedule) at(slot uint32) (names []string, version int) {
	names = s.names
	if s.path == "" {
		return names, 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.lastRead) > 50*time.Millisecond {
		s.lastRead = time.Now()
		s.changes = nil
		for line := range strings.Lines(readSimFile(s.path)) {
			from, list, ok := strings.Cut(strings.TrimSpace(line), " ")
			if n, err := strconv.ParseUint(from, 10, 32); ok && err == nil {
				s.changes = append(s.changes, parseChange(uint32(n), list))
			}
		}
	}
	for i, c := range s.changes {
		if slot >= c.from {
			names = c.names
			version = i + 1
		}
	}
	return names, version
}

// parseChange reads "A,B=PUB[+PUB],...".
func parseChange(from uint32, list string) change {
	c := change{from: from, auths: map[string]authority{}}
	for entry := range strings.SplitSeq(list, ",") {
		name, keys, _ := strings.Cut(entry, "=")
		c.names = append(c.names, name)
		if auth, err := parseAuthority(keys); err == nil {
			c.auths[name] = auth
		}
	}
	return c
}

// parseAuthority reads "PUB[+PUB]".
func parseAuthority(list string) (auth authority, err error) {
	for text := range strings.SplitSeq(list, "+") {
		pub, err := k1.ParsePublic(text)
		if err != nil {
			return authority{}, err
		}
		auth.keys = append(auth.keys, pub)
	}
	return auth, nil
}

// authAt returns a producer's authority in a slot. Keys in the schedule change then in force override the initial ones.
func (s *schedule) authAt(slot uint32, name string) authority {
	_, version := s.at(slot)
	s.mu.Lock()
	defer s.mu.Unlock()
	if version > 0 && version <= len(s.changes) {
		if a, ok := s.changes[version-1].auths[name]; ok {
			return a
		}
	}
	return s.auth(name)
}

// pendingJSON returns get_producer_schedule's pending schedule: the one that takes effect within a round.
func (s *schedule) pendingJSON(slot uint32) string {
	names, version := s.at(slot)
	later := slot + 12*uint32(len(names))
	if _, next := s.at(later); next == version {
		return `{"version":0,"producers":[]}`
	}
	return s.json(later)
}

// auth returns a producer's authority before any key change. It is the genesis key unless --sim-keys sets another.
func (s *schedule) auth(name string) authority {
	if a, ok := s.auths[name]; ok {
		return a
	}
	return s.auths[""]
}

func newSchedule(spec string, keys []string, g *genesis) (*schedule, error) {
	s := &schedule{auths: map[string]authority{"": {keys: []k1.PublicKey{g.key}}}}
	if n, err := strconv.Atoi(spec); err == nil {
		if n < 1 || n > 21 {
			return nil, fmt.Errorf("sim-schedule: %d producers, not 1 to 21", n)
		}
		s.names = []string{"eosio"}
		if n > 1 {
			s.names = nil
			for i := range n {
				s.names = append(s.names, "prod"+strings.Repeat(string(rune('a'+i)), 4))
			}
		}
	} else {
		s.names = strings.Split(spec, ",")
	}
	if len(s.names) > 21 {
		return nil, fmt.Errorf("sim-schedule: %d producers, not 1 to 21", len(s.names))
	}
	for i, name := range s.names {
		if !chain.IsValidName(name) || slices.Contains(s.names[:i], name) {
			return nil, fmt.Errorf("sim-schedule: bad or repeated name %q", name)
		}
		s.auths[name] = authority{keys: []k1.PublicKey{g.key}}
	}
	for _, k := range keys {
		name, list, ok := strings.Cut(k, "=")
		if _, known := s.auths[name]; !ok || !known || name == "" {
			return nil, fmt.Errorf("sim-keys: %q names no producer of the schedule", name)
		}
		auth, err := parseAuthority(list)
		if err != nil {
			return nil, fmt.Errorf("sim-keys: %s: %w", name, err)
		}
		s.auths[name] = auth
	}
	return s, nil
}

func (s *schedule) producer(slot uint32) string {
	names, _ := s.at(slot)
	return names[int(uint64(slot)%(12*uint64(len(names)))/12)]
}

// json formats the schedule of a slot for get_producer_schedule.
func (s *schedule) json(slot uint32) string {
	names, version := s.at(slot)
	parts := make([]string, len(names))
	for i, n := range names {
		parts[i] = fmt.Sprintf(`{"producer_name":"%s","authority":%s}`, n, s.authAt(slot, n).json())
	}
	return fmt.Sprintf(`{"version":%d,"producers":[`, version) + strings.Join(parts, ",") + `]}`
}

// verify checks that the block's producer owns the slot and has signed the block.
func (s *schedule) verify(b *Block, savanna bool) error {
	if want := s.producer(b.Slot); b.Producer != want {
		return fmt.Errorf("slot %d belongs to %s, not %s", b.Slot, want, b.Producer)
	}
	if len(b.Sigs) == 0 {
		return fmt.Errorf("block %d is not signed", b.Num())
	}
	digest := b.Digest(savanna)
	for _, text := range b.Sigs {
		key, err := recoverKey(digest, text)
		if err != nil {
			return err
		}
		if !slices.Contains(s.authAt(b.Slot, b.Producer).keys, key) {
			return fmt.Errorf("block signed by unexpected key: %s", key)
		}
	}
	return nil
}

func recoverKey(digest Hash, text string) (k1.PublicKey, error) {
	sig, err := k1.ParseSignature(text)
	if err != nil {
		return k1.PublicKey{}, err
	}
	return k1.Recover(digest, sig)
}
