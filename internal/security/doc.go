// Package security implements the credentials of members and operators: the cluster's CA, the members' certificates and
// their renewal, tokens, invites and join strings.
//
// It owns the files in a home's tls folder and the TLS configurations built from them. It makes no decisions about
// roles, and never prints a key, a token or an invite. It authenticates peers by CA and member ID. Host names matter
// only to operators' browsers and tools, because members change addresses.
//
// Read ca.go first (the contents of a certificate), then certmanager.go (how a running manager uses and renews its
// certificate).
package security
