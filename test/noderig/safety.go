package noderig

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"roundtable/chain"
)

// BLSKey is a public finalizer key in nodeos' form. The same letter gives the same key.
func BLSKey(letter string) string { return "PUB_BLS_" + strings.Repeat(letter, 134) }

// SafetyFile is a safety.dat of nodeos 1.2.2 in which these keys have last voted in these slots.
func SafetyFile(votes map[string]chain.Slot) string {
	b := binary.LittleEndian.AppendUint64(nil, 0x5AFE11115AFE1111)
	b = binary.LittleEndian.AppendUint64(b, 1)
	b = binary.LittleEndian.AppendUint64(b, uint64(len(votes)))
	for _, key := range slices.Sorted(maps.Keys(votes)) {
		point, _ := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(key, "PUB_BLS_"))
		b = append(append(b, 96), point[:96]...)
		b = append(b, make([]byte, 32)...) // the block's id
		b = binary.LittleEndian.AppendUint32(b, uint32(votes[key]))
		b = append(b, make([]byte, 32+32+4+32+4)...) // its digest, the lock, the time of another branch
	}
	return string(binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}
