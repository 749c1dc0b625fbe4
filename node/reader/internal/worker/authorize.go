package worker

import (
	"crypto/subtle"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/security"
	"roundtable/node/reader/internal/firehose"
)

// admit authorizes a client and records the use of its token.
func (c *child) admit(client firehose.Credentials) error {
	if err := authorize(c.job.Load(), client, time.Now()); err != nil {
		return err
	}
	if id, err := security.ParseToken(client.Token); err == nil {
		c.tokens.Note(id, time.Now())
	}
	return nil
}

// authorize admits a token of any role, or a member's certificate. As in the API, a bad token is refused even with a
// good certificate.
func authorize(job *Job, client firehose.Credentials, now time.Time) error {
	switch {
	case client.Token != "":
		return checkToken(job, client.Token, now)
	case client.Certificate != nil:
		return checkMember(job, client.Certificate, now)
	}
	return errors.New("the request has no token")
}

func checkToken(job *Job, secret string, now time.Time) error {
	id, err := security.ParseToken(secret)
	if err != nil {
		return errors.New("this is not a Roundtable token")
	}
	switch token, known := job.Tokens[id]; {
	case !known && !job.TokensKnown:
		return firehose.ErrNotReady
	case subtle.ConstantTimeCompare([]byte(security.HashToken(secret)), []byte(token.Hash)) != 1:
		return errors.New("the token is unknown or revoked")
	case token.Expires != 0 && now.UnixMilli() >= token.Expires:
		return fmt.Errorf("the token expired at %s", wire.FormatMillis(token.Expires))
	}
	return nil
}

// checkMember rechecks what may have changed since the TLS handshake verified the certificate.
func checkMember(job *Job, certificate *x509.Certificate, now time.Time) error {
	switch member := certificate.Subject.CommonName; {
	case now.After(certificate.NotAfter):
		return fmt.Errorf("the certificate of %.64q expired at %s", member, wire.FormatTime(certificate.NotAfter))
	case security.Predates(certificate, job.Admitted[member]):
		return fmt.Errorf("the certificate belongs to another machine, which had the id %.64q before", member)
	case slices.Contains(job.Removed, member):
		return fmt.Errorf("the member %.64q was removed from the cluster", member)
	}
	return nil
}
