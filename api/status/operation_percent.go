package status

import (
	"slices"

	"roundtable/fsm"
)

const handoffSteps = 5

// taskWeights holds each step's approximate share of a backup task's duration, in percent.
var taskWeights = map[string]map[string]int{
	fsm.KindBackup:  {fsm.StepPrepare: 40, fsm.StepCopy: 20, fsm.StepStore: 40, fsm.StepSnapshot: 60},
	fsm.KindRestore: {fsm.StepFetch: 80, fsm.StepReplace: 20},
	fsm.KindVerify:  {fsm.StepCheck: 100},
	fsm.KindSweep:   {fsm.StepSweep: 100},
	fsm.KindScan:    {fsm.StepScan: 100},
}

// percent returns an operation's progress, or how far it got before it failed.
func percent(o fsm.Operation) int {
	switch {
	case o.Outcome == fsm.Done:
		return 100
	case len(o.Steps) == 0:
		return 0
	case o.Task != nil:
		return min(taskPercent(o), 99)
	case !o.Rolling():
		return 100 * (len(o.Steps) - 1) / handoffSteps
	case o.Outcome == fsm.Running:
		return min(rollPercent(o), 99)
	}
	return min(rollPercent(o), 100)
}

func taskPercent(o fsm.Operation) (sum int) {
	for i, step := range o.Steps {
		switch weight := taskWeights[o.Kind][step.Name]; {
		case i+1 < len(o.Steps):
			sum += weight
		case len(step.Assignments) == 1:
			sum += weight * partPercent(step.Assignments[0]) / 100
		}
	}
	return sum
}

// rollPercent returns a rolling operation's progress. Each member, and the staging of an upgrade, has equal weight;
// handoffs and waiting have none.
func rollPercent(o fsm.Operation) int {
	r := o.Roll
	units := len(r.Members)
	sum := 100 * (len(r.Done) + len(r.Undone))
	if r.Upgrade != nil {
		units, sum = units+1, sum+stagingPercent(o)
	}
	if step := o.Steps[len(o.Steps)-1]; fsm.TraitsOfStep(step.Name).Rolls {
		for _, p := range step.Assignments {
			if p.Ended == 0 && !slices.Contains(r.Done, p.Member) {
				sum += p.Percent
			}
		}
	}
	return sum / max(units, 1)
}

func stagingPercent(o fsm.Operation) int {
	i := slices.IndexFunc(o.Steps, func(s fsm.Step) bool { return s.Name == fsm.StepStage })
	switch {
	case i < 0:
		return 0
	case i+1 < len(o.Steps):
		return 100
	}
	sum := 0
	parts := o.Steps[i].Assignments
	for _, p := range parts {
		sum += partPercent(p)
	}
	return sum / max(len(parts), 1)
}

func partPercent(p fsm.Assignment) int {
	if p.Ended != 0 && p.Fault == "" {
		return 100
	}
	return p.Percent
}
