package security

import (
	"crypto/x509"
	"fmt"
	"net"
	"time"
)

// Info describes a certificate, for display and metrics.
type Info struct {
	Member    string
	Hosts     []string // the hosts it is valid for
	Serial    string
	NotBefore time.Time
	NotAfter  time.Time
	Issuer    string // fingerprint of the signing CA; "" if that CA is untrusted
	CAs       []Root // the trusted CAs
}

// Root is a trusted CA.
type Root struct {
	Name        string
	Fingerprint string
	NotAfter    time.Time
}

// RenewAt returns the approximate time at which a running manager renews the certificate.
func (i Info) RenewAt() time.Time { return i.NotAfter.Add(-i.NotAfter.Sub(i.NotBefore) / renewDivisor) }

// ValidFor reports whether a client accepts the certificate for a host.
func (i Info) ValidFor(host string) bool {
	var c x509.Certificate
	for _, name := range i.Hosts {
		if ip := net.ParseIP(name); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, name)
		}
	}
	return c.VerifyHostname(host) == nil
}

// Inspect describes a member's files, and what is wrong with them, if anything.
func Inspect(f Files, member string, now time.Time) (info Info, problem, err error) {
	m, err := f.read()
	if err != nil {
		return Info{}, nil, err
	}
	return m.info(), m.check(member, now), nil
}

func (m *credentials) info() Info {
	c := m.leaf()
	i := Info{Member: c.Subject.CommonName, Serial: fmt.Sprintf("%x", c.SerialNumber), NotBefore: c.NotBefore, NotAfter: c.NotAfter, Hosts: hostsOf(c)}
	for _, ca := range m.cas {
		i.CAs = append(i.CAs, Root{ca.Subject.CommonName, Fingerprint(ca), ca.NotAfter})
		if c.CheckSignatureFrom(ca) == nil {
			i.Issuer = Fingerprint(ca)
		}
	}
	return i
}

func hostsOf(c *x509.Certificate) []string {
	list := append([]string{}, c.DNSNames...)
	for _, ip := range c.IPAddresses {
		list = append(list, ip.String())
	}
	return list
}
