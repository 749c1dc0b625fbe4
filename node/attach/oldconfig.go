package attach

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"roundtable/chain/nodeargs"
	"roundtable/node"
)

// untriedOptions stay out of the trial of the old config.ini. They hold keys, load or delete chain data, or enable
// plugins, which might write the trial's chain to a live database. nodeos knows a plugin's options even if it is off.
var untriedOptions = []string{
	"plugin", "signature-provider", "private-key", "peer-private-key", "producer-name", "snapshot", "genesis-json",
	"delete-all-blocks", "deep-mind",
}

// checkOldConfigLoads makes sure that the old nodeos accepts each line of its config.ini, which nothing has read since
// attach. A container's nodeos cannot be run on the host.
func (m *move) checkOldConfigLoads(ctx context.Context, now *survey) error {
	r := m.r
	wasInterrupted := r.Step != Attached && r.Step != Kept // production may be down, so there is no time for a trial
	if !m.detaching() || wasInterrupted || r.Program == "" || r.Owner.Container != "" {
		return nil
	}
	lines := slices.DeleteFunc(slices.Clone(now.setup.settings), func(s node.Setting) bool {
		return slices.Contains(untriedOptions, s.Key)
	})
	// A trial takes seconds, which the gap before our window may not have. So it is repeated only after a change.
	trial := fmt.Sprint(fileIdentity(r.Program), lines)
	if len(lines) == 0 || m.System.passedConfig == trial {
		return nil
	}
	err := m.rehearseOld(ctx, lines)
	why, isRejected := errors.AsType[*nodeargs.Rejection](err)
	_, hasExited := errors.AsType[*Problem](err)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case isRejected && slices.ContainsFunc(lines, why.IsAbout):
		return &Problem{"the old node would not start: " + why.Text, "correct that line in " + r.oldConfigPath()}
	case err != nil && !hasExited: // other exits may be due to the lines and arguments that the trial lacks
		return m.cannotTell(now, fmt.Sprintf("whether nodeos accepts %s (%v)", r.oldConfigPath(), err), "repeat the command")
	}
	m.System.passedConfig = trial
	return nil
}

func (m *move) rehearseOld(ctx context.Context, lines []node.Setting) error {
	template, err := nodeargs.FormatINI(lines)
	if err != nil {
		return err
	}
	program := node.Program{Path: m.r.Program, Home: m.r.Home, Env: []string{"PATH=" + os.Getenv("PATH")}}
	own, err := m.ownNode()
	if err != nil {
		return err
	}
	if own != nil {
		program.Env = own.Env
	}
	trial := Rehearsal{Program: program, Template: string(template), DataDir: m.r.Data}
	return m.r.Manager.asUser(func() error { return trial.Run(ctx) })
}
