package operations

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// Errors returned, before anything changes, for rolling operations that this member knows to be impossible.
var (
	ErrRestart = &fsm.Refusal{Rule: "restart.refused", Message: "the restart was refused"}
	ErrUpgrade = &fsm.Refusal{Rule: "upgrade.refused", Message: "the upgrade was refused"}
	ErrRollout = &fsm.Refusal{Rule: "rollout.refused", Message: "the rollout was refused"}
)

const rollHint = "see: roundtable status"

// Restart restarts a member's node, and returns the operation's id. If member is "", it restarts all nodes, one at a
// time, the holder last.
func (m *Coordinator) Restart(ctx context.Context, member string, terms RequestOptions) (uint64, error) {
	s, _ := m.cluster.View()
	roll := &fsm.Roll{Limit: m.limit(terms.Limit).Milliseconds()}
	if member != "" {
		roll.Members = []string{member}
	} else {
		roll.Members = restartableMembers(s, m.cluster.Peers())
	}
	if err := m.admitRoll(ctx, roll, terms, ErrRestart); err != nil {
		return 0, err
	}
	return m.startRolling(ctx, fsm.StartOperation{Name: fsm.KindRestart, Roll: roll}, terms)
}

// Upgrade starts an upgrade of nodeos and returns the operation's id. No members means all members with a node.
func (m *Coordinator) Upgrade(ctx context.Context, u fsm.Upgrade, members []string, terms RequestOptions) (uint64, error) {
	s, _ := m.cluster.View()
	named := len(members) > 0
	if !named {
		members = restartableMembers(s, m.cluster.Peers())
	}
	roll := &fsm.Roll{Members: members, Limit: m.limit(terms.Limit).Milliseconds(), Upgrade: &u}
	if err := m.checkTriggerBlock(s, u); err != nil {
		return 0, err
	}
	if u.HardFork {
		if head := m.headNum(s); u.AtBlock <= head+minForkLeadBlocks {
			return 0, control.Refuse(ErrUpgrade,
				fmt.Sprintf("the hard fork at block %d is too close or has passed: the head is block %d", u.AtBlock, head),
				"check --at-block: all nodes need time to prepare before that block")
		}
		for _, id := range s.MemberIDs() {
			if version := s.Members[id].Node; cannotPauseRE.MatchString(version) {
				return 0, control.Refuse(ErrUpgrade, fmt.Sprintf("nodeos %s on %s cannot stop at a block", version, id),
					"this requires Spring 1.1 or later; upgrade before the fork, without --hard-fork")
			}
		}
		if named {
			return 0, control.Refuse(ErrUpgrade, "a hard fork must upgrade all members", "omit --members")
		}
	} else if err := m.admitRoll(ctx, roll, terms, ErrUpgrade); err != nil {
		return 0, err
	}
	if u.SHA256 == "" {
		u.SHA256 = m.resolveChecksum(ctx, u)
	}
	return m.startRolling(ctx, fsm.StartOperation{Name: fsm.KindUpgrade, Roll: roll}, terms)
}

// checkTriggerBlock refuses an upgrade whose block is too far away, and a hard fork that another upgrade would keep in
// the queue until its block has passed.
func (m *Coordinator) checkTriggerBlock(s *fsm.State, u fsm.Upgrade) error {
	head := m.headNum(s)
	if head != 0 && u.AtBlock > head && timeOfBlocks(u.AtBlock-head) > maxWait {
		days := (u.AtBlock - head) / daySlots
		return control.Refuse(ErrUpgrade,
			fmt.Sprintf("block %d is about %d days away: the head is block %d", u.AtBlock, days, head),
			"check --at-block, or repeat the command when the block is less than 30 days away")
	}
	for _, o := range s.RunningOperations() {
		if u.HardFork && hasTrigger(o) && o.Roll.Upgrade.AtBlock >= u.AtBlock {
			return control.Refuse(fsm.ErrBusy,
				fmt.Sprintf("upgrade %d waits for block %d, and only one upgrade runs at a time", o.ID, o.Roll.Upgrade.AtBlock),
				fmt.Sprintf("to replace it, first run: roundtable operations cancel %d", o.ID))
		}
	}
	return nil
}

