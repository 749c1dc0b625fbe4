package cures

import (
	"bytes"
	"net"
	"net/http"
	"os"

	"roundtable/api/wire"
	"roundtable/test/box"
)

// call begins a gRPC call with an empty request. It stays open until the test ends.
func (c *cluster) call(method string) (*http.Response, error) {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	url := "http://" + c.last.Firehose() + method
	request, err := http.NewRequestWithContext(c.T.Context(), http.MethodPost, url, bytes.NewReader(make([]byte, 5)))
	c.must(err)
	request.Header.Set("Content-Type", "application/grpc")
	return transport.RoundTrip(request)
}

func (c *cluster) stream(method string) {
	response, err := c.call(method)
	c.must(err)
	c.T.Cleanup(func() { _ = response.Body.Close() })
}

func aReadersPortInUse(c *cluster) {
	other, err := net.Listen("tcp", c.last.Firehose())
	c.must(err)
	defer other.Close()
	c.Up()
	a := c.alert("reader_not_listening")
	c.write(c.last, a.says(`reader\.listen`), quote(box.FreeAddress(c.T)))
	a.follow("reload").ends()
}

func anUnusableReaderFolder(c *cluster) {
	c.put(in(c.last, "reader/blocks"), "not a folder")
	c.Up()
	a := c.alert("reader_down", "not a directory")
	c.must(os.Remove(a.says(`/\S+/reader/blocks`)))
	a.ends()
}

func aRelayer(c *cluster) {
	const relay = "/sf.bstream.v1.BlockStream/Blocks"
	c.up()
	c.stream(relay)
	a := c.alert("reader_setting")
	c.set("reader."+a.says(`set (\w+) = true`), "true", "reader."+a.says(`and (\w+) = true`), "true")
	c.awaitOutput("ls reader/store/one-blocks", "dbin")
	c.stream(relay)
	a.ends()
}

func aDamagedBundle(c *cluster) {
	const bundle = "reader/store/merged-blocks/0000000000.dbin.zst"
	c.up()
	c.put(in(c.last, bundle), "damaged")
	c.awaitMember(c.last, "is near the bundle's end", func(m wire.Member) bool { return m.LIB > 80 })
	a := c.alert("reader_conflict")
	a.says("move the wrong one away")
	c.run("mv " + bundle + " .")
	a.ends()
	c.awaitOutput(a.command("reader print", "FILE", bundle), `\b99\b`)
}
