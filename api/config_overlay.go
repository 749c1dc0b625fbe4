package api

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/fsm"
	"roundtable/internal/difference"
	"roundtable/internal/redact"
)

// overlayView returns the overlay (the config.ini lines shared by all nodes) as the client may see it. Its values and
// comments may be passwords.
func (r *Request) overlayView(overlay string) string {
	if hasRole(r.client.Role, wire.Admin) {
		return maskKeys(overlay)
	}
	return nodeargs.PublicINI(nodeargs.ValidSettings(overlay))
}

// getOverlays lists the versions of the overlay, newest first. An editor starts from the first, so it must be current.
func (*Server) getOverlays(r *Request) (Response, error) {
	var state *fsm.State
	var err error
	r.Await(func() { state, err = r.CurrentState(r.Context()) })
	if err != nil {
		return Response{}, err
	}
	var all []wire.Overlay
	for _, v := range slices.Backward(state.OverlayVersions()) {
		all = append(all, wire.Overlay{
			Revision: v.Revision, Overlay: r.overlayView(v.Text), At: wire.FormatMillis(v.At), Actor: v.Actor,
		})
	}
	return Response{Body: all}, nil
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

// checkOverlay refuses lines that would prevent nodeos from starting, and private keys, which must never enter the raft
// log.
func (s *Server) checkOverlay(lines string) error {
	isHidden := func(s nodeargs.Setting) bool { return s.Value == redact.Hidden }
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
	case slices.ContainsFunc(nodeargs.ValidSettings(lines), isHidden):
		return conflict(fsm.ErrConfig.Rule, "the overlay has "+redact.Hidden+" in place of a value",
			"only an admin sees all values; read it again with that role: roundtable config get overlay")
	}
	return s.cfg.Overlay(lines)
}

// overlayDifference returns what a new overlay changes in the present one, and what it drops from the members' own
// templates.
func (r *Request) overlayDifference(state *fsm.State, overlay string) difference.Difference {
	before := nodeargs.ValidSettings(state.Cluster.Overlay)
	after := nodeargs.ValidSettings(overlay)
	d := nodeargs.Difference(state.Cluster.Overlay, overlay)

	// A list that the present overlay sets has already replaced the templates' entries.
	var newLists []string
	for _, s := range after {
		_, wasSet := nodeargs.Lookup(before, s.Key)
		if nodeargs.IsReplaceableList(s.Key) && !wasSet && !slices.Contains(newLists, s.Key) {
			newLists = append(newLists, s.Key)
		}
	}
	if len(newLists) > 0 {
		d.Dropped = append(d.Dropped, r.droppedFromTemplates(state, newLists, after)...)
	}
	return d
}

// droppedFromTemplates describes the entries of some lists that members have in their templates, and that an overlay
// lacks. A member that cannot tell may have any.
func (r *Request) droppedFromTemplates(state *fsm.State, lists []string, overlay []nodeargs.Setting) []string {
	members := slices.DeleteFunc(state.MemberIDs(), func(id string) bool { return !state.Members[id].HasNode() })
	entries := make([][]string, len(members))
	var asking sync.WaitGroup
	for i, id := range members {
		asking.Go(func() { entries[i] = r.templateListsOf(state.Members[id]) })
	}
	asking.Wait()

	var lines, silent []string
	owners := map[string][]string{}
	for i, id := range members {
		if entries[i] == nil {
			silent = append(silent, id)
		}
		for _, s := range nodeargs.ValidSettings(strings.Join(entries[i], "\n")) {
			line := s.PublicLine()
			if !slices.Contains(lists, s.Key) || slices.Contains(overlay, s) || slices.Contains(owners[line], id) {
				continue
			}
			if owners[line] == nil {
				lines = append(lines, line)
			}
			owners[line] = append(owners[line], id)
		}
	}
	for i, line := range lines {
		lines[i] = fmt.Sprintf("%s (in the nodeos.ini of %s)", line, strings.Join(owners[line], ", "))
	}
	if len(silent) > 0 {
		lines = append(lines, fmt.Sprintf("any %s in the nodeos.ini of %s, which cannot be read now",
			strings.Join(lists, " or "), strings.Join(silent, ", ")))
	}
	return lines
}

// templateListsOf returns a member's wire.ClusterConfig.TemplateLists, or nil if it does not answer.
func (r *Request) templateListsOf(m fsm.Member) []string {
	s := r.server
	if m.ID == s.cfg.Self {
		return s.cfg.Local().TemplateLists
	}
	text, err := r.getFromMember(m.API, "/cluster/config", memberTimeout)
	if err != nil {
		return nil
	}
	var config wire.ClusterConfig
	if err := json.Unmarshal(text, &config); err != nil {
		return nil
	}
	return config.TemplateLists
}
