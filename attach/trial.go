package attach

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/antelope/trialdir"
	"roundtable/node"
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
	config, address, err := r.config(ctx, []string{developmentKey}, stateHistory)
	if err != nil {
		return err
	}
	dir, err := trialdir.Make(trialdir.Places(r.Program.Home)...)
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // holds only the trial's chain
	if err := os.WriteFile(filepath.Join(dir, "config.ini"), config, 0o600); err != nil {
		return err
	}
	command := append([]string{"--config-dir", dir, "--data-dir", filepath.Join(dir, "data")}, isolatedArgs(args)...)
	cmd := exec.CommandContext(context.WithoutCancel(ctx), r.Program.Path, command...)
	cmd.Env = r.Program.Env
	output, err := directTrial(cmd).runUntilAPIAnswers(ctx, address)
	if err == nil || ctx.Err() != nil {
		return err
	}
	problem := &Problem{
		fmt.Sprintf("nodeos does not start with it (%v): %s", err, strings.Join(strings.Fields(failureLines(output)), " ")) +
			trialdir.Note(dir),
		"correct node.config_template or node.args",
	}
	masked := strings.Split(output, "\n")
	for i, line := range masked {
		masked[i] = node.Mask(line) // line by line, because Mask may hide everything after a secret
	}
	// The trial uses its own folders and ports, so errors about them do not apply to the live node.
	why := nodeargs.FindRejection(strings.Join(masked, "\n"))
	if why == nil || (!why.Unknown && namesExternalResource(why.Option)) {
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

// isolatedArgs omits arguments that refer to resources outside the trial, or would allocate the full state size.
func isolatedArgs(args nodeargs.Line) []string {
	risky := []string{
		"blocks-dir", "blocks-retained-dir", "blocks-archive-dir", "state-dir", "snapshots-dir", "finalizers-dir",
		"state-history-dir", "state-history-retained-dir", "state-history-archive-dir", "trace-dir", "p2p-peer-address",
		"p2p-auto-bp-peer", "checkpoint", "trace-rpc-abi", "chain-state-db-size-mb", "chain-state-db-guard-size-mb",
	}
	return args.Without(func(o nodeargs.Option) bool {
		return o.IsShort() || o.MayBe(risky...) || namesExternalResource(o.Name) ||
			locksMemory(node.Setting{Key: o.Name, Value: o.Value()})
	}).Args()
}
