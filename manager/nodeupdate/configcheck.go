package nodeupdate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"roundtable/attach"
	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/lib/hint"
	"roundtable/logkey"
	"roundtable/node"
)

// checkConfig refuses a version that rejects the configuration with which it would start. A trial that fails for any
// other reason passes with a note.
func (u *Updater) checkConfig(ctx context.Context, v version, conf configuration) (note string, err error) {
	if u.isDiscarded(conf) {
		return "configuration not checked (the node may go back to its former one)", nil
	}
	trial, err := u.rehearsal(v, conf)
	if err == nil {
		err = trial.Run(ctx)
	}
	if err == nil || ctx.Err() != nil {
		return "", ctx.Err()
	}
	why, rejected := errors.AsType[*nodeargs.Rejection](err)
	switch {
	case !rejected:
	case why.Option != "":
		if source := conf.sourceOf(why, v); source != "" { // otherwise it is the trial's option, or a wrapper's
			return "", hint.With(fmt.Errorf("nodeos rejects %s: %w", source, why), cure(source))
		}
	case u.presentProgramPasses(ctx, trial):
		return "", hint.With(fmt.Errorf("nodeos rejects the configuration: %w", why), cure(""))
	}
	u.Log.Warn("it is not known whether the new program takes the configuration", "tag", v.Tag, logkey.Err, err)
	return "configuration not checked (its trial failed)", nil
}

// isDiscarded reports whether the node still has a configuration that the cluster has given up.
func (u *Updater) isDiscarded(conf configuration) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return conf.hash() == u.configs.Adopted && u.configs.Adopted == u.configs.Refused
}

// rehearsal is the trial of a version with a configuration, without the node's keys and its options for one start.
func (u *Updater) rehearsal(v version, conf configuration) (attach.Rehearsal, error) {
	c := u.Config()
	text, err := node.Lay(node.Layer{Text: conf.Template}, node.Layer{Text: conf.Overlay}, node.Layer{Text: v.Overlay})
	if err != nil {
		return attach.Rehearsal{}, err
	}
	if c.Manager.Reader {
		text = node.WithoutDeepMind(text)
	}
	lines, _ := node.ParseINI(text) // node.Lay has written them
	template, err := nodeargs.FormatINI(slices.DeleteFunc(lines, func(s node.Setting) bool {
		return slices.Contains(notRehearsed, s.Key)
	}))
	args := nodeargs.Parse(slices.Concat(conf.Args, v.Args)).Without(func(o nodeargs.Option) bool {
		return o.MayBe(notRehearsed...)
	})
	return attach.Rehearsal{
		Program: node.Program{
			Path: cmp.Or(v.Binary, conf.Path), Args: args.Args(), Env: nodeEnv(os.Environ(), conf.Env), Home: c.Manager.Home,
		},
		Template: string(template), DataDir: c.Node.DataDir, Producers: u.Settings.Producers,
	}, err
}

var notRehearsed = []string{
	"signature-provider", "peer-private-key", "snapshot", "genesis-json", "genesis-timestamp", "replay-blockchain",
	"hard-replay-blockchain", "truncate-at-block", "terminate-at-block", "delete-state-history", "print-genesis-json",
	"print-build-info", "extract-genesis-json", "extract-build-info",
}

// presentProgramPasses reports whether the current version passes a trial, which shows that the trial is not to blame.
func (u *Updater) presentProgramPasses(ctx context.Context, trial attach.Rehearsal) bool {
	present, err := u.Chosen()
	if err != nil || present.Path == trial.Program.Path {
		return false
	}
	trial.Program.Path = present.Path
	return trial.Run(ctx) == nil
}

// The sources of options, as an operator knows them.
const (
	inOverlay = "the cluster's overlay"
	inRunFile = "the version's run.toml"
)

// sourceOf names the layer that has a rejected option; "" if none has it.
func (c configuration) sourceOf(why *nodeargs.Rejection, v version) string {
	has := func(lines string, args []string) bool {
		file, _ := nodeargs.ParseINI(lines) // the trial has read them
		return slices.ContainsFunc(nodeargs.Merge(file, nodeargs.Parse(args)), why.IsAbout)
	}
	switch {
	case has(v.Overlay, v.Args):
		return inRunFile
	case has("", c.Args):
		return "node.args"
	case has(c.Overlay, nil):
		return inOverlay
	case has(c.Template, nil):
		return cmp.Or(c.from, "node.config_template")
	}
	return ""
}

// cure says how to go on after a rejection.
func cure(source string) string {
	const perVersion = "; an option for one version alone belongs in that version's run.toml"
	switch source {
	case inRunFile:
		return "correct it there, and try again"
	case inOverlay:
		return "remove or correct it with roundtable config set --overlay FILE, and try again after the rollout" + perVersion
	}
	return "remove or correct it, roll that out (roundtable rollout), and try again" + perVersion
}
