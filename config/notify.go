package config

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"roundtable/internal/fsutil"
	"roundtable/internal/netutil"
	"roundtable/internal/textfile"
)

// Notify reports failovers and alerts. Only one of the members that have this section sends the messages, and another
// takes over if it cannot, so configure all members alike.
type Notify struct {
	// executable run for each message, with JSON on stdin and the main fields in the environment
	OnEvent string `toml:"on_event" change:"live" secret:"program" shared:"notifications"`
	// kill on_event after this long, which counts as a failure
	HookTimeout Duration `toml:"hook_timeout" change:"live" shared:"notifications,loose"`
	// file with the URL to post messages to, mode 0600
	WebhookFile string `toml:"webhook_file" change:"live" secret:"file" shared:"notifications"`
	// webhook format: json, slack, discord, telegram, ntfy
	Format string `toml:"format" change:"live" shared:"notifications"`
	// minimum severity: critical, warning, info
	Severity string `toml:"severity" change:"live" shared:"notifications"`
	// repeat a critical alert at this interval while it lasts; at least 5s, or 0s for never
	Repeat Duration `toml:"repeat" change:"live" shared:"notifications,loose"`
	// kinds of cluster events to send as well, such as `lease.transferred`, or their prefixes, such as `operation`
	History []string `toml:"history" change:"live" shared:"notifications"`

	// file with the URL of an external monitor, which is pinged while the cluster produces; mode 0600
	HeartbeatFile string `toml:"heartbeat_file" change:"live" secret:"file" shared:"notifications"`
	// interval between heartbeat pings, for the whole cluster; 5s to 1h
	HeartbeatInterval Duration `toml:"heartbeat_interval" change:"live" shared:"notifications"`
}

// Values of notify.format.
const (
	FormatJSON     = "json"
	FormatSlack    = "slack"
	FormatDiscord  = "discord"
	FormatTelegram = "telegram"
	FormatNtfy     = "ntfy"
)

// Active reports whether a hook or webhook is configured.
func (n Notify) Active() bool { return n.OnEvent != "" || n.WebhookFile != "" }

var kindPattern = regexp.MustCompile(`^[a-z]+(\.[a-z_]+)?$`)

func (c *Config) checkNotify(found *problems) {
	n := c.Notify
	if n.HookTimeout.D() < time.Second || n.HookTimeout.D() > maxNotifyTimeout {
		found.add(c, "notify.hook_timeout", "the default is 30s", "must be 1s to %s", maxNotifyTimeout)
	}
	if d := n.HeartbeatInterval.D(); n.HeartbeatFile != "" && (d < 5*time.Second || d > time.Hour) {
		found.add(c, "notify.heartbeat_interval", "the default is 1m", "must be 5s to 1h")
	}
	if d := n.Repeat.D(); d != 0 && d < 5*time.Second {
		found.add(c, "notify.repeat", `the default is 4h, and "0s" turns repeats off`, "must be at least 5s")
	}
	c.checkOneOf(found, "notify.format", n.Format, FormatJSON, FormatSlack, FormatDiscord, FormatTelegram, FormatNtfy)
	c.checkOneOf(found, "notify.severity", n.Severity, "critical", "warning", "info")
	for _, kind := range n.History {
		if !kindPattern.MatchString(kind) {
			found.add(c, "notify.history", "`roundtable history` shows the kinds, such as lease.transferred", "%q is not a kind of history event", kind)
		}
	}
}

