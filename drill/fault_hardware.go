package drill

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

// The faults of a member's disk, clock, signer and node.
var (
	diskStall = fault{name: "disk stall", sandboxOnly: true, minLength: minFaultLength, maxLength: maxFaultLength,
		randomize: fixedFault(
			func(d *drill, _ context.Context, m *Member) error { return d.StallDisk(m) },
			func(d *drill, _ context.Context, m *Member) error { return d.UnstallDisk(m) })}
	clockStep = fault{name: "clock step", minLength: minFaultLength, maxLength: maxFaultLength,
		randomize: randomClockStep}
	clockSkew = fault{name: "clock skew", minLength: minFaultLength, maxLength: maxFaultLength,
		randomize: randomClockSkew}
	signerFault = fault{name: "signer", minLength: minFaultLength, maxLength: maxFaultLength, needs: needSigner,
		randomize: randomSignerFault}
	signerHangs = fault{name: "hanging signer", minLength: minFaultLength, maxLength: maxFaultLength, needs: needSigner,
		randomize: fixedFault((*drill).hangSigner, (*drill).healSigner)}
	signerDead = fault{name: "dead signer", minLength: minFaultLength, maxLength: maxFaultLength, needs: needSigner,
		randomize: fixedFault((*drill).killSigner, (*drill).healSigner)}
	nodeHangs = fault{name: "node hangs", standInOnly: true, minLength: minFaultLength, maxLength: maxFaultLength,
		randomize: fixedFault(ifRunning(func(d *drill, ctx context.Context, m *Member) error {
			return d.HangNode(ctx, m, d.faultDuration)
		}), (*drill).noUndo)}
	nodeExits = fault{name: "node exits", selfHeals: true, standInOnly: true, minLength: minDowntime, maxLength: maxDowntime,
		randomize: fixedFault(ifRunning((*drill).NodeExit), (*drill).noUndo)}
)

func randomClockStep(r *rand.Rand) injectedFault {
	step := randomSign(r, time.Duration(300+r.IntN(20000))*time.Millisecond)
	return injectedFault{
		detail: fmt.Sprintf("%+.1f s", step.Seconds()),
		inject: func(d *drill, _ context.Context, m *Member) error { return d.StepClock(m, step) },
		undo:   (*drill).resetClock,
	}
}

func randomClockSkew(r *rand.Rand) injectedFault {
	ppm := randomSign(r, 200+r.IntN(50000))
	return injectedFault{
		detail: fmt.Sprintf("%+d ppm", ppm),
		inject: func(d *drill, _ context.Context, m *Member) error { return d.SkewClock(m, ppm) },
		undo:   (*drill).resetClock,
	}
}

func randomSignerFault(r *rand.Rand) injectedFault {
	switch delay := time.Duration(50+r.IntN(2000)) * time.Millisecond; r.IntN(4) {
	case 0:
		return injectedFault{detail: "dead", inject: (*drill).killSigner, undo: (*drill).healSigner}
	case 1:
		return injectedFault{detail: "hangs", inject: (*drill).hangSigner, undo: (*drill).healSigner}
	default:
		return injectedFault{
			detail: "answers after " + delay.String(),
			inject: func(d *drill, _ context.Context, m *Member) error { return d.SlowSigner(m, delay) },
			undo:   (*drill).healSigner,
		}
	}
}

func needSigner(o *Options) { o.Keosd = true }

func (d *drill) hangSigner(_ context.Context, m *Member) error { return d.HangSigner(m) }
func (d *drill) killSigner(_ context.Context, m *Member) error { return d.KillSigner(m) }
func (d *drill) healSigner(_ context.Context, m *Member) error { return d.HealSigner(m) }

// randomSign returns v or -v.
func randomSign[T int | time.Duration](r *rand.Rand, v T) T {
	if r.IntN(2) == 0 {
		return -v
	}
	return v
}

func (d *drill) resetClock(_ context.Context, m *Member) error { return d.ResetClock(m) }
