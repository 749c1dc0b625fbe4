package worker

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/proc"
	"roundtable/node/reader/internal/readertest"
)

// reportPeak reports the most memory that the child has used.
func (p *process) reportPeak(b *testing.B) {
	status, err := proc.Default.Fields(p.cmd.Process.Pid, "status")
	must(b, err)
	peak, _ := status.Bytes("VmHWM")
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(peak>>20), "peak-MiB")
}

// withLines inserts lines before the first one that begins in a certain way.
func withLines(all []byte, before, lines string) []byte {
	return bytes.Replace(all, []byte(before), []byte(lines+before), 1)
}

// BenchmarkMemoryOfABIs has up to 50,000 different ABIs of 4 KiB, or 195 MiB, and restarts the reader and its node.
func BenchmarkMemoryOfABIs(b *testing.B) {
	for _, count := range []int{5000, 50_000} {
		b.Run(fmt.Sprint("ABIs=", count), func(b *testing.B) { startWithABIs(b, count) })
	}
}

func startWithABIs(b *testing.B, count int) {
	var dump strings.Builder
	for i := range count {
		account := strings.Map(func(r rune) rune { return r - '0' + 'a' }, fmt.Sprint(i))
		abi := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%4096d", i))
		fmt.Fprintf(&dump, "DMLOG ABIDUMP ABI %s %s\n", account, abi)
	}
	for b.Loop() {
		m, chain := newMember(b, "a"), readertest.Chain{Transactions: 100}
		for first := uint32(2); first < 2000; first += 1000 {
			m.piece(withLines(chain.Run(first, first+999), "DMLOG ABIDUMP END", dump.String()))
			began := time.Now()
			p := m.start()
			p.awaitHead(first + 999)
			b.ReportMetric(time.Since(began).Seconds(), "s/start")
			p.reportPeak(b)
			p.stop()
		}
	}
}

// BenchmarkMemoryOfClients sends three live blocks of 20 MB to clients that keep nothing.
func BenchmarkMemoryOfClients(b *testing.B) {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	rows := strings.Repeat("DMLOG DB_OP INS 0 payer other scope table key "+strings.Repeat("ab", 100_000)+"\n", 200)
	for _, clients := range []int{1, 100} {
		b.Run(fmt.Sprint("clients=", clients), func(b *testing.B) {
			for b.Loop() {
				m, chain := newMember(b, "a"), readertest.Chain{Transactions: 1}
				m.piece(chain.Run(2, 2))
				p := m.start()
				url := "http://" + p.address() + "/sf.firehose.v2.Stream/Blocks"
				var all sync.WaitGroup
				for range clients {
					all.Go(func() {
						const upToBlock5 = "\x00\x00\x00\x00\x02\x18\x05"
						transport := &http.Transport{Protocols: &protocols, DisableCompression: true}
						defer transport.CloseIdleConnections()
						client := http.Client{Transport: transport, Timeout: 5 * time.Minute}
						res, err := client.Post(url, "application/grpc", strings.NewReader(upToBlock5))
						if err != nil {
							b.Error(err)
							return
						}
						defer res.Body.Close()
						if n, err := io.Copy(io.Discard, res.Body); n < 60e6 {
							b.Errorf("a client got %d bytes: %v", n, err)
						}
					})
				}
				p.await("the clients", func(s wire.Reader) bool { return s.Streams == clients })
				for number := uint32(3); number <= 5; number++ {
					m.write(withLines(chain.Blocks(number, number), "DMLOG APPLIED_TRANSACTION", rows))
				}
				all.Wait()
				p.reportPeak(b)
			}
		})
	}
}
