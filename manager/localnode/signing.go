package localnode

// signingKeys is what a member knows about its block signing keys.
type signingKeys struct{}
