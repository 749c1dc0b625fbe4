package docs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"roundtable/api/alert"
	"roundtable/internal/textutil"
)

const statusHead = `# Messages of status

<!-- Written by: go test ./test/docs -run StatusReference -rewrite. Change api/alert/alerts.toml instead. -->

This page explains each problem that 'roundtable status', the web page or a notification can report. During an outage,
begin with the [runbook](../runbook.md). [Monitoring](../monitoring.md#status) shows the output of a healthy cluster, and
[How it works](../how-it-works.md) explains the words.

- Lines that begin with '!' are problems, the worst first, and those with 'i' are notes. Consequences are indented.
- 'try:' shows a command that helps. You can paste it: it names the cluster as you did, and in the state in which it
  is shown it cannot sign twice, lose data or stop production without asking. 'takeover' is not offered while another
  node signs or votes for you.
- An alarm, which is a line that begins with a word in capitals such as 'DIRTY', is shown until its cause is fixed. An
  alarm about a single event, such as 'JOIN', is shown for an hour.
`

const codesHead = `
## Codes

JSON, notifications and the metric 'roundtable_alerts' identify an alert by its code, which never changes. An alert is
one level less severe during its grace period, and if an operator has caused it on purpose. Prometheus reports it by
the [rule](alerts.md) shown, or as StatusAlert if that rule does not fire. A *chore* is a warning that planned work
raises, so it is [sent late](../monitoring.md).

| code | severity | grace | meaning | a consequence of | rule |
|---|---|---|---|---|---|
`

func TestStatusReference(t *testing.T) {
	markdown := strings.NewReplacer("'", "`").Replace
	type row struct {
		says   []string
		advice string
	}
	rows, codes := map[string][]row{}, ""
	for _, a := range alert.Types() {
		topic, _, _ := strings.Cut(a.Code, "_")
		if topic != "job" && topic != "reader" {
			topic = ""
		}
		for _, m := range a.Messages {
			// Messages with the same advice share a row.
			i := slices.IndexFunc(rows[topic], func(r row) bool { return r.advice == m.Advice })
			if i < 0 {
				i, rows[topic] = len(rows[topic]), append(rows[topic], row{advice: m.Advice})
			}
			for _, phrase := range m.Says {
				if r := &rows[topic][i]; !slices.Contains(r.says, phrase) {
					r.says = append(r.says, phrase)
				}
			}
		}
		grace := ""
		if a.Grace.Duration > 0 {
			grace = textutil.FormatDuration(a.Grace.Duration)
		}
		severity := a.Severity
		if a.DuringMaintenance {
			severity += "; a chore"
		} else if a.DelayIfYielded {
			severity += "; a chore after `yield`"
		}
		codes += fmt.Sprintf("| [`%s`](../%s) | %s | %s | %s | %s | %s |\n",
			a.Code, a.Link, severity, grace, a.Meaning, codeList(a.Follows), a.Rule)
	}
	section := func(title, says, topic string) string {
		table := fmt.Sprintf("\n## %s\n\n| `roundtable status` %s | do this |\n|---|---|\n", title, says)
		for _, r := range rows[topic] {
			table += fmt.Sprintf("| %s | %s |\n", codeList(r.says), r.advice)
		}
		return table
	}
	checkGenerated(t, symptoms, markdown(statusHead)+
		section("Problems", "or the log says", "")+
		section("Jobs", "says of a job", "job")+
		"\nA disabled job raises no alert, except about a run whose outcome is unknown.\n"+
		section("Readers", "says of a reader", "reader")+
		"\nA reader that has reached its `stop_block` raises no alert, although its node stays stopped.\n"+
		markdown(codesHead)+codes)
}

func codeList(words []string) string {
	if len(words) == 0 {
		return ""
	}
	return "`" + strings.Join(words, "`, `") + "`"
}