// CheckReceivers checks the files named in [notify]. Problems do not prevent startup, since neither the node nor the
// lease needs those files.
func (c *Config) CheckReceivers() error {
	n := c.Notify
	var found problems
	if n.OnEvent != "" {
		c.checkExecutable(&found, "notify.on_event", n.OnEvent)
		c.checkNotWritable(&found, [2]string{"notify.on_event", n.OnEvent})
	}
	if n.WebhookFile != "" {
		c.checkReadable(&found, "notify.webhook_file", n.WebhookFile, true)
		if len(found) == 0 ||
			keyOf(found[len(found)-1]) != "notify.webhook_file" {
			if _, err := n.Webhook(); err != nil {
				found.add(c, "notify.webhook_file", webhookHint(n.Format), "%v", err)
			}
		}
	}
	if before := len(found); n.HeartbeatFile != "" {
		c.checkReadable(&found, "notify.heartbeat_file", n.HeartbeatFile, true)
		if _, err := n.Heartbeat(); err != nil && len(found) == before {
			found.add(c, "notify.heartbeat_file", webhookHint(FormatJSON), "%v", err)
		}
	}
	return found.join()
}

// maxNotifyTimeout limits one delivery attempt.
const maxNotifyTimeout = 5 * time.Minute

const maxWebhookFileSize = 8 << 10

// Webhook reads the webhook's URL. Errors never include the URL.
func (n Notify) Webhook() (*url.URL, error) { return readSecretURL(n.WebhookFile, n.Format) }

// Heartbeat reads the external monitor's URL. Errors never include the URL.
func (n Notify) Heartbeat() (*url.URL, error) { return readSecretURL(n.HeartbeatFile, "") }

// readSecretURL reads a URL from a file, and validates it for the webhook format, if given.
func readSecretURL(file, format string) (*url.URL, error) {
	info, err := os.Stat(file)
	switch {
	case err != nil:
		return nil, errors.Unwrap(err) // omit the path, which may be a pasted URL
	case !info.Mode().IsRegular() || info.Size() > maxWebhookFileSize:
		return nil, fmt.Errorf("%s is not a file of at most %d KiB containing a URL", file, maxWebhookFileSize>>10)
	}
	if err := fsutil.CheckPrivate(file, info); err != nil {
		return nil, err
	}
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	u, err := parseSecretURL(textfile.CleanValue(string(text)), format)
	return u, textfile.Explain(err, string(text))
}

func parseSecretURL(line, format string) (*url.URL, error) {
	u, err := url.Parse(line)
	switch {
	case line == "":
		return nil, errors.New("the file is empty")
	case strings.ContainsAny(line, " \t\r\n"):
		return nil, errors.New("the file contains more than a URL")
	case err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Hostname() == "":
		return nil, errors.New("there is no https:// URL in the file")
	case u.Scheme == "http" && !isPrivateHost(u.Hostname()):
		return nil, errors.New("the URL begins with http://, so anybody on the network path could read the secret in it")
	case format == FormatTelegram && u.Query().Get("chat_id") == "":
		return nil, errors.New("the URL has no chat_id")
	case format == FormatNtfy && strings.Trim(u.Path, "/") == "":
		return nil, errors.New("the URL has no topic")
	}
	u.Fragment = ""
	return u, nil
}

func webhookHint(format string) string {
	switch format {
	case FormatSlack:
		return "one line such as https://hooks.slack.com/services/..."
	case FormatDiscord:
		return "one line such as https://discord.com/api/webhooks/..."
	case FormatTelegram:
		return "one line such as https://api.telegram.org/botTOKEN/sendMessage?chat_id=NUMBER"
	case FormatNtfy:
		return "one line such as https://ntfy.sh/TOPIC"
	}
	return "one line such as https://HOST/PATH"
}

// sharedAddresses is the range of RFC 6598, from which Tailscale and other overlay networks assign addresses.
var sharedAddresses = netip.MustParsePrefix("100.64.0.0/10")

// privateName matches single-label names, and Kubernetes, Tailscale and private-use domains.
var privateName = regexp.MustCompile(`(?i)^[^.]*$|\.(svc|local|internal|home\.arpa|ts\.net)\.?$`)

// isPrivateHost reports whether a host is this machine or in a private network.
func isPrivateHost(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return netutil.IsLoopback(host) || ip.IsPrivate() || sharedAddresses.Contains(ip.Unmap())
	}
	return netutil.IsLoopback(host) || privateName.MatchString(host)
}
