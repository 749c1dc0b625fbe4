package attach

import (
	"fmt"
	"slices"
	"strings"

	"roundtable/node/nodeapi"
)

// Values of Options.Role.
const (
	roleProducer = "producer"
	roleStandby  = "standby"
)

type answer int

const (
	unknown answer = iota
	no
	yes
)

func answerOf(b bool) answer {
	if b {
		return yes
	}
	return no
}

// evidence holds the observations about the old node.
type evidence struct {
	accounts           []string // its producer-name values
	keys               []string // the public keys in its configuration
	edited             bool     // config.ini was changed after startup, so accounts and keys may not be those in use
	startsPaused       bool     // pause-on-startup
	paused             answer
	schedules          *nodeapi.Schedules // nil if its chain API did not answer
	inSync             bool               // its head block is at most a round old
	savanna            bool               // Savanna is active, so nodeos pauses itself if votes are missing
	maybeSavanna       bool               // the query for that failed
	signed             answer             // one of its accounts produced a block in the last round
	signedHere         answer             // its log shows that it produced (yes) or received (no) that block
	logShowsProduction bool               // its log shows it producing in the last round, for any account
	registered         answer             // each account is registered with its keys
	unknownReason      string             // why the schedules or the pause flag are unknown
}

// verdict says whether the old node is the active signer for its accounts.
type verdict struct {
	produces   answer
	why        string
	hasNoSlots bool // produces is unknown, but that is harmless: its accounts have no slots
}

// evaluate decides whether the old node is the producer. Both mistakes are costly: a wrong yes makes the cluster sign
// alongside the real producer, and a wrong no leaves the account without a signer.
func (e evidence) evaluate() verdict {
	switch {
	case len(e.accounts) == 0 && e.logShowsProduction:
		return verdict{why: "its log shows that it is producing, but its config.ini no longer names a producer"}
	case len(e.accounts) == 0:
		return verdict{produces: no, why: "it has no producer-name"}
	case e.paused == unknown:
		return verdict{why: e.unknownReason}
	case e.paused == yes && e.mayHavePausedItself():
		return verdict{why: "it is paused, but no other node signs for it: nodeos may have paused itself for missing votes"}
	case e.paused == yes:
		return verdict{produces: no, why: "it is paused"}
	case e.schedules == nil:
		return verdict{why: e.unknownReason}
	}
	with, without := e.countEntries()
	switch {
	case with+without == 0:
		return e.outsideSchedule()
	case with > 0 && without > 0:
		return verdict{why: "its keys match only some of its entries in the active, pending and proposed schedules"}
	case e.signedHere == yes:
		return verdict{produces: yes}
	case e.edited:
		return verdict{why: "its config.ini was changed after it started, so the keys in use are unknown"}
	case !e.inSync:
		return verdict{why: "it is not in sync with the chain"}
	case with == 0:
		return verdict{produces: no, why: "the schedule has none of its keys"}
	case e.signedHere == no:
		return verdict{why: "it has the key and is not paused, but another node signed the account's last block"}
	}
	return verdict{produces: yes}
}

// outsideSchedule evaluates an unpaused node whose accounts have no slots. The node is the producer if it would sign
// once elected.
func (e evidence) outsideSchedule() verdict {
	absent := strings.Join(e.accounts, ", ") + " is not in the schedule"
	switch {
	case e.edited || !e.inSync || e.registered == unknown:
		return verdict{why: absent + ", and its registered key could not be checked", hasNoSlots: true}
	case e.registered == no:
		return verdict{produces: no, why: absent + ", and is registered with another key"}
	}
	return verdict{produces: yes}
}

// mayHavePausedItself reports whether a paused node may be the producer, waiting for finality votes to resume.
func (e evidence) mayHavePausedItself() bool {
	with, _ := e.countEntries()
	anotherNodeSigns := e.signed == yes && e.signedHere != yes
	return (e.savanna || e.maybeSavanna) && with > 0 && !anotherNodeSigns
}

// countEntries counts the schedule entries for the node's accounts, separating those with and without one of its keys.
func (e evidence) countEntries() (with, without int) {
	for _, entry := range entries(e.schedules, e.accounts) {
		if hasKey(entry.Producer, e.keys) {
			with++
		} else {
			without++
		}
	}
	return with, without
}

// applyRole applies --role to a verdict. The flag fills in for missing evidence, but never overrides what was observed.
func (v verdict) applyRole(role string) (verdict, error) {
	claimed := answerOf(role == roleProducer)
	switch {
	case role != "" && role != roleProducer && role != roleStandby:
		return v, &Problem{fmt.Sprintf("--role %q is not a valid role", role), "pass --role producer or --role standby"}
	case role == "" && v.produces == unknown && !v.hasNoSlots:
		return v, &Problem{
			"cannot tell whether this nodeos is the active producer: " + v.why,
			"fix that, or pass --role producer if no other node signs for the account, or --role standby if one does",
		}
	case role == "":
		return v, nil
	case v.produces == unknown:
		return verdict{produces: claimed, why: "--role " + role}, nil
	case v.produces == no && claimed == yes:
		return v, &Problem{
			"--role producer contradicts the node's state: " + v.why,
			"omit --role; once no other node signs, start production with: roundtable takeover",
		}
	case v.produces == yes && claimed == no:
		return v, &Problem{
			"--role standby contradicts the node's state: it has the account's key and is not paused",
			"omit --role, or pause the node first",
		}
	}
	return v, nil
}

// entry is an account in one of the chain's schedules.
type entry struct {
	nodeapi.Producer
	schedule string // active, pending or proposed
}

func entries(s *nodeapi.Schedules, accounts []string) (all []entry) {
	if s == nil {
		return nil
	}
	add := func(name string, schedule nodeapi.Schedule) {
		for _, producer := range schedule.Producers {
			if slices.Contains(accounts, producer.Name) {
				all = append(all, entry{producer, name})
			}
		}
	}
	add("active", s.Active)
	add("pending", s.Pending)
	if s.Proposed != nil {
		add("proposed", *s.Proposed)
	}
	return all
}

// hasKey reports whether the keys can sign for a producer. SignableWith alone would assume a match for keys that it
// cannot compare.
func hasKey(producer nodeapi.Producer, keys []string) bool {
	listed := slices.ContainsFunc(producer.Keys, func(key string) bool { return slices.Contains(keys, canonicalKey(key)) })
	return listed && producer.SignableWith(keys)
}

// chooseKind decides whether the node becomes a relay. A non-producing node becomes one, unless it has a key and is
// joining a cluster, in which case it defaults to a standby.
func (p *Plan) chooseKind(o Options) error {
	s := p.Settings
	signs := len(p.evidence.accounts)+len(o.Producers) > 0 || p.evidence.logShowsProduction || o.KeyFile != ""
	hasKey := len(s.Public) > 0 || s.Keosd != ""
	if signs && o.NoProducer {
		return &Problem{
			"this nodeos belongs to a producer",
			"omit --no-producer, or remove its producer-name and restart it",
		}
	}
	p.NoProducer = !signs && (o.NoProducer || o.Cluster != "" || !hasKey)
	if p.NoProducer && hasKey {
		addPlanLine(&s.dropped,
			"its block-signing key, which a relay must not have: delete it from the old config.ini too")
		s.Keys = ""
		s.Keosd = ""
		s.Public = nil
	}
	return nil
}
