package fsm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// EntryVersion is the highest entry version that this binary understands. An entry is written with the lowest version
// that can encode it (docs/design/cluster.md).
const EntryVersion = 13

// MinEntryVersion is the lowest result of State.VersionInUse. It must not be raised, since that would change how old
// logs replay. The version that members need is Floor.
const MinEntryVersion = 4

// Limits on a proposed entry, which keep the state small.
const (
	MaxEntry = 16 << 10 // bytes of an encoded entry
	MaxKey   = 128      // bytes of an idempotency key
)

// Command is a change to the state. Kinds are never renamed or removed, so that any log stays decodable forever.
type Command interface {
	Kind() string
	// apply changes s, which is a private copy, or returns a *Refusal. It must not modify anything shared with a
	// published state.
	apply(s *State, e Entry) error
	// minVersion returns the entry version that its fields need, if they were added after its kind; otherwise 0.
	minVersion() uint32
	// clipped returns the command with its texts truncated to the length that the state stores.
	clipped() Command
}

// Entry is a command in the log, with its proposer's metadata.
type Entry struct {
	Index   uint64 // position in the log; set when applied, not encoded
	At      int64  // Unix ms, the proposer's clock
	By      string // member id of the proposer
	Key     string // idempotency key, "" for none
	Actor   string // who requested it, such as "token:alice"; "" for the cluster's own actions. Since version 2
	Command Command
}

// Result is the outcome of an entry: the index at which it took effect (earlier, if its idempotency key is a repeat)
// and any refusal.
type Result struct {
	Index uint64
	Err   error // nil or a *Refusal
}

