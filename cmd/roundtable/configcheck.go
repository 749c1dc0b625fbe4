package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/term"
	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/manager"
)

// configCheckResult is the machine-readable output of config check.
type configCheckResult struct {
	File     string          `json:"file"`
	OK       bool            `json:"ok"`
	Problems []configProblem `json:"problems"`
	Warnings []configProblem `json:"warnings,omitempty"`

	NotChecked []string `json:"not_checked,omitempty"`
}

type configProblem struct {
	Key     string `json:"key,omitempty"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
}

func configCheckCommand() *cobra.Command {
	cmd := withoutManager(&cobra.Command{
		Use: "check [FILE]", Short: "Validate a config.toml and the files it names", Args: cobra.MaximumNArgs(1),
		Long: `Reads the home's config.toml, or FILE, as a manager does at startup, and lists every problem.
Like reload, it also refuses settings that cannot take effect, of which a start only warns. It
needs no running manager and changes nothing. ROUNDTABLE_SECTION_KEY variables apply, including
those in the service's environment file. The exit code is 0 for a valid file and 1 otherwise.
Warnings do not change it; the JSON output lists them under "warnings", and the checks that
could not be made under "not_checked".

When run as root, it checks file permissions for the owner of the file's folder. It does not check
nodeos' own options: a rollout tries those on a standby first.`,
		Example: "roundtable config check\nroundtable config check /var/lib/roundtable/config.toml.new",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		home := homeOf(cmd)
		file := filepath.Join(home, "config.toml")
		if len(args) == 1 {
			file = args[0]
			if con.isServiceHome(filepath.Dir(file)) {
				home = filepath.Dir(file)
			}
		}
		con.environment = con.loadServiceEnvironment(home)
		if err := checkHomeLink(filepath.Dir(file)); err != nil {
			return err
		}
		dir, err := enterHome(filepath.Dir(file))
		if err != nil {
			return err
		}
		return checkConfig(cmd.Context(), con, filepath.Join(dir, filepath.Base(file)))
	})
	addHomeFlag(cmd)
	return cmd
}

func checkConfig(ctx context.Context, con *console, file string) error {
	var findings manager.Findings
	c, problems := config.Load(file, os.Environ(), nil)
	if problems == nil {
		findings, problems = manager.Preflight(ctx, c, manager.AtConfigCheck, con.now())
	}
	verdict := configCheckResult{File: file, OK: problems == nil, Problems: []configProblem{}}
	for _, p := range config.Problems(problems) {
		verdict.Problems = append(verdict.Problems, configProblem{p.Key, p.Error(), p.Hint})
	}
	if verdict.OK {
		verdict.Warnings = configWarnings(c, con.environment.Err)
		for _, doubt := range findings.Doubts {
			verdict.Warnings = append(verdict.Warnings, configProblem{doubt.Key, doubt.Error(), doubt.Hint})
		}
		verdict.NotChecked = slices.Concat(findings.NotChecked, skippedChecks(c, con.environment.Err))
	}
	err := con.showValue(verdict, func(w *term.Printer) {
		if !verdict.OK {
			return
		}
		w.Line("%s is valid", file)
		for _, warning := range verdict.Warnings {
			w.Line("warning: %s", hint.Format(warning.Message, warning.Hint))
		}
		for _, check := range verdict.NotChecked {
			w.Line("not checked: %s", check)
		}
	})
	return cmp.Or(problems, err)
}

// configWarnings returns the warnings for a valid file. envErr is the error from reading the environment file.
func configWarnings(c *config.Config, envErr error) (warnings []configProblem) {
	warn := func(key string, err error) {
		message, advice := hint.Split(err)
		warnings = append(warnings, configProblem{key, message, advice})
	}
	for _, p := range config.Problems(c.Warnings()) {
		warnings = append(warnings, configProblem{p.Key, p.Error(), p.Hint})
	}
	if err := doctor.BootstrapWarning(c); err != nil {
		warn("bootstrap", err)
	}
	if errors.Is(envErr, instance.ErrIgnoredLine) {
		warn("", hint.With(envErr, "write NAME=value"))
	}
	return warnings
}

// skippedChecks lists the checks that this command or user cannot run. envErr is as in configWarnings.
func skippedChecks(c *config.Config, envErr error) (checks []string) {
	if ownedByAnotherUser(c.Manager.Home) {
		checks = append(checks, "whether the home's owner can read the files; to check, run this as root on a file in the home")
	}
	if envErr != nil && !errors.Is(envErr, instance.ErrIgnoredLine) {
		checks = append(checks, fmt.Sprintf("the service's environment file (%v); to check it, run this as root", envErr))
	}
	if source := doctor.UncheckedBootstrap(c); source != "" {
		checks = append(checks, source+
			"; the next reload or service start uses this source, and leaves the node stopped if it is unusable")
	}
	return checks
}
