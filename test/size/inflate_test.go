package size

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"testing"

	"roundtable/test/box"
	"roundtable/test/kit"
)

const (
	rowValue   = 128 // bytes
	rowInState = 240 // a row takes at least so many bytes of the state

	systemAccount = 0x5530ea0000000000 // "eosio"
	tableName     = 1 << 60
)

var le = binary.LittleEndian

// inflate copies a snapshot of Spring, and adds a contract table that takes so much of the state.
func inflate(t *testing.T, from, to string, mib int) {
	t.Helper()
	file, err := os.Create(to)
	box.Must(t, err)
	out := bufio.NewWriterSize(file, 1<<20)
	write := func(b []byte) { _, _ = out.Write(b) } // Flush reports the error
	rows := uint64(mib) << 20 / rowInState
	row := append(binary.AppendUvarint(appendWords(nil, 0, systemAccount), rowValue), make([]byte, rowValue)...)

	rest := []byte(kit.ReadFile(t, from))
	write(rest[:8])
	var table uint64
	for rest = rest[8:]; len(rest) > 8; rest = rest[8+le.Uint64(rest):] {
		count, section := le.Uint64(rest[8:]), slices.Clone(rest[16:8+le.Uint64(rest)])
		var added uint64
		switch name, _, _ := bytes.Cut(section, []byte{0}); string(name) {
		case "eosio::chain::table_id_object": // code, scope, name, payer and number of rows
			table, count = count, count+1
			section = appendWords(section, systemAccount, systemAccount, tableName, systemAccount)
			section = le.AppendUint32(section, uint32(rows))
		case "eosio::chain::key_value_object": // the table and its number of rows count as rows too
			added, count = rows, count+2+rows
			section = binary.AppendUvarint(appendWords(section, table), rows)
		}
		write(append(appendWords(nil, 8+uint64(len(section))+added*uint64(len(row)), count), section...))
		for key := range added {
			le.PutUint64(row, key)
			_, _ = rand.Read(row[len(row)-rowValue/6:]) // so that it does not compress to nothing
			write(row)
		}
	}
	write(rest)
	box.Must(t, errors.Join(out.Flush(), file.Close()))
}

func appendWords(b []byte, words ...uint64) []byte {
	for _, w := range words {
		b = le.AppendUint64(b, w)
	}
	return b
}