// kinds lists all commands: how to decode each one, and the entry version that introduced it.
var kinds = map[string]struct {
	decode func([]byte) (Command, error)
	since  uint32
}{
	Grant{}.Kind():            {decoder[Grant], 1},
	Extend{}.Kind():           {decoder[Extend], 1},
	Release{}.Kind():          {decoder[Release], 1},
	Transfer{}.Kind():         {decoder[Transfer], 1},
	PutMember{}.Kind():        {decoder[PutMember], 1},
	SetMember{}.Kind():        {decoder[SetMember], 1},
	RemoveMember{}.Kind():     {decoder[RemoveMember], 1},
	SetCluster{}.Kind():       {decoder[SetCluster], 1},
	PutRound{}.Kind():         {decoder[PutRound], 1},
	PutWindow{}.Kind():        {decoder[PutWindow], 1},
	StartOperation{}.Kind():   {decoder[StartOperation], 1},
	AdvanceOperation{}.Kind(): {decoder[AdvanceOperation], 1},
	FinishOperation{}.Kind():  {decoder[FinishOperation], 1},
	ExpireOperation{}.Kind():  {decoder[ExpireOperation], 1},
	RaiseAlarm{}.Kind():       {decoder[RaiseAlarm], 1},
	PatchCluster{}.Kind():     {decoder[PatchCluster], 2},
	PutToken{}.Kind():         {decoder[PutToken], 2},
	RemoveToken{}.Kind():      {decoder[RemoveToken], 2},
	PutInvite{}.Kind():        {decoder[PutInvite], 2},
	UseInvite{}.Kind():        {decoder[UseInvite], 2},
	NoteLeader{}.Kind():       {decoder[NoteLeader], 2},
	StartNextStep{}.Kind():    {decoder[StartNextStep], 3},
	ReportOperation{}.Kind():  {decoder[ReportOperation], 3},
	CancelOperation{}.Kind():  {decoder[CancelOperation], 3},
	PutHome{}.Kind():          {decoder[PutHome], 3},
	PutBackup{}.Kind():        {decoder[PutBackup], 4},
	SetBackup{}.Kind():        {decoder[SetBackup], 4},
	ExpireBackup{}.Kind():     {decoder[ExpireBackup], 4},
	DropBackup{}.Kind():       {decoder[DropBackup], 4},
	PutPlan{}.Kind():          {decoder[PutPlan], 4},
	SetPlan{}.Kind():          {decoder[SetPlan], 4},
	RemovePlan{}.Kind():       {decoder[RemovePlan], 4},
	FirePlan{}.Kind():         {decoder[FirePlan], 4},
	NoteIncident{}.Kind():     {decoder[NoteIncident], 5},
	PlanHandoff{}.Kind():      {decoder[PlanHandoff], 5},
	FireHandoff{}.Kind():      {decoder[FireHandoff], 5},
	EndMaintenance{}.Kind():   {decoder[EndMaintenance], 5},
	Yield{}.Kind():            {decoder[Yield], 5},
	Reclaim{}.Kind():          {decoder[Reclaim], 5},
	SettleWindow{}.Kind():     {decoder[SettleWindow], 6},
	NoteGap{}.Kind():          {decoder[NoteGap], 6},
	FillGap{}.Kind():          {decoder[FillGap], 6},
	GrantHandoff{}.Kind():     {decoder[GrantHandoff], 6},
	FinalizeUpgrade{}.Kind():  {decoder[FinalizeUpgrade], finalizeSince},

	PutJob{}.Kind():            {decoder[PutJob], 6},
	WithdrawJobFile{}.Kind():   {decoder[WithdrawJobFile], 6},
	SetJob{}.Kind():            {decoder[SetJob], 6},
	RemoveJob{}.Kind():         {decoder[RemoveJob], 6},
	QueueJob{}.Kind():          {decoder[QueueJob], 6},
	FireJob{}.Kind():           {decoder[FireJob], 6},
	CancelFiring{}.Kind():      {decoder[CancelFiring], 6},
	StartAttempt{}.Kind():      {decoder[StartAttempt], 6},
	ReportAttempt{}.Kind():     {decoder[ReportAttempt], 6},
	AbandonAttempt{}.Kind():    {decoder[AbandonAttempt], 6},
	CommitTransaction{}.Kind(): {decoder[CommitTransaction], 6},
	ExpireTransaction{}.Kind(): {decoder[ExpireTransaction], 6},
	ForgetItem{}.Kind():        {decoder[ForgetItem], 6},
	PutWorker{}.Kind():         {decoder[PutWorker], 6},
	PutJobHost{}.Kind():        {decoder[PutJobHost], 6},

	SetSnapshotPause{}.Kind(): {decoder[SetSnapshotPause], 7},
	SettleFiring{}.Kind():     {decoder[SettleFiring], 7},
	BoundLostLog{}.Kind():     {decoder[BoundLostLog], 7},
	AllowSigning{}.Kind():     {decoder[AllowSigning], 8},
	FenceHistory{}.Kind():     {decoder[FenceHistory], 9},
	ConfirmLog{}.Kind():       {decoder[ConfirmLog], outageSince},
	NoteCrash{}.Kind():        {decoder[NoteCrash], crashSince},
	EndTrial{}.Kind():         {decoder[EndTrial], trialSince},
	FailTrial{}.Kind():        {decoder[FailTrial], trialSince},

	CorrectTimes{}.Kind():   {decoder[CorrectTimes], rescheduleSince},
	RescheduleJob{}.Kind():  {decoder[RescheduleJob], rescheduleSince},
	ReschedulePlan{}.Kind(): {decoder[ReschedulePlan], rescheduleSince},

	ExplainOutage{}.Kind(): {decoder[ExplainOutage], OutagesSince},

	HoldCluster{}.Kind():       {decoder[HoldCluster], HoldSince},
	EndHold{}.Kind():           {decoder[EndHold], HoldSince},
	ConfirmGeneration{}.Kind(): {decoder[ConfirmGeneration], HoldSince},
}

func decoder[C Command](b []byte) (Command, error) {
	var c C
	err := decodeStrict(b, &c)
	return c, err
}

// decodeStrict decodes one JSON value; unknown fields and trailing data are errors.
func decodeStrict(b []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if rest := bytes.TrimSpace(b[d.InputOffset():]); len(rest) > 0 {
		return fmt.Errorf("%d bytes follow the value", len(rest))
	}
	return nil
}

// VersionOfKind returns the entry version that introduced a kind of command; 0 for an unknown kind.
func VersionOfKind(kind string) uint32 { return kinds[kind].since }

func (e Entry) minVersion() uint32 {
	v := max(VersionOfKind(e.Command.Kind()), e.Command.minVersion())
	if e.Actor != "" {
		v = max(v, 2)
	}
	return v
}