// cannotPauseRE matches the versions that lack pause_at_block: Leap 5.0 and Spring 1.0.
var cannotPauseRE = regexp.MustCompile(`^v?[15]\.0\.\d`)

// restartableMembers returns the members for an operation on all nodes, omitting readers that keep their node stopped.
// If there are no such readers it returns nil, and the state machine selects the members.
func restartableMembers(s *fsm.State, peers map[string]health.Peer) []string {
	ids := s.MemberIDs()
	if !slices.ContainsFunc(ids, func(id string) bool { return isReaderWithStoppedNode(peers[id]) }) {
		return nil
	}
	return slices.DeleteFunc(ids, func(id string) bool {
		return !s.Members[id].HasNode() || isReaderWithStoppedNode(peers[id])
	})
}

// resolveTimeout limits a checksum lookup at the download source; it must be shorter than the API request timeout.
const resolveTimeout = 5 * time.Second

// resolveChecksum returns the checksum that all members must use, or "" if the source has none. In that case each
// member relies on its own source.
func (m *Coordinator) resolveChecksum(ctx context.Context, u fsm.Upgrade) string {
	if m.updater == nil {
		m.log.Warn("a witness cannot look up a checksum: each member relies on its own source", "version", u.Tag)
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	sum, err := m.updater.Resolve(ctx, u)
	if err != nil {
		m.log.Warn("the source has no checksum for this version: each member relies on its own source", "version", u.Tag, logkey.Err, err)
		return ""
	}
	return sum
}

// Rollout rolls out the members' new configurations now and returns the operation's id. It also retries failed
// configurations.
func (m *Coordinator) Rollout(ctx context.Context, terms RequestOptions) (uint64, error) {
	s := m.awaitOverlayReports(ctx)
	configs := map[string]string{}
	var members []string
	skipped := ""
	peers := m.cluster.Peers()
	for _, id := range s.MemberIDs() {
		switch r := s.Homes[id].Reported; {
		case r.OfferedConfig == "" || r.OfferedConfig == r.Config || isReaderWithStoppedNode(peers[id]):
		case downForMaintenance(s.Members[id], peers[id]):
			skipped = id
		default:
			configs[id] = r.OfferedConfig
			members = append(members, id)
		}
	}
	if len(members) == 0 && skipped != "" {
		return 0, control.Refuse(ErrRollout, skipped+" is in maintenance, and its node is not running",
			"end its maintenance first: roundtable maintenance off "+skipped)
	}
	if len(members) == 0 {
		for _, id := range s.MemberIDs() {
			if p := peers[id]; p.Alive && p.Report.Problems&health.NodeConfigInvalid != 0 {
				return 0, control.Refuse(ErrRollout, "the configuration of "+id+" has a problem"+lastConfigAlarm(s, id),
					"correct it first; see roundtable status")
			}
		}
		return 0, control.Refuse(ErrRollout, "no member has a pending configuration change",
			"change node.config_template or the overlay first")
	}
	roll := &fsm.Roll{
		Members: members, Limit: m.limit(terms.Limit).Milliseconds(), Configs: configs, TakeOver: s.Cluster.TakeOver,
	}
	if err := m.admitRoll(ctx, roll, terms, ErrRollout); err != nil {
		return 0, err
	}
	return m.startRolling(ctx, fsm.StartOperation{Name: fsm.KindRollout, Roll: roll}, terms)
}

// editDetectionDelay is how long a member may take to notice and report an edited file.
const editDetectionDelay = 3 * time.Second

// awaitOverlayReports returns the state once the members have processed a new configuration overlay, or after
// resolveTimeout. Starting a rollout any sooner would skip the members that are still reading the overlay. If no change
// is pending, it also waits in case a file has just been saved.
func (m *Coordinator) awaitOverlayReports(ctx context.Context) *fsm.State {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	pending := func(h fsm.Home) bool { return h.Reported.OfferedConfig != "" }
	for waited := time.Duration(0); ; waited += stopPollInterval {
		s, _ := m.cluster.View()
		reported := waited >= editDetectionDelay || slices.ContainsFunc(slices.Collect(maps.Values(s.Homes)), pending)
		p := newPlanView(planInput{state: s, peers: m.cluster.Peers(), at: m.now()})
		if (reported && len(p.readingOverlay()) == 0) || !control.Sleep(ctx, stopPollInterval) {
			return s
		}
	}
}

func (m *Coordinator) startRolling(ctx context.Context, c fsm.StartOperation, terms RequestOptions) (uint64, error) {
	c.Roll.RefuseOnlyIfAtFault = c.Name == fsm.KindRollout
	c.Queue = terms.Queue > 0
	wait := planTimeout
	if c.Queue { // if it does not queue, the state machine sets the usual deadline
		wait = min(terms.Queue, maxWait)
	}
	c.Deadline = m.now().Add(wait).UnixMilli()
	return m.cluster.Propose(ctx, withStrictLimit(terms.Limit, c), terms.Key)
}

// rollRequestBlocker is like rollBlocker, but skips the cases that this member cannot evaluate. Without a leader the
// reports are unreliable, and the proposal will fail with an error that lists the members tried. The state machine
// refuses unknown members.
func (m *Coordinator) rollRequestBlocker(s *fsm.State, roll *fsm.Roll) string {
	members := roll.Members
	if leader, _ := m.cluster.Leader(); leader == "" {
		return ""
	}
	if slices.ContainsFunc(members, func(id string) bool { r, ok := s.Members[id]; return !ok || !r.HasNode() }) {
		return ""
	}
	if len(members) == 0 {
		for _, id := range s.MemberIDs() {
			if s.Members[id].HasNode() {
				members = append(members, id)
			}
		}
	}
	return m.requestView(s, fsm.Operation{Roll: roll}).rollBlocker(members)
}

// rollBlocker returns why the nodes of these members cannot be restarted one at a time, or "". Another member must be
// able to produce meanwhile.
func (m *Coordinator) rollBlocker(s *fsm.State, members []string) string {
	p := newPlanView(planInput{state: s, peers: m.cluster.Peers(), at: m.now()})
	return p.rollBlocker(members)
}

func (p *planView) rollBlocker(members []string) string {
	if p.firstToRestart(members) != "" {
		return ""
	}
	if reason := p.notProducingReason(); reason != "" && p.holder == "" {
		return reason
	}
	var dead []string
	for _, id := range members {
		if !p.alive(id) {
			dead = append(dead, id)
		}
	}
	if len(dead) > 0 {
		return "these members are not alive: " + strings.Join(dead, ", ")
	}
	if i := slices.IndexFunc(members, func(id string) bool { return isReaderWithStoppedNode(p.peers[id]) }); i >= 0 {
		return "the reader of " + members[i] + " keeps its node stopped"
	}
	if id := p.firstUnique(members); id != "" && !p.acceptsLoss(id) {
		return p.serviceLossReason(id) + "; to accept that, run: roundtable rollout --yes" // for requests, see admitRoll
	}
	if !slices.ContainsFunc(members, func(id string) bool { return p.state.Members[id].Relay && !p.peers[id].Serves() }) {
		for _, id := range members { // a relay that is not serving would go first, then cover for the others
			if reason := p.serviceLossReason(id); reason != "" {
				return reason
			}
		}
	}
	fit := 0
	candidates := control.Rank(p.state, p.peers, p.at, false)
	for _, c := range candidates {
		if c.Fit && c.ID != p.holder {
			fit++
		}
	}
	switch reason := p.notProducingReason(); {
	case slices.Contains(members, p.holder) && fit == 0 && !p.nothingToProtect():
		others := slices.DeleteFunc(candidates, func(c control.Candidate) bool { return c.ID == p.holder })
		return "no standby could take over from " + p.holder + ": " + cmp.Or(control.UnfitReasons(others), "there is no other member")
	case reason != "":
		return reason
	}
	return ""
}

func (m *Coordinator) headNum(s *fsm.State) uint32 {
	p := newPlanView(planInput{state: s, peers: m.cluster.Peers(), at: m.now()})
	return p.bestHeadNum()
}
