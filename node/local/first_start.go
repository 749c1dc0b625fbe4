package local

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/durable"
	"roundtable/node/nodeapi"
)

// init may recreate the home of a member that init --start created, but only until that member is ready for the first
// time. Until then a file marks the home. The manager also removes the marker, since the operator does not have to wait
// for init to finish.

// The files of a home that has never been ready.
const (
	FirstStartFile = "init.pending"
	JoinedFile     = "joined.json" // the cluster's response, because an invitation works only once
)

// The manager logs these fields and this message so that init can detect that the node's initial data is unusable,
// which waiting rarely fixes.
const (
	DefectKey       = "defect"                           // the field that says what is wrong with the content
	DefectHintKey   = "defect_hint"                      // the field that says what to do; may be empty
	FetchingMessage = "fetching the node's initial data" // marks a new attempt; earlier defects no longer apply
)

// IsFirstStart reports whether a home is known never to have been ready. On error it returns false, so the home is protected
// like one that is in use.
func IsFirstStart(home string) bool {
	_, err := os.Stat(filepath.Join(home, FirstStartFile))
	return err == nil
}

// FinishFirstStart records that a home's member has been ready.
func FinishFirstStart(home string) error {
	for _, name := range []string{FirstStartFile, JoinedFile} {
		if err := os.Remove(filepath.Join(home, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return durable.Sync(home)
}

// StartStage is what a new member is waiting for.
type StartStage int

// The stages, in order.
const (
	Joining StartStage = iota
	Syncing            // its node is not running, not fit, or behind the chain
	Voting
	Synced // only CheckAddress and CheckAccounts are left
)

// StartStageOf returns the stage of the member that produced o, and its entry in o.Members, if any.
func StartStageOf(o wire.Overview) (StartStage, wire.Member) {
	i := slices.IndexFunc(o.Members, func(m wire.Member) bool { return m.ID == o.Member })
	if i < 0 {
		return Joining, wire.Member{}
	}
	self := o.Members[i]
	unconfirmed := slices.ContainsFunc(o.Alerts, func(a wire.Alert) bool {
		return a.Code == wire.AlertMemberUnconfirmed && a.Member == self.ID
	})
	// Such members are never fit, however healthy their node is.
	excluded := self.Role == wire.RoleReader || self.NoFailover || unconfirmed
	works := self.Fit || (excluded && self.Node == "running" && self.Head.Num > 0)
	switch {
	// Fitness is not enough: even a node without peers is fit, so that it can restart a chain.
	case self.Role != wire.RoleWitness && (!works || IsBehind(o, self)):
		return Syncing, self
	case self.Suffrage != "voter" && !unconfirmed && !self.Nonvoter:
		return Voting, self
	}
	return Synced, self
}

// IsBehind reports whether a member's newest block is more than a minute old.
func IsBehind(o wire.Overview, m wire.Member) bool {
	now, err := time.Parse(time.RFC3339, o.At)
	return err != nil || now.Sub(time.UnixMilli(m.Head.Slot.UnixMilli())) > time.Minute
}

// CheckAddress checks that the founder's advertised name resolves. It does nothing once another member has joined,
// since that member has already tried the name.
func CheckAddress(ctx context.Context, o wire.Overview) error {
	if len(o.Members) != 1 {
		return nil
	}
	host, _, _ := net.SplitHostPort(o.Members[0].Raft)
	if _, err := net.DefaultResolver.LookupHost(ctx, host); err != nil {
		return fmt.Errorf("the name %s, which other members use to reach this one, does not resolve", host)
	}
	return nil
}

// ErrUnknownAccount means that a producer's account does not exist.
var ErrUnknownAccount = errors.New("the chain has no such account")

// CheckAccounts looks up the producers' accounts on a synced node.
func CheckAccounts(ctx context.Context, api *nodeapi.Client, accounts []string) error {
	var unknown []string
	for _, account := range accounts {
		_, err := api.Permissions(ctx, account)
		if refusal, ok := errors.AsType[*nodeapi.APIError](err); ok && refusal.Name == "account_query_exception" {
			unknown = append(unknown, account)
		} else if err != nil {
			return fmt.Errorf("cannot look up account %s: %w", account, err)
		}
	}
	if len(unknown) > 0 {
		return fmt.Errorf("%w: %s", ErrUnknownAccount, strings.Join(unknown, ", "))
	}
	return nil
}
