package security

import "path/filepath"

// While a private key is being replaced, other keys lie beside the configured one. This file names them.

// NextKeyFile returns where the successor of a member's or the CA's key waits until it is put to use.
func NextKeyFile(key string) string { return key + ".next" }

// LastCAKeyFile returns where the CA's key is kept after its successor has begun to sign.
func LastCAKeyFile(caKey string) string { return caKey + ".last" }

// PreviousPairFile returns where a member without the CA's key keeps the certificate and key that it last replaced.
func PreviousPairFile(key string) string { return filepath.Join(filepath.Dir(key), "previous.key") }
