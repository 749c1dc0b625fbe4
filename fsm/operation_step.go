package fsm

// The state machine reads the traits of each operation step, so changing those of an existing step changes the effect
// of entries already in users' logs.

// StepTraits are the properties of a step.
type StepTraits struct {
	Leader   bool // the leader performs it; no member takes part
	Waits    bool // it may last for weeks, and does not touch the nodes
	AllParts bool // it continues if it fails on one member, so that each member's outcome is known

	Stops  bool // it stops nodes
	Halts  bool // it takes a single node out of service, so its member must not hold the lease
	Rolls  bool // it restarts a node to apply or undo the operation's change
	Undoes bool

	NeedsNode      bool // only a running node can do it
	PausesOnHolder bool // in a backup operation, it pauses while its member holds the lease
}

// stepTraits has a row for each fsm.Step constant, keyed by value.
var stepTraits = map[string]StepTraits{
	"queued":   {Leader: true, Waits: true},
	"validate": {Leader: true},

	// A handoff.
	"await window": {},
	"stop":         {},
	"start":        {},
	"verify":       {Leader: true},

	// Restarts, rollouts and upgrades.
	"stage":          {AllParts: true},
	"await trigger":  {Waits: true, AllParts: true},
	"chain snapshot": {Halts: true, NeedsNode: true, PausesOnHolder: true},
	"restart":        {Stops: true, Halts: true, Rolls: true},
	"switch":         {Stops: true, Halts: true, Rolls: true},
	"roll back":      {Stops: true, Halts: true, Rolls: true, Undoes: true},
	"hand over":      {Leader: true},
	"take over":      {Leader: true},
	"arm":            {AllParts: true, NeedsNode: true},
	"fork":           {AllParts: true, Stops: true, Rolls: true, NeedsNode: true},
	"resume":         {Leader: true},

	// Backup operations.
	"prepare": {PausesOnHolder: true},
	"copy":    {Stops: true, Halts: true},
	"store":   {PausesOnHolder: true},
	"fetch":   {PausesOnHolder: true},
	"replace": {Stops: true, Halts: true},
	"check":   {PausesOnHolder: true},
	"sweep":   {},
	"scan":    {},
}

// TraitsOfStep returns a step's properties, or the zero value for an unknown step.
func TraitsOfStep(step string) StepTraits { return stepTraits[step] }

// Applies reports whether the step applies the operation's change to a node.
func (t StepTraits) Applies() bool { return t.Rolls && !t.Undoes }

// RollsOne reports whether the step of a rolling operation restarts a single node.
func (t StepTraits) RollsOne() bool { return t.Rolls && t.Halts }
