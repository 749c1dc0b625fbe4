package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/internal/security"
	"roundtable/test/box"
)

// killCosts is the limit of missed slots for a kill of the lease holder.
const killCosts = 7

// TestUnderTLS: with TLS, tokens and encrypted gossip a handoff costs no slot, and a kill no more than without them.
func TestUnderTLS(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Secure: true})
	holder := b.View().Holder()
	to := b.Other(holder)
	b.HandOver(b.Other(holder, to.ID), to.ID)
	b.AwaitHealthy()
	b.CheckSlots(false)
	box.Must(t, b.KillMember(t.Context(), to))
	b.AwaitOtherHolder(to.ID)
	box.Must(t, b.StartMember(to))
	b.AwaitHealthy()
	if r := b.CheckSlots(true); len(r.MissedSlots) > killCosts && len(box.Unexcused(t, r.MissedSlots)) > killCosts {
		t.Errorf("the kill missed %d of %d slots", r.Missed.Total, r.SlotsDue)
	}
}

// raftAddress is the address of a member's raft.
func (b *sandbox) raftAddress(m *drill.Member) string {
	b.T.Helper()
	return box.Call(b.T, m.APIClient().Member, m.ID).Raft
}

// admits returns an error unless a server accepts a TLS client, or refuses it, as wanted. A TLS 1.3 client finishes its
// handshake before the server has checked its certificate, so a refusal arrives only afterwards.
func admits(ctx context.Context, address string, conf *tls.Config, want bool) error {
	wait := 1500 * time.Millisecond // after 2 s raft closes a silent connection, which would pass for a refusal
	if want {
		wait = 200 * time.Millisecond
	}
	_, err := handshake(ctx, address, conf, wait)
	if (err == nil) != want {
		return fmt.Errorf("admitted: %v, want %v: %w", err == nil, want, err)
	}
	return nil
}

// handshake connects, waits for a refusal, and returns the serial number of the server's certificate.
func handshake(ctx context.Context, address string, conf *tls.Config, wait time.Duration) (serial string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c, err := (&tls.Dialer{Config: conf}).DialContext(ctx, "tcp", address)
	if err != nil {
		return "", err
	}
	defer c.Close()
	_ = c.SetReadDeadline(time.Now().Add(wait))
	if _, err = c.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil // it waits for the client's first data
	}
	return fmt.Sprintf("%x", c.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber), err
}

// TestCertificatesAreReplaced with a live lease: every member's, one by one, then the cluster's CA. No manager restarts, the lease stays with
// its holder, no slot is missed, and the new certificates work in the end: new streams, a handoff.
func TestCertificatesAreReplaced(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Secure: true})
	before := b.AwaitOverview("a leader other than the holder", func(o drill.Overview) bool {
		return o.Leader != "" && o.Holder() != "" && o.Leader != o.Holder()
	})
	began, founder := time.Now(), b.Members[0]
	pids := b.pids()
	renew := func(m *drill.Member) string {
		t.Helper()
		args := []string{"certificate", "renew", "--home", m.Home}
		if m != founder {
			args = append(args, "--server", founder.API)
		}
		if _, err := b.Command(args...); err != nil {
			t.Fatal(err)
		}
		return box.CertificateOf(t, m).Status().Serial
	}
	// shows waits until a member's API and raft use the certificate in new handshakes.
	shows := func(m *drill.Member, serial string) {
		t.Helper()
		by := box.CertificateOf(t, b.Other(m.ID))
		for _, address := range []string{strings.TrimPrefix(m.API, "https://"), b.raftAddress(m)} {
			box.Eventually(t, 5*time.Second, "the new certificate of "+m.ID, func(ctx context.Context) error {
				got, err := handshake(ctx, address, by.Client(m.ID), 200*time.Millisecond)
				if err == nil && got != serial {
					err = fmt.Errorf("%s shows %s, not %s", address, got, serial)
				}
				return err
			})
		}
	}
	for _, m := range b.Members {
		old := box.CertificateOf(t, m).Status().Serial
		serial := renew(m)
		if serial == old {
			t.Fatalf("the certificate of %s is the old one", m.ID)
		}
		shows(m, serial)
	}

	// A new CA: first all members trust both, then it signs, then the old one is removed.
	ca := func(step string, m *drill.Member) {
		t.Helper()
		if _, err := b.Command("certificate", "ca", step, "--home", m.Home); err != nil {
			t.Fatal(err)
		}
	}
	ca("new", founder)
	for _, m := range b.others(founder.ID) { // a renewal also returns both CAs
		shows(m, renew(m))
	}
	ca("use", founder)
	for _, m := range b.Members {
		shows(m, renew(m))
	}
	for _, m := range b.Members {
		ca("forget", m)
	}
	old := b.foreign(b.CA(), "m2", time.Hour)
	for _, m := range b.Members {
		box.Eventually(t, 5*time.Second, "the old CA's certificates refused by "+m.ID, func(ctx context.Context) error {
			return admits(ctx, b.raftAddress(m), box.Trusting(box.CertificateOf(t, m), old), false)
		})
	}

	after := b.View()
	if after.Lease.Epoch != before.Lease.Epoch || after.Holder() != before.Holder() || after.Term != before.Term {
		// Only the first election counts: a leader that holds the lease passes the leadership on.
		events, elections := b.Failovers(began), b.Logged(began, `msg="(no|new) leader"`)
		if len(elections) > 0 && (len(events) == 0 || elections[0].From.Before(events[0].From)) {
			events = append(events, elections[0])
		}
		box.ErrorUnlessStalledAt(t, events, "the lease or the leadership moved: epoch %d, %s, term %d; before %d, %s, %d",
			after.Lease.Epoch, after.Holder(), after.Term, before.Lease.Epoch, before.Holder(), before.Term)
	}
	to := b.Other(before.Holder())
	b.HandOver(b.Other(before.Holder(), to.ID), to.ID)
	b.AwaitHealthy()
	if got := b.pids(); got != pids {
		t.Errorf("a manager was started again: %s, before %s", got, pids)
	}
	r := b.CheckSlots(false)
	t.Logf("%d slots due, %d missed", r.SlotsDue, r.Missed.Total)
}

// pids returns the managers' process ids.
func (b *sandbox) pids() string {
	var list []string
	for _, m := range b.Members {
		list = append(list, fmt.Sprint(m.PID()))
	}
	return strings.Join(list, " ")
}

// TestANewNameIsCertifiedAtTheStart: a member without the CA key needs a new certificate before it has read its raft log.
// A failed attempt would raise an alert, and be repeated only after a minute.
func TestANewNameIsCertifiedAtTheStart(t *testing.T) {
	t.Parallel()
	const name = "bp3.example.org"
	b := start(t, drill.Options{Secure: true})
	m := b.Other(b.Members[0].ID, b.View().Holder())
	b.Stop(m)
	box.EditConfig(t, m, map[string]string{`\z`: fmt.Sprintf("\n[tls]\nhosts = [%q]\n", name)})
	b.startMember(m)
	b.awaitCertificateFor(m, name)
}

func (b *sandbox) awaitCertificateFor(m *drill.Member, name string) {
	b.T.Helper()
	b.Eventually(30*time.Second, "a certificate for "+name, func(context.Context) error {
		info, _, err := security.Inspect(m.Files(), m.ID, time.Now())
		if !slices.Contains(info.Hosts, name) {
			return errors.Join(err, fmt.Errorf("it is for %v", info.Hosts))
		}
		return nil
	})
}
