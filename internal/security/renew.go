package security

import (
	"context"
	"crypto/x509"
	"math/rand/v2"
	"slices"
	"time"

	"roundtable/internal/backoff"
)

// A certificate is renewed when a third of its lifetime is left. Jitter makes the renewal earlier by up to a thirtieth
// of the lifetime.
const (
	renewDivisor  = 3
	spreadDivisor = 30
)

// A failed renewal is retried after a minute. The delay doubles up to six hours, but shrinks close to expiry. The
// minimum delay is proportional to the certificate's lifetime, so that short-lived certificates behave the same way.
const (
	initialRetryDelay = time.Minute
	maxRetryDelay     = 6 * time.Hour
	remainingDivisor  = 10 // wait at most this fraction of the remaining lifetime
	minRetryDivisor   = MemberLife / (100 * time.Millisecond)
)

// renewAt returns when a certificate should be renewed. jitter is 0..1.
func renewAt(c *x509.Certificate, jitter float64) time.Time {
	life := c.NotAfter.Sub(c.NotBefore)
	return c.NotAfter.Add(-life/renewDivisor - time.Duration(jitter*float64(life/spreadDivisor)))
}

// retryAfter returns the delay after the given number of consecutive failures. jitter is 0..1.
func retryAfter(failures int, c *x509.Certificate, now time.Time, jitter float64) time.Duration {
	wait := backoff.Delay(initialRetryDelay, maxRetryDelay, failures-1)
	if left := c.NotAfter.Sub(now); left > 0 && !now.Before(c.NotBefore) {
		wait = min(wait, left/remainingDivisor)
	} else {
		wait = min(wait, initialRetryDelay)
	}
	wait = max(wait, c.NotAfter.Sub(c.NotBefore)/minRetryDivisor)
	return wait + time.Duration(jitter*float64(wait/5))
}

// missingHost reports whether a certificate lacks any of the hosts.
func missingHost(c *x509.Certificate, hosts []string) bool {
	return slices.ContainsFunc(hosts, func(h string) bool { return c.VerifyHostname(h) != nil })
}

const renewTimeout = 20 * time.Second

type renewal struct {
	failures int
	at       time.Time // when to try next
}

// scheduleRenewal schedules the next attempt after a file change, a renewal or a failure.
func (k *CertManager) scheduleRenewal(r renewal) renewal {
	c := k.loaded.Load().leaf()
	now := k.cfg.Now()
	switch {
	case r.failures > 0:
		r.at = now.Add(retryAfter(r.failures, c, now, rand.Float64()))
	case k.cfg.Renew && missingHost(c, *k.hosts.Load()), k.isMisdated(c, now):
		r.at = now
	default:
		r.at = renewAt(c, k.jitter)
	}
	return r
}

// renewIfDue renews the certificate if it is time, or reports that the operator must.
func (k *CertManager) renewIfDue(ctx context.Context, r renewal) renewal {
	c := k.loaded.Load().leaf()
	if k.cfg.Now().Before(r.at) { // woken early
		return r
	}
	err := errNotRenewed
	if k.cfg.Renew {
		ctx, cancel := context.WithTimeout(ctx, renewTimeout)
		defer cancel()
		err = k.Renew(ctx)
	}
	if err == nil {
		k.clearProblem()
		k.log.Info("tls: certificate renewed", "until", k.loaded.Load().leaf().NotAfter.UTC().Format(time.RFC3339))
		return k.scheduleRenewal(renewal{})
	}
	if ctx.Err() != nil {
		return r
	}
	if k.cfg.Now().Before(c.NotBefore) {
		k.reportProblem(notValidYet, err)
	} else {
		k.reportProblem("the certificate expires at "+c.NotAfter.UTC().Format(time.RFC3339)+" and was not renewed", err)
	}
	return k.scheduleRenewal(renewal{failures: r.failures + 1})
}
