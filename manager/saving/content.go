package saving

import (
	"fmt"
	"maps"
	"slices"

	"roundtable/backup/record"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/netutil"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
	"roundtable/manager/transfer"
)

// version changes whenever a record would have something new that is worth saving.
type version struct {
	settings settingsVersion
	paid     int64 // Unix ms of the last payment
}

type settingsVersion struct {
	config     *config.Config
	digests    string
	nodeINI    string
	ca         *security.CA
	event      uint64 // the index of the newest of savedEvents
	generation int64
}

// savedEvents are the kinds of history events that a restore should not lose.
var savedEvents = []string{
	"token.created", "token.removed", "plan.put", "plan.set", "plan.removed", "job.put", "job.removed", "job.disabled",
	"job.enabled", "job.settled", "cluster.set", "cluster.finalized", "backup.done", "backup.set", "backup.damaged",
	"backup.dropped", "member.joined", "member.removed",
}

func (s *Saver) versionOf(state *fsm.State, ca *security.CA) version {
	c := s.cfg.Settings()
	ini, _ := s.nodeINI(c) // content reports the error
	v := version{settings: settingsVersion{
		config: c, digests: s.cfg.SharedDigests(), nodeINI: ini, ca: ca, event: s.tried.settings.event,
		generation: state.Generation.Number,
	}}
	for _, e := range slices.Backward(state.History) {
		if e.Index <= v.settings.event {
			break
		}
		if slices.Contains(savedEvents, e.Kind) {
			v.settings.event = e.Index
		}
	}
	for _, j := range state.Jobs {
		if j.Spec.Kind == fsm.JobAction {
			v.paid = max(v.paid, j.Succeeded)
		}
	}
	return v
}

// nodeINI returns this member's own lines for nodeos.
func (s *Saver) nodeINI(c *config.Config) (string, error) {
	path := c.Node.ConfigTemplate
	if path == "" {
		return "", nil
	}
	return s.ini.Get(path, func(use func(string)) (string, error) {
		use(path)
		text, err := textfile.Read(path)
		return string(text), err
	})
}

// content returns a record of the cluster, without a repository's name.
func (s *Saver) content(state *fsm.State, certificates string) (r record.Record, err error) {
	c := s.cfg.Settings()
	r = record.Record{Saved: s.cfg.Now().UnixMilli(), Member: s.self, CAs: certificates, Peers: outsidePeers(c, state)}
	if r.State, err = state.Marshal(); err != nil {
		return r, err
	}
	if r.Settings, r.Omitted, err = transfer.Pack(c); err != nil {
		return r, err
	}
	ini, err := s.nodeINI(c)
	if err != nil {
		r.Omitted = append(r.Omitted, fmt.Sprint("node.config_template: ", err))
	}
	r.NodeINI = transfer.WithoutKeys(ini)
	settings, err := textfile.Read(c.File())
	r.Config = transfer.WithoutKeys(string(settings))
	return r, err
}

// outsidePeers returns node.peers without the members' nodes, which a restored cluster should leave alone.
func outsidePeers(c *config.Config, state *fsm.State) []string {
	inside := slices.AppendSeq(slices.Clone(state.FormerPeers), maps.Values(state.Lost))
	for _, m := range state.Members {
		inside = append(inside, m.P2P)
	}
	return slices.DeleteFunc(slices.Clone(c.Node.Peers), func(p string) bool { return netutil.ContainsAddress(inside, p) })
}
