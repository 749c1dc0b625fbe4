package reader

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"roundtable/internal/proc"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestDelayOnARealChain logs how long a head block takes from nodeos' last write to a gRPC client, and the memory of
// the reader's processes. The kernel's time of a write can be a tick early, so the delays are upper bounds.
func TestDelayOnARealChain(t *testing.T) {
	if os.Getenv("ROUNDTABLE_FULL") == "" {
		t.Skip("a measurement: needs ROUNDTABLE_FULL=1")
	}
	const warmUp, samples, perSecond = 20, 120, 200
	c := newRealChain(t, "")
	r := c.readers[0]
	c.prepareSavanna()
	c.setFinalizer()
	c.awaitFinalizers()
	t.Logf("nearly idle: the manager has %s, the reader %s", resident(t, r.reader.PID()), resident(t, r.childPID()))
	c.pay(perSecond)

	var (
		delays              []time.Duration
		transactions, sizes []int
	)
	first := r.Head() + warmUp
	stream := r.openStream(first)
	for number := first; number < first+samples; number++ {
		message := nextMessage(t, stream)
		arrived := time.Now()
		const metadata, metadataID = 12, 2 // field numbers
		id := string(field(field(message, metadata), metadataID))
		if !strings.HasPrefix(id, fmt.Sprintf("%08x", number)) {
			t.Fatalf("got block %q, want number %d", id, number)
		}
		if written, count, ok := r.lastPrinted(id); ok {
			delays, transactions = append(delays, arrived.Sub(written)), append(transactions, count)
			sizes = append(sizes, len(message))
		}
	}
	if len(delays) == 0 {
		t.Fatal("no block has arrived while it was the head")
	}
	slices.Sort(delays)
	slices.Sort(transactions)
	slices.Sort(sizes)
	n := len(delays)
	t.Logf("%d of %d blocks arrived before the node began the next: median %d transactions, %d bytes",
		n, samples, transactions[n/2], sizes[n/2])
	t.Logf("delay: median %s, 90th percentile %s, longest %s", delays[n/2], delays[n*9/10], delays[n-1])
	t.Logf("busy: the manager has %s, the reader %s", resident(t, r.reader.PID()), resident(t, r.childPID()))
	t.Logf("load: %s", kit.ReadFile(t, "/proc/loadavg"))
}

// lastPrinted returns the time of the node's last write and the number of transactions in its last block, if that write
// has accepted the block with this id.
func (r *rig) lastPrinted(id string) (written time.Time, transactions int, ok bool) {
	r.T.Helper()
	f, err := os.Open(r.piece())
	box.Must(r.T, err)
	defer f.Close()
	info, err := f.Stat()
	box.Must(r.T, err)
	tail := make([]byte, min(info.Size(), 2<<20))
	_, err = f.ReadAt(tail, info.Size()-int64(len(tail)))
	box.Must(r.T, err)
	start := bytes.LastIndex(tail, []byte("DMLOG START_BLOCK "))
	if start < 0 || !bytes.Contains(tail[start:], []byte("DMLOG ACCEPTED_BLOCK_V2 "+id)) {
		return time.Time{}, 0, false
	}
	return info.ModTime(), bytes.Count(tail[start:], []byte("DMLOG APPLIED_TRANSACTION ")) - 1, true // less onblock
}

// openStream calls sf.firehose.v2.Stream/Blocks.
func (r *rig) openStream(first uint32) io.Reader {
	r.T.Helper()
	const startBlock = 1 // its field number
	request := protowire.AppendVarint(protowire.AppendTag(nil, startBlock, protowire.VarintType), uint64(first))
	frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...)
	url := r.url + "/sf.firehose.v2.Stream/Blocks"
	req, err := http.NewRequestWithContext(r.T.Context(), http.MethodPost, url, bytes.NewReader(frame))
	box.Must(r.T, err)
	req.Header.Set("Content-Type", "application/grpc")
	res, err := r.client.Do(req)
	box.Must(r.T, err)
	r.T.Cleanup(func() { _ = res.Body.Close() })
	return res.Body
}

func nextMessage(t *testing.T, stream io.Reader) []byte {
	t.Helper()
	var prefix [5]byte // a flag for compression, and the length
	_, err := io.ReadFull(stream, prefix[:])
	box.Must(t, err)
	message := make([]byte, binary.BigEndian.Uint32(prefix[1:]))
	_, err = io.ReadFull(stream, message)
	box.Must(t, err)
	return message
}

// resident describes the memory of a process.
func resident(t *testing.T, pid int) string {
	t.Helper()
	status, err := proc.Default.Fields(pid, "status")
	box.Must(t, err)
	all, hasAll := status.Bytes("VmRSS")
	anonymous, hasAnonymous := status.Bytes("RssAnon")
	if !hasAll || !hasAnonymous {
		t.Fatalf("the status of process %d does not show its memory: %v", pid, status)
	}
	return fmt.Sprintf("%.1f MiB resident (%.1f anonymous)", float64(all)/(1<<20), float64(anonymous)/(1<<20))
}
