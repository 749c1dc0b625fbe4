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
	"roundtable/internal/lib/redact"
	"roundtable/manager/internal/jobs/spec"
	"roundtable/manager/internal/secrets"
)

// maxReason is how many bytes of a result's text are kept. It is cut only after its secrets are hidden.
const maxReason = 400

// joinedWords matches a list of names such as wax-producer-1, which may have ports.
var joinedWords = regexp.MustCompile(`^([a-z]+\d*([_-]([a-z]+\d*|\d+))+(:\d{1,5})?([, ]+|$))+$`)

// Secrets returns the secrets of a command, which the member hides in all texts. A name in its environment is hidden
// only in the command's own output: see Redacting.
func Secrets(c spec.Command) []string {
	values := secrets.Sift(strings.Join(slices.Concat(c.Run, c.Remove), " "), secretsInArguments(c))
	for name, value := range c.Env {
		if secrets.HoldsSecret(name) || !joinedWords.MatchString(value) {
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

// secretsInValue returns a variable's value and its parts, unless it is a path on this host.
func secretsInValue(value string) []string {
	if path, _, _ := strings.Cut(value, ":"); filepath.IsAbs(path) {
		if _, err := os.Stat(path); err == nil {
			return nil
		}
	}
	return append([]string{value}, secrets.InText(value)...)
}

// Redacting returns an executor that hides the secrets of a job's command, and those of the member, in all that inner
// passes on: output, reports and the result. A job without a command is left as it is.
func (e *Executor) Redacting(inner runner.Executor) runner.Executor {
	return redacting{inner, e.cfg.Lookup}
}

type redacting struct {
	inner  runner.Executor
	lookup func(id string) (spec.Job, bool)
}

func (r redacting) Execute(ctx context.Context, a runner.Attempt) runner.Result {
	job, _ := r.lookup(a.Job.Spec.ID)
	if job.Command == nil {
		return r.inner.Execute(ctx, a)
	}
	own := new(redact.Redactor)
	own.Learn(secretsInArguments(*job.Command))
	for _, value := range job.Command.Env { // whatever the variables are called
		own.Learn(secretsInValue(value))
	}
	for _, path := range job.Command.Read {
		own.Learn(secrets.InPrivateFiles(path, secrets.InText))
	}
	hide := func(text string) string { return redact.Text(own.Redact(text)) }
	names, report := newPlaceholders(job.Command.Env), a.Report
	a.Work = names.fill(a.Work)
	a.Log = redactedLines{a.Log, hide}
	a.Report = func(w wire.WorkReport) error {
		w.Message, w.Error = hide(w.Message), hide(w.Error)
		return report(names.replace(w))
	}
	result := r.inner.Execute(ctx, a)
	text := hide(result.Text)
	result.Text = strings.ToValidUTF8(text[:min(len(text), maxReason)], "?")
	return result
}

// redactedLines hides secrets in whole lines.
type redactedLines struct {
	io.Writer
	hide func(string) string
}

func (w redactedLines) Write(lines []byte) (int, error) {
	_, err := io.WriteString(w.Writer, w.hide(string(lines)))
	return len(lines), err
}

// placeholders stand for a command's environment in its state and in the places of its items. The program gets these
// back, so a secret in them cannot just be dropped: the cluster stores ***NAME***, or ***NAME.2*** for a part of the
// value, and the member of the next attempt puts its own value back in.
type placeholders struct{ hide, show *strings.Replacer }

// harmless matches a name or a number, and a URL with no more than a host and such names. They stay readable.
var harmless = regexp.MustCompile(`^([a-z1-5.]{1,12}|\d{1,10}|\w+://[\w.:-]*(/[a-z_-]{0,20})*)$`)

func newPlaceholders(env map[string]string) placeholders {
	names, values := map[string]string{}, map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		password := secrets.InURL(env[name], false)
		for i, part := range secretsInValue(env[name]) {
			certain := secrets.IsSecretName(name) || slices.Contains(password, part)
			if len(part) < redact.MinSecret || names[part] != "" || harmless.MatchString(part) && !certain {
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

// replace returns a report as the cluster may store it.
func (p placeholders) replace(w wire.WorkReport) wire.WorkReport {
	hide := func(text string) string { return redact.Keys(p.hide.Replace(text)) }
	w.State, w.Items = []byte(redact.JSON(string(w.State), hide)), slices.Clone(w.Items)
	for i := range w.Items {
		w.Items[i].Place = hide(w.Items[i].Place)
	}
	return w
}

// fill returns a request as the program must get it.
func (p placeholders) fill(w wire.Work) wire.Work {
	w.State = []byte(redact.JSON(string(w.State), p.show.Replace))
	if w.Remove != nil {
		w.Remove = new(*w.Remove)
		w.Remove.Place = p.show.Replace(w.Remove.Place)
	}
	return w
}
