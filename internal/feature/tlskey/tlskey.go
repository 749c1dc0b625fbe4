// Package tlskey names the private keys that package security keeps beside the configured ones while it replaces them.
package tlskey

import "path/filepath"

// Next returns where the successor of a member's or the CA's key waits until it is put to use.
func Next(key string) string { return key + ".next" }

// LastCA returns where the CA's key is kept after its successor has begun to sign.
func LastCA(caKey string) string { return caKey + ".last" }

// PreviousPair returns where a member without the CA's key keeps the certificate and key that it last replaced.
func PreviousPair(key string) string { return filepath.Join(filepath.Dir(key), "previous.key") }
