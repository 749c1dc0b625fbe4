package control

// IsDefaultChain reports whether id is the chain that nodeos creates without data or a genesis.
func IsDefaultChain(id string) bool { return id == defaultChain }
