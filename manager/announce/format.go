package announce

import (
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf16"

	"roundtable/api/wire"
	"roundtable/config"
)

// Chat services get the text as a code block, so that untrusted text cannot create links, mentions or formatting.
// Only our own links stand outside of it, where they can be clicked.

// request is what is posted to a webhook.
type request struct {
	url    *url.URL
	header http.Header
	body   []byte
}

// priorities maps severities to ntfy's priorities.
var priorities = map[string]string{wire.Critical: "urgent", wire.Warning: "high", wire.Info: "default"}

// newRequest builds the request in a service's format.
func newRequest(kind string, to *url.URL, m Message) request {
	r := request{url: to, header: http.Header{"Content-Type": {"application/json"}}}
	var body any = m
	switch kind {
	case config.FormatSlack:
		escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
		body = map[string]any{"text": escape.Replace(m.guarded(fenced))}
	case config.FormatDiscord:
		body = map[string]any{"content": m.guarded(fenced), "allowed_mentions": map[string]any{"parse": []string{}}}
	case config.FormatTelegram:
		bare := *to
		bare.RawQuery = ""
		r.url = &bare
		fields := map[string]any{}
		for name, values := range to.Query() { // chat_id, and any other option that the operator set
			fields[name] = values[0]
		}
		fields["text"] = m.Text
		fields["entities"] = telegramBlocks(m)
		body = fields
	case config.FormatNtfy:
		r.header = http.Header{
			"Content-Type": {"text/plain; charset=utf-8"}, "Title": {"roundtable " + m.Cluster},
			"Priority": {priorities[m.Severity]},
		}
		r.body = []byte(m.guarded(func(text string) string { // ntfy's apps turn URLs into links
			return strings.ReplaceAll(text, "://", ": //")
		}))
		return r
	}
	r.body, _ = json.Marshal(body) // cannot fail for these types
	return r
}

// parts divides the text into its links and the runs of lines between them.
func (m Message) parts() (parts []string) {
	continues := false
	for line := range strings.SplitSeq(m.Text, "\n") {
		isLink := slices.Contains(m.links, line)
		if continues && !isLink {
			parts[len(parts)-1] += "\n" + line
		} else {
			parts = append(parts, line)
		}
		continues = !isLink
	}
	return parts
}

// guarded returns the text, with guard applied to all parts but the links.
func (m Message) guarded(guard func(string) string) string {
	parts := m.parts()
	for i, part := range parts {
		if !slices.Contains(m.links, part) {
			parts[i] = guard(part)
		}
	}
	return strings.Join(parts, "\n")
}

// telegramBlocks marks all parts but the links as code. Telegram counts UTF-16 units.
func telegramBlocks(m Message) (entities []map[string]any) {
	offset := 0
	for _, part := range m.parts() {
		length := len(utf16.Encode([]rune(part)))
		if !slices.Contains(m.links, part) {
			entities = append(entities, map[string]any{"type": "pre", "offset": offset, "length": length})
		}
		offset += length + len("\n")
	}
	return entities
}

// fenced wraps text in a code block that the text cannot close.
func fenced(text string) string { return "```\n" + strings.ReplaceAll(text, "`", "'") + "\n```" }
