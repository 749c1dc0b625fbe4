package attach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/node"
	"roundtable/node/nodelog"
	"roundtable/node/trial"
)

// Rehearsal is a trial run in which nodeos itself validates a node's configuration.
type Rehearsal struct {
	Program   node.Program // without one-time options
	Template  string       // the operator's lines of config.ini
	DataDir   string       // the live data folder; only ABI files are read from it
	Producers []string     // none for a node that never signs
}

// Run starts nodeos as the calling user on an empty chain in a temporary folder, sharing no folders, ports or peers
// with the live node, and stops it as soon as its API answers. A *Problem means that nodeos rejects the configuration;
// any other error is inconclusive.
func (r Rehearsal) Run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	lines, err := node.ParseINI(r.Template)
	if err != nil {
		return err
	}
	args := nodeargs.Parse(r.Program.Args)
	stateHistory := slices.ContainsFunc(nodeargs.Merge(lines, args), func(s node.Setting) bool {
		return s.Key == "plugin" && strings.Contains(s.Value, "state_history_plugin")
	})
	template, err := nodeargs.FormatINI(slices.DeleteFunc(lines, locksMemory))
	if err != nil {
		return err
	}
	r.Template = string(template)
	t := trial.Spec{Program: r.Program}
	t.Program.Args = args.Without(func(o nodeargs.Option) bool {
		return locksMemory(node.Setting{Key: o.Name, Value: o.Value()})
	}).Args()
	t.Configure = func(_ string, freeAddress func() string) (trial.Setup, error) {
		config, address, err := r.config(freeAddress, []string{developmentKey}, stateHistory)
		return trial.Setup{Files: map[string][]byte{"config.ini": config}, API: address}, err
	}
	err = runUntilAPIAnswers(ctx, t)
	failure, failed := errors.AsType[*startFailure](err)
	if !failed || ctx.Err() != nil {
		return err
	}
	reason := strings.Join(strings.Fields(failureLines(failure.output)), " ")
	problem := &Problem{
		fmt.Sprintf("nodeos does not start with it (%v): %s%s", failure, reason, failure.note),
		"correct node.config_template or node.args",
	}
	masked := strings.Split(failure.output, "\n")
	for i, line := range masked {
		masked[i] = nodelog.Mask(line) // line by line, because Mask may hide everything after a secret
	}
	// The trial uses its own folders and ports, so errors about them do not apply to the live node.
	why := nodeargs.FindRejection(strings.Join(masked, "\n"))
	if why == nil || (!why.Unknown && trial.NamesResource(why.Option)) {
		return problem
	}
	return rejectedError{problem, why}
}

// rejectedError is a Problem that nodeos attributes to its configuration.
type rejectedError struct {
	problem *Problem
	why     *nodeargs.Rejection
}

func (e rejectedError) Error() string   { return e.problem.Error() }
func (e rejectedError) Unwrap() []error { return []error{e.problem, e.why} }

// locksMemory reports whether a setting needs the service's resource limits, which the caller's shell does not have.
func locksMemory(s node.Setting) bool { return s.Key == "database-map-mode" && s.Value == "locked" }

// startFailure says why the API of a trial run has not answered.
type startFailure struct {
	error
	output string // nodeos' log, not masked
	note   string // from trial.PlaceNote
}

func (f *startFailure) Unwrap() error { return f.error }

// runUntilAPIAnswers runs nodeos with the live node's plugins until its main thread answers an API call, and then stops
// it. An error that is not a *startFailure means that nodeos was not tried.
func runUntilAPIAnswers(ctx context.Context, t trial.Spec) error {
	t.KeepsServices = true
	t.Urgent = true
	n, err := t.Start(ctx, func(n *trial.Node) error { return awaitAPI(ctx, n) })
	if errors.Is(err, trial.ErrNotStarted) {
		return &startFailure{error: err}
	}
	if err != nil {
		return err
	}
	n.Close()
	return nil
}

func awaitAPI(ctx context.Context, n *trial.Node) error {
	client, err := n.Dial()
	if err != nil {
		return err
	}
	defer client.Close()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-n.Done():
			return &startFailure{errors.New(n.ExitText()), n.Output(), trial.PlaceNote(n.Dir)}
		case <-ctx.Done():
			return &startFailure{fmt.Errorf("its API did not answer: %w", ctx.Err()), n.Output(), trial.PlaceNote(n.Dir)}
		case <-tick.C:
			if _, err := client.Paused(ctx); err == nil {
				return nil
			}
		}
	}
}
