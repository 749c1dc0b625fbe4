package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"

	"roundtable/internal/durable"
	"roundtable/internal/textfile"
)

// A certificate has the date of its issuer's clock. If that clock was ahead, the certificate is not valid yet once the
// clock is corrected. If it was behind, the certificate may predate its member's admission. Other members refuse both,
// so both are due for renewal.

const notValidYet = "the certificate is not valid yet, so this clock is behind or its issuer's was ahead"

var errIssuerBehind = errors.New("security: the issued certificate is dated before this member joined: " +
	"check the clock of the member that has the CA key")

// clockCheckInterval is how soon a correction of the clock or of the admission time is noticed. Neither wakes a timer.
const clockCheckInterval = 5 * time.Second

// followClock adapts a scheduled renewal to the present clock.
func (k *CertManager) followClock(r renewal) renewal {
	fresh := k.scheduleRenewal(renewal{})
	if r.failures == 0 {
		return fresh
	}
	now := k.cfg.Now()
	if now.Before(fresh.at) { // only a wrong clock or a former host made the failed renewal due
		k.clearProblem()
		return fresh
	}
	if r.at.Sub(now) > 2*maxRetryDelay { // a clock that was ahead has scheduled the retry
		return fresh
	}
	return r
}

// isMisdated reports whether other members refuse a certificate of ours for its issue date.
func (k *CertManager) isMisdated(c *x509.Certificate, now time.Time) bool {
	return now.Before(c.NotBefore) || k.predatesAdmission(c, now)
}

// predatesAdmission ignores an admission in the future, which a new certificate would predate too.
func (k *CertManager) predatesAdmission(c *x509.Certificate, now time.Time) bool {
	admitted := k.admitted(k.cfg.Member)
	return admitted <= now.UnixMilli() && Predates(c, admitted)
}

func (f Files) previousPair() string { return PreviousPairFile(f.Key) }

// keepPrevious saves the pair that is about to be replaced, if it is valid. The issuer's clock and ours may both be
// ahead, and the member then needs a valid certificate to ask for another.
func (k *CertManager) keepPrevious() error {
	m := k.loaded.Load()
	valid := m.check(k.cfg.Member, k.cfg.Now()) == nil
	if !valid {
		return nil
	}
	return durable.Write(k.cfg.previousPair(), textfile.Append(m.text[1], m.text[2]))
}

// clientPair returns the pair to present to a server: the previous one while only that one is valid.
func (k *CertManager) clientPair(m *credentials) *tls.Certificate {
	now := k.cfg.Now()
	if !now.Before(m.leaf().NotBefore) {
		return &m.pair
	}
	// Without a usable previous pair, the server's refusal of the current one explains the problem best.
	text, err := textfile.ReadTidy(k.cfg.previousPair())
	if err != nil {
		return &m.pair
	}
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		return &m.pair
	}
	previous := &credentials{pair: pair, pool: m.pool}
	if previous.check(k.cfg.Member, now) != nil {
		return &m.pair
	}
	return &previous.pair
}
