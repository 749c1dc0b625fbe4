package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/internal/durable"
	"roundtable/internal/instance"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
)

// lateCorrection fixes mistakes that surface only after the founder has become ready: an unreachable address,
// or founding a cluster instead of joining one. The member must be alone and must never have produced.
type lateCorrection struct {
	host                           Host
	opts                           Options
	in                             Inputs
	oldFingerprint, newFingerprint []byte // hashes of the home's existing options and of opts
	stop                           func() error
}

// Address pairs an option with its value in a config.toml.
type Address struct {
	Name       string // the name of both the flag and the config key
	Option     *string
	Configured string
}

// Addresses returns a member's listen and advertise options.
func (opts *Options) Addresses(c *config.Config) []Address {
	all := []Address{
		{"advertise", &opts.Advertise, c.Manager.Advertise}, {"api", &opts.API, c.Manager.API},
		{"raft", &opts.Raft, c.Manager.Raft}, {"gossip", &opts.Gossip, c.Manager.Gossip},
	}
	if c.HasNode() {
		all = append(all, Address{"http", &opts.HTTP, c.Node.HTTP}, Address{"p2p", &opts.P2P, c.Node.P2P})
	}
	return all
}

func (l lateCorrection) apply(ctx context.Context) error {
	old, err := readConfig(l.opts.Home)
	if err != nil {
		return err
	}
	if l.host.Overview == nil || hasOtherMembers(l.opts.Home) || (l.opts.Join == "" && !l.changesOnlyAddresses(old)) {
		return l.optionsChangedError("")
	}
	if l.opts.Join, err = joinString(l.host, l.opts.Join, ""); err != nil {
		return err
	}
	if err := l.opts.Validate(); err != nil {
		return err
	}
	if err := l.checkNeverUsed(ctx); err != nil {
		return err
	}
	if l.opts.Join != "" {
		return l.join(ctx, old)
	}
	return l.changeAddresses(ctx, old)
}

func (l lateCorrection) optionsChangedError(reason string) error {
	return exit.New(exit.Failed,
		l.opts.Home+" is the home of a member that was initialized with different options"+reason+
			": nothing was changed",
		"edit its config.toml, and apply that with: roundtable reload"+instance.Flag(l.opts.Home)+
			"; for another cluster, stop the service, move the home's contents aside, and run this command again")
}

// changesOnlyAddresses reports whether all other options are as before. On error it returns false, and the correction
// is refused.
func (l lateCorrection) changesOnlyAddresses(old *config.Config) bool {
	before := l.opts
	for _, a := range before.Addresses(old) {
		*a.Option = a.Configured
	}
	newFingerprint, err := fingerprint(before, l.in)
	return err == nil && bytes.Equal(newFingerprint, l.oldFingerprint)
}

// checkNeverUsed fails unless the member is known to be alone and to have never held the lease.
func (l lateCorrection) checkNeverUsed(ctx context.Context) error {
	o, err := l.host.Overview(ctx, l.opts.Home)
	if err == nil && (len(o.Members) == 0 || o.Lease.Outdated) {
		err = errors.New("its manager does not know the cluster's state yet")
	}
	switch {
	case err != nil:
		return exit.New(exit.Failed,
			fmt.Sprintf("this member was initialized with different options, "+
				"and it is unknown whether it has produced (%v): "+
				"nothing was changed", err),
			"run systemctl start "+instance.Of(l.opts.Home).Service()+", then this command again")
	case len(o.Members) > 1 || o.Members[0].ID != o.Member:
		return l.optionsChangedError(", and is no longer the only member")
	case o.Hold != nil && o.Hold.Record != "": // its leases were those of the lost cluster
	case o.Lease.Epoch > 0:
		return l.optionsChangedError(", and has taken over production")
	}
	return nil
}

// changeAddresses edits config.toml in place, preserving the operator's other settings and the cluster's state.
func (l lateCorrection) changeAddresses(ctx context.Context, old *config.Config) error {
	home := l.opts.Home
	text, err := textfile.Read(filepath.Join(home, "config.toml"))
	if err != nil {
		return err
	}
	for _, a := range l.opts.Addresses(old) {
		if *a.Option == a.Configured {
			continue
		}
		line := regexp.MustCompile(`(?m)^[ \t]*` + a.Name + `\s*=\s*` + regexp.QuoteMeta(strconv.Quote(a.Configured)))
		if len(line.FindAll(text, -1)) != 1 {
			return l.optionsChangedError(", and whose setting for " + a.Name + " was edited")
		}
		text = line.ReplaceAllLiteral(text, fmt.Appendf(nil, "%s = %q", a.Name, *a.Option))
	}
	if err := putInputs(ctx, l.host, l.opts, l.in); err != nil {
		return err
	}
	if err := l.stop(); err != nil {
		return err
	}
	if err := Put(home, "config.toml", Text(string(text))); err != nil {
		return err
	}
	l.host.printf("Others now reach %s at %s. Earlier join strings have the old address, so invite those hosts again.",
		old.Manager.ID, l.opts.Advertise)
	return durable.Write(filepath.Join(home, optionsFile), l.newFingerprint)
}

// join moves the member from the cluster it founded to another. It marks the home as new, so init can recreate it.
func (l lateCorrection) join(ctx context.Context, old *config.Config) error {
	home := l.opts.Home
	if err := l.checkDifferentCluster(old); err != nil {
		return err
	}
	if err := protectData(l.opts, l.in); err != nil {
		return err
	}
	if err := l.stop(); err != nil {
		return err
	}
	if err := updateAttempt(home, func(a *attempt) {
		a.Snapshot = snapshotFingerprint(l.opts, old, false)
	}); err != nil {
		return err
	}
	l.host.printf("Leaving the cluster %s, which this host founded. Its config.toml, CA and raft log move to %s.",
		old.Cluster.Name, filepath.Join(home, "replaced"))
	return installPending(ctx, l.host, l.opts, l.in, l.newFingerprint, func() error { return nil })
}

// checkDifferentCluster refuses an invitation that was pasted on the host that issued it.
func (l lateCorrection) checkDifferentCluster(old *config.Config) error {
	join, err := parseJoin(l.opts.Join)
	if err != nil {
		return err
	}
	files := security.InHome(l.opts.Home)
	own, err := security.Open(security.Config{Files: files, Member: old.Manager.ID, Now: l.host.Now})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(own.CAs(), func(ca string) bool { return slices.Contains(join.CAs, ca) }) {
		return exit.New(exit.Failed, "this invitation is from this host's own cluster: nothing was changed",
			"run this command on the host of "+join.Member)
	}
	return nil
}
