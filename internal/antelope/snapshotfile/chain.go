package snapshotfile

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"os"
)

const (
	globalSection  = "eosio::chain::global_property_object\x00"
	chainIDVersion = 3 // the first that has the chain's id in that section, at a place that depends on the version
)

// OfOtherChain reports whether a chain snapshot shows that it does not belong to a chain. It returns false if the file
// does not tell, or if chainID is "".
func OfOtherChain(path, chainID string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	id, err := hex.DecodeString(chainID)
	header, global := section(f, headerSection), section(f, globalSection)
	tells := len(header) >= 4 && binary.LittleEndian.Uint32(header) >= chainIDVersion && len(global) > 0
	return err == nil && tells && !bytes.Contains(global, id)
}
