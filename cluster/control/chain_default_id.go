package control

// IsDefaultChain reports whether id is that of the chain which nodeos begins without data or a genesis.
func IsDefaultChain(id string) bool { return id == defaultChain }