type wire struct {
	Version uint32          `json:"v"`
	Kind    string          `json:"kind"`
	At      int64           `json:"at"`
	By      string          `json:"by,omitempty"`
	Key     string          `json:"key,omitempty"`
	Actor   string          `json:"actor,omitempty"`
	Body    json.RawMessage `json:"body"`
}

// Encode encodes an entry for the log. An entry that exceeds the limits is an error. Reasons, which may contain a
// node's whole output, are truncated to the length that the state stores.
func Encode(e Entry) ([]byte, error) {
	if e.Command == nil {
		return nil, errors.New("fsm: an entry needs a command")
	}
	e.Command = e.Command.clipped()
	body, err := json.Marshal(e.Command)
	if err != nil {
		return nil, fmt.Errorf("fsm: encode %s: %w", e.Command.Kind(), err)
	}
	if len(e.Key) > MaxKey {
		return nil, fmt.Errorf("fsm: the idempotency key has %d bytes; the limit is %d", len(e.Key), MaxKey)
	}
	b, err := json.Marshal(wire{e.minVersion(), e.Command.Kind(), e.At, e.By, e.Key, e.Actor, body})
	if err == nil && len(b) > MaxEntry {
		return nil, fmt.Errorf("fsm: the %s entry has %d bytes; the limit is %d", e.Command.Kind(), len(b), MaxEntry)
	}
	return b, err
}

// Decode decodes an entry. An unknown kind, version or field is an error. Applying the log must stop there, because
// skipping an entry would make the replicas diverge.
func Decode(b []byte) (Entry, error) {
	var w wire
	if err := decodeStrict(b, &w); err != nil {
		return Entry{}, fmt.Errorf("fsm: decode entry: %w", err)
	}
	k, ok := kinds[w.Kind]
	if !ok || w.Version < k.since || w.Version > EntryVersion {
		return Entry{}, fmt.Errorf("fsm: entry of kind %q, version %d is not known to this program (version %d): upgrade it", w.Kind, w.Version, EntryVersion)
	}
	if len(w.Body) == 0 || w.Body[0] != '{' {
		return Entry{}, fmt.Errorf("fsm: decode %s: it has no body", w.Kind)
	}
	c, err := k.decode(w.Body)
	if err != nil {
		return Entry{}, fmt.Errorf("fsm: decode %s: %w", w.Kind, err)
	}
	e := Entry{At: w.At, By: w.By, Key: w.Key, Actor: w.Actor, Command: c}
	if w.Version < e.minVersion() {
		return Entry{}, fmt.Errorf("fsm: decode %s: it has fields that version %d does not support", w.Kind, w.Version)
	}
	return e, nil
}

// Apply returns the state after the entry and never changes s. A refused command changes only the applied index, the
// stored idempotency keys and State.Level. A repeated key has no further effect and returns the first result.
func (s *State) Apply(e Entry) (*State, Result) {
	next := *s
	next.Index = e.Index
	if v := e.minVersion(); v > 1 {
		next.Level = max(next.Level, v)
	}
	if before, ok := s.ResultOfKey(e.Key); ok {
		return &next, before
	}
	var refusal *Refusal
	if err := next.applyCommand(e); err != nil {
		if !errors.As(err, &refusal) {
			panic(fmt.Sprintf("fsm: %s refused with an error that is not a *Refusal: %v", e.Command.Kind(), err))
		}
		level := next.Level
		next = *s
		next.Index = e.Index
		next.Level = level
	}
	if n := len(next.Operations); n > 0 && next.Operations[n-1].ID == e.Index { // it may have evicted an older one
		next.keepDecisions(s.Operations)
	}
	if e.Key != "" {
		next.Requests = appendBounded(s.Requests, Request{e.Key, e.Index, refusal}, maxRequests)
	}
	return &next, result(e.Index, refusal)
}

// ResultOfKey returns the remembered result of an idempotency key.
func (s *State) ResultOfKey(key string) (Result, bool) {
	i := slices.IndexFunc(s.Requests, func(r Request) bool { return r.Key == key })
	if i < 0 || key == "" {
		return Result{}, false
	}
	return result(s.Requests[i].Index, s.Requests[i].Refusal), true
}

func result(index uint64, refusal *Refusal) Result {
	if refusal == nil {
		return Result{Index: index}
	}
	return Result{Index: index, Err: refusal}
}
