package reader

import (
	"encoding/binary"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
)

// talker returns a contract whose every action prints 1 KiB of text, 21 times 1,024 times.
func talker() []byte {
	sized := func(parts ...string) string {
		body := strings.Join(parts, "")
		return string(binary.AppendUvarint(nil, uint64(len(body)))) + body
	}
	const (
		write = "\x41\x00\x41\x80\x08\x10\x00"                     // prints_l(0, 1024)
		count = "\x20\x03\x41\x01\x6a\x22\x03"                     // i++
		again = "\x41\x80\xa8\x01\x49\x0d\x00"                     // repeat while i < 21504
		types = "\x02\x60\x02\x7f\x7f\x00\x60\x03\x7e\x7e\x7e\x00" // of prints_l and of apply
	)
	return []byte("\x00asm\x01\x00\x00\x00" +
		"\x01" + sized(types) +
		"\x02" + sized("\x01", sized("env"), sized("prints_l"), "\x00\x00") + // the import
		"\x03" + sized("\x01\x01") + // one function
		"\x05" + sized("\x01\x00\x01") + // one page of memory
		"\x07" + sized("\x01", sized("apply"), "\x00\x01") + // the export
		"\x0a" + sized("\x01", sized("\x01\x01\x7f\x03\x40", write, count, again, "\x0b\x0b")) +
		"\x0b" + sized("\x01\x00\x41\x00\x0b", sized(strings.Repeat("x", 1024))))
}

func TestAContractThatPrintsTooMuchOnARealChain(t *testing.T) {
	c := newRealChain(t, "", "console = true\n")
	quiet, stuck := c.readers[0], c.readers[1]
	install := action("eosio", "setcode", func(p *nodeapi.Packer) {
		p.Name("alice")
		p.Uint16(0) // type and version of the virtual machine
		p.Blob(talker())
	})
	install.Auth = []nodeapi.Permission{{Actor: "alice", Name: "active"}}
	c.transact(install)
	c.transact(action("alice", "talk", func(*nodeapi.Packer) {}))
	head := c.Head()
	passed := func(s wire.Reader) bool { return s.Head > head+finalityLag }
	quiet.await("a later block", passed)
	stuck.await("the cause", func(s wire.Reader) bool { return s.Advice == wire.AdviceNoConsole && s.Head <= head })
	stuck.awaitAlert(wire.AlertReaderSetting, true)

	c.Stop(stuck.reader)
	box.EditConfig(t, stuck.reader, map[string]string{`console = true`: "console = false"})
	box.Must(t, c.StartMember(stuck.reader))
	if s := stuck.await("a later block", passed); s.Advice != "" || len(s.Gaps) > 0 {
		t.Errorf("without the console: %+v", s)
	}
}
