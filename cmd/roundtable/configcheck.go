package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/internal/doctor"
	"roundtable/cmd/roundtable/internal/term"
	"roundtable/config"
	"roundtable/internal/feature/instance"
	"roundtable/internal/lib/fsutil"
	"roundtable/internal/lib/hint"
	"roundtable/manager/nodeupdate"
	"roundtable/node"
	"roundtable/security"
	"roundtable/textfile"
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
	cmd := local(&cobra.Command{
		Use: "check [FILE]", Short: "Validate a config.toml and the files it names", Args: cobra.MaximumNArgs(1),
		Long: `Reads the home's config.toml, or FILE, as a manager does at startup, and lists every problem. It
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
	c, problems := doctor.Validate(file)
	if problems == nil {
		problems = errors.Join(checkOwnConfig(ctx, c), doctor.CheckKeyFiles(c), checkLastResortKey(c), checkDataFolders(c))
	}
	var doubt *config.Problem
	if problems == nil {
		doubt, problems = checkTemplateEdits(ctx, con, c)
	}
	verdict := configCheckResult{File: file, OK: problems == nil, Problems: []configProblem{}}
	for _, p := range config.Problems(problems) {
		verdict.Problems = append(verdict.Problems, configProblem{p.Key, p.Error(), p.Hint})
	}
	if verdict.OK {
		verdict.Warnings = configWarnings(c, con.environment.Err)
		if doubt != nil {
			verdict.Warnings = append(verdict.Warnings, configProblem{doubt.Key, doubt.Error(), doubt.Hint})
		}
		verdict.NotChecked = skippedChecks(c, con.environment.Err)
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

// checkOwnConfig rejects a config.toml that belongs to another member.
func checkOwnConfig(ctx context.Context, c *config.Config) error {
	id := memberOfHome(ctx, c)
	if id == "" || id == c.Manager.ID {
		return nil
	}
	return &config.Problem{
		File: c.File(), Key: "manager.id", Value: c.Manager.ID,
		Message: fmt.Sprintf("this is the home of member %q", id),
		Hint:    "restore this member's own config.toml; to copy settings, use home export and home import",
	}
}

// memberOfHome gets a home's member ID from its certificate or, without TLS, from its running manager; "" if unknown.
func memberOfHome(ctx context.Context, c *config.Config) string {
	if c.Plain() {
		o, _ := localOverview(ctx, c.Manager.Home)
		return o.Member
	}
	text, _ := textfile.Read(c.TLS.Cert) // config.Load and doctor report an unusable file
	if certs, _ := security.ParseCertificates(text); len(certs) > 0 {
		return certs[0].Subject.CommonName
	}
	return ""
}

// checkLastResortKey checks the key used to unregister a stalled producer. A manager starts even without that key.
func checkLastResortKey(c *config.Config) error {
	if c.LastResort.MissedRounds == 0 {
		return nil
	}
	return doctor.CheckKeyFile(c, "last_resort.key_file", c.LastResort.KeyFile)
}

// checkDataFolders rejects a file with which the service would not start, because the node would miss its data.
func checkDataFolders(c *config.Config) error {
	refusal, refused := errors.AsType[*node.ConfigError](nodeupdate.CheckFolders(c))
	if !refused {
		return nil
	}
	if _, err := nodeupdate.PreviewStart(c); err == nil { // a start also applies the edits of nodeos.ini
		return nil
	}
	return &config.Problem{File: c.File(), Key: refusal.Key, Message: refusal.Text, Hint: refusal.Hint}
}

// checkTemplateEdits rejects edits of nodeos.ini that the manager rejects. They are only a doubt if the chain could not
// be asked, or if the file is a candidate outside the home, which may come with a new nodeos.ini.
func checkTemplateEdits(ctx context.Context, con *console, c *config.Config) (doubt *config.Problem, err error) {
	if !c.HasNode() {
		return nil, nil
	}
	certain, err := nodeupdate.CheckTemplate(ctx, c, con.now())
	if moved := checkEditedFolders(c); moved != nil && (err == nil || !certain) {
		certain = true
		err = moved
	}
	refusal, refused := errors.AsType[*node.ConfigError](err)
	if !refused {
		return nil, nil
	}
	template, _ := c.Template()
	problem := &config.Problem{File: template, Key: refusal.Key, Message: refusal.Text, Hint: refusal.Hint}
	if certain && fsutil.SamePath(filepath.Dir(c.File()), c.Manager.Home) {
		return nil, problem
	}
	return problem, nil
}

// checkEditedFolders returns the refusal of an option such as blocks-dir, with which the node would miss its data.
func checkEditedFolders(c *config.Config) error {
	_, err := nodeupdate.PreviewStart(c)
	if refusal, refused := errors.AsType[*node.ConfigError](err); refused && strings.HasSuffix(refusal.Key, "-dir") {
		return refusal
	}
	return nil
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
	if errors.Is(envErr, instance.ErrExport) {
		warn("", hint.With(envErr, "write NAME=value"))
	}
	return warnings
}

// skippedChecks lists the checks that this command or user cannot run. envErr is as in configWarnings.
func skippedChecks(c *config.Config, envErr error) (checks []string) {
	if ownedByAnotherUser(c.Manager.Home) {
		checks = append(checks, "whether the home's owner can read the files; to check, run this as root on a file in the home")
	}
	if envErr != nil && !errors.Is(envErr, instance.ErrExport) {
		checks = append(checks, fmt.Sprintf("the service's environment file (%v); to check it, run this as root", envErr))
	}
	if source := doctor.UncheckedBootstrap(c); source != "" {
		checks = append(checks, source+
			"; the next reload or service start uses this source, and leaves the node stopped if it is unusable")
	}
	return checks
}
