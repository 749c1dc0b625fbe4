package command

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/internal/feature/jobs/runner"
	"roundtable/internal/lib/fsutil"
	"roundtable/internal/lib/redact"
	"roundtable/manager/internal/jobs/spec"
	"roundtable/manager/internal/secrets"
)

// maxReasonBytes limits a result's message, which is truncated after redaction.
const maxReasonBytes = 400

// nameListPattern matches a list of names such as wax-producer-1, with optional ports.
var nameListPattern = regexp.MustCompile(`^([a-z]+\d*([_-]([a-z]+\d*|\d+))+(:\d{1,5})?([, ]+|$))+$`)

// Secrets returns a command's secrets, which the member redacts everywhere. Environment values that look like plain
// names are redacted only in the command's own output: see Redacting.
func Secrets(c spec.Command) []string {
	values := secrets.Sift(strings.Join(slices.Concat(c.Run, c.Remove), " "), secretsInArguments(c))
	for name, value := range c.Env {
		if secrets.HoldsSecret(name) || !nameListPattern.MatchString(value) {
			values = append(values, secrets.Sift(name+"="+value, secretsInValue(value))...)
		}
	}
	return values
}

func secretsInArguments(c spec.Command) (values []string) {
	for _, args := range [][]string{c.Run, c.Remove} {
		for i, arg := range args {
			name, value, _ := strings.Cut(arg, "=")
			values = slices.Concat(values, secrets.InURL(arg, false), secrets.InURL(value, false))
			if isSecretOption(name, value) {
				values = append(values, secretsInValue(value)...)
			}
			if i > 0 && mayTakeNextArgument(args[i-1]) && isSecretOption(args[i-1], arg) {
				values = append(values, secretsInValue(arg)...)
			}
		}
	}
	return values
}

// mayTakeNextArgument reports whether arg is an option that has no value yet, and is not a switch such as --no-auth.
func mayTakeNextArgument(arg string) bool {
	isSwitch := strings.HasPrefix(arg, "--no-") || strings.HasPrefix(arg, "--skip-")
	return strings.HasPrefix(arg, "-") && !strings.Contains(arg, "=") && !isSwitch
}

// authorizationPattern matches a list of accounts, with or without their permissions.
var authorizationPattern = regexp.MustCompile(`^([a-z1-5.]{1,12}(@[a-z1-5.]{1,12})?(,|$))+$`)

// isSecretOption reports whether an option's value is a secret. On these chains, --auth often names who signs.
func isSecretOption(name, value string) bool {
	if strings.TrimLeft(name, "-") == "auth" && authorizationPattern.MatchString(value) {
		return false
	}
	return secrets.IsSecretName(name) || secrets.HoldsSecret(name)
}

// partsOf returns value and the possible secrets within it. Placeholders refer to them by position, so the result for
// a value must never change.
func partsOf(value string) []string { return append([]string{value}, secrets.InText(value)...) }

// secretsInValue returns the parts of value, or nil if it is a path or a store's address.
func secretsInValue(value string) []string {
	if isPath(value) || slices.Contains(secrets.NamesInStore(value), value) {
		return nil
	}
	return partsOf(value)
}

// simplePath matches an absolute path of ordinary names. It captures the top folder.
var simplePath = regexp.MustCompile(`^(/[\w.-]+)[\w./-]*$`)

// isPath reports whether value is a path on this host, or a list that begins with one. A job may create the path later,
// so an existing top folder is enough. On error it returns false, so the value stays hidden.
func isPath(value string) bool {
	path, _, _ := strings.Cut(value, ":")
	if !filepath.IsAbs(path) {
		return false
	}
	if ownMounts().ShareOf(path) != "" { // a share may hang, so only the text can tell a path from a command line
		return !strings.Contains(path, " -") && !strings.Contains(path, "=")
	}
	if match := simplePath.FindStringSubmatch(path); match != nil {
		path = match[1]
	}
	_, err := os.Stat(path)
	return err == nil
}

// Redacting wraps inner to redact the command's and the member's secrets from its output, reports and result. Jobs
// without a command are unaffected.
func (e *Executor) Redacting(inner runner.Executor) runner.Executor {
	return redacting{inner, e.cfg}
}

type redacting struct {
	inner runner.Executor
	cfg   Config
}

// isJob reports whether a file defines one of this member's jobs.
func (r redacting) isJob(file string) bool {
	id, isTOML := strings.CutSuffix(filepath.Base(file), ".toml")
	if !isTOML {
		return false
	}
	_, known := r.cfg.Lookup(id)
	return known && fsutil.SameFile(filepath.Dir(file), r.cfg.Guard().Jobs)
}

func (r redacting) Execute(ctx context.Context, a runner.Attempt) runner.Result {
	job, _ := r.cfg.Lookup(a.Job.Spec.ID)
	if job.Command == nil {
		return r.inner.Execute(ctx, a)
	}
	if err := awaitShares(ctx, *job.Command, a); err != nil {
		return runner.Failed(err)
	}
	own := new(redact.Redactor)
	own.Learn(secretsInArguments(*job.Command))
	for _, value := range job.Command.Env { // regardless of the variable's name
		own.Learn(secretsInValue(value))
	}
	for _, path := range job.Command.Read {
		values := secrets.InPrivateFiles(path, r.isJob, secrets.InAnyFormat)
		own.Learn(slices.DeleteFunc(values, isPath))
	}
	hide := func(text string) string { return redact.Text(own.Redact(text)) }
	names := newPlaceholders(job.Command.Env)
	report := a.Report
	a.Work = names.fill(a.Work)
	a.Log = redactedLines{a.Log, hide}
	a.Report = func(w wire.WorkReport) error {
		w.Message, w.Error = hide(w.Message), hide(w.Error)
		w = names.replace(w)
		if containsKey(w) {
			return errKeyInReport
		}
		return report(w)
	}
	result := r.inner.Execute(ctx, a)
	text := hide(result.Text)
	result.Text = strings.ToValidUTF8(text[:min(len(text), maxReasonBytes)], "?")
	return result
}

// redactedLines redacts writes, which must be whole lines.
type redactedLines struct {
	io.Writer
	hide func(string) string
}

func (w redactedLines) Write(lines []byte) (int, error) {
	_, err := io.WriteString(w.Writer, w.hide(string(lines)))
	return len(lines), err
}
