package sharedconf

import (
	"crypto/sha256"
	"fmt"
	"slices"
)

const digestSize = 3

// Digest is a short hash of some settings, or a special value.
type Digest uint32

// Special values used instead of a hash.
const (
	Exempt  Digest = iota // unknown, irrelevant to the member's role, or listed in own_settings
	Missing               // not configured, or a file cannot be read
	Refused               // the store or the chain does not accept the credentials
	firstHash
)

// Hash returns the digest of some values.
func Hash(values ...string) Digest {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", values))
	return max(decode(sum[:]), firstHash)
}

// IsHash reports whether d is a real hash, not a special value.
func (d Digest) IsHash() bool { return d >= firstHash }

func decode(b []byte) Digest { return Digest(b[0])<<16 | Digest(b[1])<<8 | Digest(b[2]) }

func (d Digest) bytes() []byte { return []byte{byte(d >> 16), byte(d >> 8), byte(d)} }

// Summary is what a member reports about its settings. It is compact, because a report must fit into one packet. A weak
// secret could be guessed from its digest, so a Summary is sent only over gossip, which is encrypted.
type Summary struct {
	Topics []byte `json:"t"` // a digest for each Topic
	// Rules holds two digests per backup repository: of its name and of its retention rules. Repositories are compared
	// individually, because members may deliberately have different repositories, but never different rules for the
	// same one.
	Rules []byte `json:"r,omitempty"`
}

// Of returns a topic's digest. s may be nil.
func (s *Summary) Of(t Topic) Digest {
	if s == nil || len(s.Topics) < int(t+1)*digestSize {
		return Exempt
	}
	return decode(s.Topics[t*digestSize:])
}

// Set sets a topic's digest.
func (s *Summary) Set(t Topic, d Digest) {
	if s.Topics == nil {
		s.Topics = make([]byte, NumTopics*digestSize)
	}
	copy(s.Topics[t*digestSize:], d.bytes())
}

// AddRules records a repository's retention rules.
func (s *Summary) AddRules(repository string, rules Digest) {
	s.Rules = slices.Concat(s.Rules, Hash(repository).bytes(), rules.bytes())
}

// RulesOf returns the digest of a repository's retention rules, or Exempt for an unknown repository. s may be nil.
func (s *Summary) RulesOf(repository string) Digest { return s.rulesByName()[Hash(repository)] }

func (s *Summary) rulesByName() map[Digest]Digest {
	if s == nil {
		return nil
	}
	rules := map[Digest]Digest{}
	for rest := s.Rules; len(rest) >= 2*digestSize; rest = rest[2*digestSize:] {
		rules[decode(rest)] = decode(rest[digestSize:])
	}
	return rules
}
