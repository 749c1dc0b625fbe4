package manager

import (
	"slices"
	"time"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
)

const (
	alertTokenExpires = "token_expires"

	tokenWarningPeriod = 14 * 24 * time.Hour
	maxSessionLifetime = 24 * time.Hour // tokens with at most this lifetime are meant to expire
)

// expiringTokensAlert warns before tokens used by this member's clients expire.
func (m *manager) expiringTokensAlert(api.Config) api.Extension {
	check := func(s *status.Snapshot, alerts *status.Alerts) {
		ids := m.usedTokens.Recent(s.Now)
		if m.reading != nil {
			ids = slices.Compact(slices.Sorted(slices.Values(append(ids, m.reading.Status().TokenIDs...))))
		}
		for _, id := range ids {
			t := s.State.Tokens[id]
			if severity, verb := tokenSeverity(t, s.Now); severity != "" {
				alerts.Add(alertTokenExpires, "the token %s is in use, and %s at %s", t.Name, verb, wire.FormatMillis(t.Expires)).
					Command(": issue a new token to its clients, then run: ", "roundtable token revoke %s", id).
					Member(s.Self).Subject(id).Severity(severity).Shared()
			}
		}
	}
	return api.Extension{Name: "tokens", Alerts: status.Rule{Check: check}}
}

// tokenSeverity returns an empty severity if the token needs no alert.
func tokenSeverity(t fsm.Token, now time.Time) (severity, verb string) {
	expires := time.UnixMilli(t.Expires)
	switch life, left := expires.Sub(time.UnixMilli(t.Created)), expires.Sub(now); {
	case t.Expires == 0, left > min(tokenWarningPeriod, life/3), left <= 0 && life <= maxSessionLifetime:
		return "", ""
	case life <= maxSessionLifetime:
		return wire.Info, "expires"
	case left <= 0:
		return wire.Warning, "expired"
	}
	return wire.Warning, "expires"
}
