package cures

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/test/kit"
)

// advice is an alert that the operator has seen.
type advice struct {
	wire.Alert
	c *cluster
}

// alert waits for an alert whose text has some words.
func (c *cluster) alert(code string, words ...string) advice {
	c.T.Helper()
	found := advice{c: c}
	c.Eventually(patience, "the alert "+code, func(ctx context.Context) error {
		o, err := c.api().Overview(ctx)
		for _, a := range o.Alerts {
			if a.Code == code && strings.Contains(a.Text, strings.Join(words, " ")) {
				found.Alert = a
				return nil
			}
		}
		return fmt.Errorf("got %+v and error %w", o.Alerts, err)
	})
	c.T.Logf("%s: %s\n\ttry: %s", code, found.Text, found.Hint)
	return found
}

// sources returns what the operator reads, in order: the hint, the line, the reference, the linked section, and the
// rules that this one links to.
func (a advice) sources() []string {
	texts := []string{a.Hint, a.Text}
	for _, m := range alert.Of(a.Code).Messages {
		texts = append(texts, m.Advice)
	}
	guide := a.section(alert.Of(a.Code).Link)
	texts = append(texts, guide)
	for _, link := range regexp.MustCompile(`reference/[\w-]+\.md#[\w-]+`).FindAllString(guide, -1) {
		texts = append(texts, a.section(link))
	}
	return texts
}

// section returns the part of the manual that a link leads to.
func (a advice) section(link string) string {
	page, anchor, _ := strings.Cut(link, "#")
	heading := `(?im)^#+ .*` + strings.ReplaceAll(anchor, "-", `\W+`) + `\W*$(?s:.*?)(^## |\z)`
	return regexp.MustCompile(heading).FindString(kit.ReadFile(a.c.T, "../../docs/"+page))
}

// says requires that the advice matches a pattern, and returns the match of its last group.
func (a advice) says(pattern string) string {
	a.c.T.Helper()
	for _, text := range a.sources() {
		if m := regexp.MustCompile(pattern).FindStringSubmatch(text); m != nil {
			return m[len(m)-1]
		}
	}
	a.c.T.Fatalf("got the advice %q, want it to match %q", a.sources(), pattern)
	return ""
}

// command returns the advised command that begins with some words, and fills in its placeholders.
func (a advice) command(begins string, replacements ...string) string {
	a.c.T.Helper()
	line := a.Hint
	if !strings.Contains(line, "roundtable "+begins) {
		line = a.says("roundtable " + begins + "[^`;\n]*")
	}
	return strings.NewReplacer(replacements...).Replace(line)
}

// follow runs that command, and says yes if it asks.
func (a advice) follow(begins string, replacements ...string) advice {
	a.c.T.Helper()
	line := a.command(begins, replacements...)
	if slices.Contains([]string{"backup restore", "backup rm", "job remove", "token revoke", "upgrade"}, begins) {
		line += " --yes"
	}
	a.c.run(line)
	return a
}

// ends waits until the alert is gone, on a member that knows the cluster's state.
func (a advice) ends() {
	a.c.T.Helper()
	// A member that is catching up leaves out most alerts, so it cannot tell whether this one has ended.
	mayPersist := func(b wire.Alert) bool { return b.Code == a.Code || b.Code == "catching_up" }
	a.c.Eventually(patience, "the end of "+a.Code, func(ctx context.Context) error {
		o, err := a.c.api().Overview(ctx)
		if err != nil || o.Leader == "" || slices.ContainsFunc(o.Alerts, mayPersist) {
			return fmt.Errorf("got the leader %q, the alerts %+v and error %w", o.Leader, o.Alerts, err)
		}
		return nil
	})
	a.c.cured = append(a.c.cured, a.Code)
}
