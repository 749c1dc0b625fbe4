package security

import (
	"context"
	"errors"
	"slices"
	"time"

	"roundtable/internal/watch"
)

var errNotRenewed = errors.New("security: tls.renew is off")

const (
	reloadGrace    = 2 * time.Second // how long inconsistent files are tolerated before they are reported
	reloadInterval = time.Minute     // retry interval after reloadGrace, since a certificate may become valid later
)

// Run reloads the files when they change and renews the certificate when it is due, until ctx is done.
func (k *CertManager) Run(ctx context.Context) error {
	// The first notification arrives immediately, because the files may have changed since Open.
	changes := watch.Files(ctx, k.log, k.cfg.CA, k.cfg.Cert, k.cfg.Key)
	var r renewal // due at once, so that followClock schedules it
	if k.Status().Problem != "" {
		r.failures = 1 // followClock clears the problem that Open found, if it has ended
	}
	next := time.NewTimer(0)
	defer next.Stop()
	var retry <-chan time.Time // set while the files are unusable
	failedReloads := 0
	for {
		next.Reset(min(max(r.at.Sub(k.cfg.Now()), 0), clockCheckInterval))
		select {
		case <-next.C:
			r = k.renewIfDue(ctx, k.followClock(r))
			continue
		case <-k.hostsChanged:
			r = renewal{failures: min(r.failures, 1)} // the failed renewal may have been for a host that is now gone
			continue
		case <-retry:
		case _, open := <-changes:
			if !open {
				return nil // ctx is done
			}
		}
		retry = nil
		before := k.loaded.Load()
		err := k.Reload()
		if k.loaded.Load() != before {
			r = k.scheduleRenewal(renewal{})
		}
		switch {
		case err == nil:
			if k.loaded.Load() != before || failedReloads > 0 {
				k.clearProblem()
			}
			failedReloads = 0
		case failedReloads == 0:
			failedReloads++
			retry = time.After(reloadGrace)
		default:
			k.reportProblem("the files in the tls folder cannot be used", err)
			retry = time.After(reloadInterval)
		}
	}
}

// SetHosts changes this member's host names and addresses. A certificate that lacks one of them is renewed immediately.
func (k *CertManager) SetHosts(hosts []string) {
	hosts = slices.Clone(hosts)
	k.hosts.Store(&hosts)
	select {
	case k.hostsChanged <- struct{}{}:
	default: // a notification is already pending
	}
}
