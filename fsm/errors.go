package fsm

import (
	"errors"
	"fmt"
)

// Refusal is the rejection of a command. It is a deterministic result of applying an entry, and changes only the
// applied index, State.Level and the stored idempotency keys.
//
// The rule is the same on every member. The message and hint may be worded differently by members of different
// versions, even in their raft snapshots, so nothing may depend on them.
type Refusal struct {
	Rule    string `json:"rule"`           // stable name of the rule, such as "lease.epoch"
	Message string `json:"message"`        // what was wrong, with the values
	Hint    string `json:"hint,omitempty"` // what the operator can do
}

func (r *Refusal) Error() string { return r.Rule + ": " + r.Message }

// Is compares by rule, so that errors.Is(err, ErrEpoch) holds for every message.
func (r *Refusal) Is(target error) bool {
	var t *Refusal
	return errors.As(target, &t) && t.Rule == r.Rule
}

// with returns a copy with details appended to the message.
func (r *Refusal) with(format string, args ...any) *Refusal {
	return &Refusal{Rule: r.Rule, Message: clip(r.Message + ": " + fmt.Sprintf(format, args...)), Hint: r.Hint}
}

func (r *Refusal) withHint(hint string) *Refusal {
	return &Refusal{Rule: r.Rule, Message: r.Message, Hint: hint}
}

// Sentinel refusals, one per rule. errors.Is compares by rule.
var (
	ErrEpoch       = &Refusal{"lease.epoch", "wrong lease epoch", "the lease has changed; read it again and retry"}
	ErrIncarnation = &Refusal{"lease.incarnation", "stale incarnation",
		"the manager was restarted; it needs a new grant"}
	ErrReleased = &Refusal{"lease.released", "the lease was released, which ends its epoch",
		"wait for the next grant"}
	ErrRange  = &Refusal{"lease.range", "invalid slot range", ""}
	ErrHolder = &Refusal{"lease.holder", "this member may not hold the lease",
		"choose a member that is neither a witness nor a reader"}
	ErrYielded = &Refusal{"lease.yielded", "production was yielded to a node outside this cluster",
		"to take it back, stop that node first, then: roundtable takeover"}
	ErrReclaimed = &Refusal{"lease.reclaimed", "production was already taken back",
		"check with: roundtable status"}
	ErrMember    = &Refusal{"member.unknown", "no such member", "list the members with: roundtable members"}
	ErrMemberBad = &Refusal{"member.invalid", "invalid member record", ""}
	ErrFinalizer = &Refusal{"member.finalizer_key", "two members have the same BLS finalizer key",
		"give each node its own finalizer key: a paused node still votes"}
	ErrTooOld = &Refusal{"member.entry_version", "the member's program is too old to read the log",
		"upgrade Roundtable on that member"}
	ErrLastVoter = &Refusal{"member.last", "the last member cannot be removed", ""}
	ErrHolds     = &Refusal{"member.holds", "the member holds the lease",
		"hand production over first: roundtable handoff"}
	ErrOperation = &Refusal{"operation.unknown", "no such operation", "list them with: roundtable operations"}
	ErrAsked     = &Refusal{"operation.invalid", "invalid operation", ""}
	ErrStep      = &Refusal{"operation.step", "not allowed at this step of the operation", ""}
	ErrBusy      = &Refusal{"operation.busy", "another disruptive operation is under way", "wait for it or cancel it"}
	ErrEnded     = &Refusal{"operation.ended", "the operation has ended", ""}
	ErrDeadline  = &Refusal{"operation.deadline", "not allowed by the step's deadline", ""}
	ErrHandoff   = &Refusal{"handoff.refused", "the handoff is not possible", ""}
	ErrBackup    = &Refusal{"backup.invalid", "the backup cannot be used for this request",
		"inspect it with: roundtable backup show"}
	ErrNoBackup  = &Refusal{"backup.unknown", "no such backup", "list them with: roundtable backup list"}
	ErrCatalogue = &Refusal{"backup.full", "the catalogue is full",
		"expire some backups, then sweep: roundtable backup rm, roundtable backup sweep"}
	ErrPlan    = &Refusal{"plan.invalid", "invalid plan", ""}
	ErrNoPlan  = &Refusal{"plan.unknown", "no such plan", "list them with: roundtable plan list"}
	ErrRound   = &Refusal{"round.invalid", "invalid round record", ""}
	ErrTold    = &Refusal{"incident.told", "the incident is already recorded", ""}
	ErrRemoved = &Refusal{"member.removed", "the member was removed by an operator",
		"invite it again: roundtable members add"}
	ErrToken      = &Refusal{"token.invalid", "invalid token", ""}
	ErrNoToken    = &Refusal{"token.unknown", "no such token", "list them with: roundtable token list"}
	ErrInviteBad  = &Refusal{"invite.invalid", "invalid invite", ""}
	ErrInvite     = &Refusal{"invite.unknown", "no such invite", "ask for a new one: roundtable members add"}
	ErrInviteUsed = &Refusal{"invite.used", "the invite was already used",
		"if that was not you, find out who it was; ask for a new one: roundtable members add"}
	ErrInviteLate = &Refusal{"invite.expired", "the invite has expired",
		"ask for a new one: roundtable members add"}
	ErrInviteWrong = &Refusal{"invite.mismatch", "the invite does not match",
		"use the join text exactly as printed, on the member it was created for"}
	ErrConfig = &Refusal{"config.invalid", "invalid cluster configuration", ""}
)
