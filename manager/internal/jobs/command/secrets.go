package command

import (
	"context"
	"fmt"
	"io"
	"maps"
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
			if secrets.IsSecretName(name) {
				values = append(values, secretsInValue(value)...)
			}
			if i > 0 && strings.HasPrefix(args[i-1], "-") && secrets.IsSecretName(args[i-1]) {
				values = append(values, secretsInValue(arg)...)
			}
		}
	}
	return values
}

// secretsInValue returns value and the possible secrets within it, or nil if it is a path on this host. On error the
// value counts as a secret.
func secretsInValue(value string) []string {
	if path, _, _ := strings.Cut(value, ":"); filepath.IsAbs(path) {
		if ownMounts().ShareOf(path) != "" {
			return nil
		}
		if _, err := os.Stat(path); err == nil {
			return nil
		}
	}
	return append([]string{value}, secrets.InText(value)...)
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
		own.Learn(secrets.InPrivateFiles(path, r.isJob, secrets.InAnyFormat))
	}
	hide := func(text string) string { return redact.Text(own.Redact(text)) }
	names := newPlaceholders(job.Command.Env)
	report := a.Report
	a.Work = names.fill(a.Work)
	a.Log = redactedLines{a.Log, hide}
	a.Report = func(w wire.WorkReport) error {
		w.Message, w.Error = hide(w.Message), hide(w.Error)
		return report(names.replace(w))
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

// placeholders replace a command's environment values in its saved state and item locations. The program needs those
// values back, so a secret cannot just be dropped. Instead, the cluster stores ***NAME***, or ***NAME.2*** for part of
// the value, and the member that runs the next attempt substitutes its own value.
type placeholders struct{ hide, show *strings.Replacer }

// nonSecretPattern matches a name, a number, or a URL made of only a host and such names. These stay readable.
var nonSecretPattern = regexp.MustCompile(`^([a-z1-5.]{1,12}|\d{1,10}|\w+://[\w.:-]*(/[a-z_-]{0,20})*)$`)

func newPlaceholders(env map[string]string) placeholders {
	names := map[string]string{}
	values := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		password := secrets.InURL(env[name], false)
		for i, part := range secretsInValue(env[name]) {
			certain := secrets.IsSecretName(name) || slices.Contains(password, part)
			if len(part) < redact.MinSecret || names[part] != "" || (nonSecretPattern.MatchString(part) && !certain) {
				continue
			}
			placeholder := redact.Hidden + strings.TrimSuffix(fmt.Sprintf("%s.%d", name, i), ".0") + redact.Hidden
			names[part], values[placeholder] = placeholder, part
		}
	}
	return placeholders{
		hide: redact.Replacer(names, func(part string) string { return names[part] }),
		show: redact.Replacer(values, func(placeholder string) string { return values[placeholder] }),
	}
}

func (p placeholders) replace(w wire.WorkReport) wire.WorkReport {
	hide := func(text string) string { return redact.Keys(p.hide.Replace(text)) }
	w.State = []byte(redact.JSON(string(w.State), hide))
	w.Items = slices.Clone(w.Items)
	for i := range w.Items {
		w.Items[i].Place = hide(w.Items[i].Place)
	}
	return w
}

// fill restores the values of a request's placeholders.
func (p placeholders) fill(w wire.Work) wire.Work {
	w.State = []byte(redact.JSON(string(w.State), p.show.Replace))
	if w.Remove != nil {
		w.Remove = new(*w.Remove)
		w.Remove.Place = p.show.Replace(w.Remove.Place)
	}
	return w
}
