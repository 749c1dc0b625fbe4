package api

import (
	"context"
	"regexp"
	"strconv"
	"strings"

	"roundtable/api/internal/format"
	"roundtable/api/wire"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/lib/redact"
)

func (s *Server) getConfig(*Request) (Response, error) { return Response{Body: s.configView()}, nil }

func (s *Server) configView() wire.ClusterConfig {
	state := s.state()
	c := state.Cluster
	v := wire.ClusterConfig{
		Cluster: c.Name, ChainID: c.ChainID, Producers: append([]string{}, c.Producers...), Slots: c.Slots,
		Maintenance: c.Maintenance, Overlay: maskKeys(c.Overlay), Pending: c.Proven != nil, Waiting: []string{},
		TakeOver: c.TakeOver, FixedLease: c.FixedLease, Rollout: s.rolloutView(state),
	}
	for _, id := range state.MemberIDs() {
		if state.Homes[id].Runs.Offers != "" {
			v.Waiting = append(v.Waiting, id)
		}
	}
	return v
}

func (s *Server) rolloutView(state *fsm.State) *wire.Rollout {
	status := operations.StatusOfRollout(state, s.cfg.Cluster.Peers(), s.cfg.Now())
	v := &wire.Rollout{State: status.State, Reason: maskKeys(status.Reason), Revision: state.Cluster.Overlaid}
	if status.Operation != 0 {
		v.Operation = strconv.FormatUint(status.Operation, 10)
	}
	if o, ok := state.Operation(status.Discarded); ok {
		v.Discarded = strconv.FormatUint(o.ID, 10)
		v.DiscardedRevision = o.Roll.Overlaid
	}
	return v
}

// privateKeys matches the key in a signature-provider, and anything else in the format of a private key.
var privateKeys = regexp.MustCompile(`KEY:[^\s#]+|PVT_[A-Za-z0-9_]+|` + redact.WIF)

func maskKeys(text string) string {
	return privateKeys.ReplaceAllStringFunc(text, func(key string) string {
		if strings.HasPrefix(key, "KEY:") {
			return "KEY:***"
		}
		return "***"
	})
}

func (s *Server) patchConfig(r *Request) (Response, error) {
	var body wire.ConfigPatch
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	if body == (wire.ConfigPatch{}) {
		return Response{}, emptyPatch(&body)
	}
	if body.Overlay != nil && *body.Overlay != "" {
		if err := s.checkOverlay(*body.Overlay); err != nil {
			return Response{}, err
		}
	}
	warning := s.overlayDropWarning(body.Overlay)
	index, err := r.Change(body, func(ctx context.Context, key string) (uint64, error) {
		return s.changeConfig(ctx, key, fsm.PatchCluster{
			ChainID: body.ChainID, Producers: body.Producers, Slots: body.Slots, Overlay: body.Overlay,
			TakeOver: body.TakeOver, FixedLease: body.FixedLease,
		})
	})
	return Response{Body: wire.ConfigSet{Index: index, Config: s.configView(), Warning: warning}}, err
}

// overlayDropWarning warns about list entries, such as actor-blacklist lines, that a new overlay (the config.ini lines
// shared by all nodes) would drop from the current one or from the local node.
func (s *Server) overlayDropWarning(overlay *string) string {
	if overlay == nil {
		return ""
	}
	var parts []string
	if lines := nodeargs.MissingEntries(s.state().Cluster.Overlay, *overlay); len(lines) > 0 {
		parts = append(parts, "from the previous overlay: "+strings.Join(lines, ", "))
	}
	if s.cfg.Dropped != nil {
		if lines := s.cfg.Dropped(*overlay); len(lines) > 0 {
			parts = append(parts, "on "+s.cfg.Self+": "+strings.Join(lines, ", "))
		}
	}
	return format.Prefixed("an overlay replaces whole lists, so these lines are dropped ", strings.Join(parts, "; "))
}

// changeConfig proposes a patch. It omits FixedLease if that setting stays off, because older versions cannot read a
// log entry that contains it.
func (s *Server) changeConfig(ctx context.Context, key string, patch fsm.PatchCluster) (uint64, error) {
	if patch.FixedLease != nil && !*patch.FixedLease {
		// Catch up first: another member may have just enabled FixedLease.
		if c, ok := s.cfg.Cluster.(barrier); ok {
			if err := c.Barrier(ctx); err != nil {
				return 0, err
			}
		}
		if !s.state().Cluster.FixedLease {
			patch.FixedLease = nil
		}
	}
	if patch == (fsm.PatchCluster{}) {
		return s.state().Index, nil
	}
	return s.cfg.Control.Change(ctx, patch, key)
}

// checkOverlay refuses lines that would prevent nodeos from starting, and private keys, which must never enter the raft
// log.
func (s *Server) checkOverlay(lines string) error {
	switch {
	case len(lines) > fsm.MaxOverlay:
		return badInput("settings for a single member belong in its template",
			`"overlay" has %d bytes; the limit is %d`, len(lines), fsm.MaxOverlay)
	case strings.ContainsFunc(lines, func(r rune) bool { return (r < ' ' && r != '\n' && r != '\t') || r == 0x7f }):
		return badInput("lines of config.ini, separated by plain newlines", `"overlay" has control characters`)
	case privateKeys.MatchString(lines):
		return conflict(fsm.ErrConfig.Rule, "the overlay holds a private key",
			"all members share the overlay, and two nodes must not share a key: "+
				"put a member's key in its own template, and the producer's key in the signer")
	case s.cfg.Overlay != nil:
		return s.cfg.Overlay(lines)
	}
	return nil
}
