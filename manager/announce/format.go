package announce

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf16"

	"roundtable/api/wire"
	"roundtable/config"
)

// Chat services get the text as a code block, so that untrusted text cannot create links, mentions or formatting.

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
		body = map[string]any{"text": fenced(strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(m.Text))}
	case config.FormatDiscord:
		body = map[string]any{"content": fenced(m.Text), "allowed_mentions": map[string]any{"parse": []string{}}}
	case config.FormatTelegram:
		bare := *to
		bare.RawQuery = ""
		r.url = &bare
		fields := map[string]any{}
		for name, values := range to.Query() { // chat_id, and any other option that the operator set
			fields[name] = values[0]
		}
		fields["text"] = m.Text
		fields["entities"] = []map[string]any{{"type": "pre", "offset": 0, "length": len(utf16.Encode([]rune(m.Text)))}}
		body = fields
	case config.FormatNtfy:
		r.header = http.Header{
			"Content-Type": {"text/plain; charset=utf-8"}, "Title": {"roundtable " + m.Cluster},
			"Priority": {priorities[m.Severity]},
		}
		r.body = []byte(strings.ReplaceAll(m.Text, "://", ": //")) // ntfy's apps turn URLs into links
		return r
	}
	r.body, _ = json.Marshal(body) // cannot fail for these types
	return r
}

// fenced wraps text in a code block that the text cannot close.
func fenced(text string) string { return "```\n" + strings.ReplaceAll(text, "`", "'") + "\n```" }
