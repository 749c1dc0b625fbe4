// Package k1 implements the chain's secp256k1 keys and signatures: their text forms, deterministic canonical signing
// and recovery of the signer. It uses no files or sockets, never prints a private key, and does not depend on blocks.
// Read key.go first, then sign.go. BLS keys use the same base58 (base58.go).
//
// Formats (fc: libraries/libfc/src/crypto): legacy `EOS...` and WIF `5...`, modern `PUB_K1_...`, `PVT_K1_...` and `SIG_K1_...`; all base58
// with a checksum.
package k1
