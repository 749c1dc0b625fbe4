package snapshotfile

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"os"
)

const (
	globalSection  = "eosio::chain::global_property_object\x00"
	chainIDVersion = 3 // first version with the chain id in that section, at a varying offset
)

// OfOtherChain reports whether a chain snapshot is known to belong to a different chain. It returns false if that
// cannot be determined, or if chainID is "". On error, therefore, no data is given up as another chain's.
func OfOtherChain(path, chainID string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	id, err := hex.DecodeString(chainID)
	header := section(f, headerSection)
	global := section(f, globalSection)
	hasChainID := len(header) >= 4 && binary.LittleEndian.Uint32(header) >= chainIDVersion && len(global) > 0
	return err == nil && hasChainID && !bytes.Contains(global, id)
}
