package versions

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"runtime"
	"testing"
	"time"
)

// withHugeDictionary changes an .xz file's header to request a dictionary of 1 GiB.
func withHugeDictionary(t *testing.T, packed []byte) []byte {
	t.Helper()
	head := packed[12 : 12+4*(int(packed[12])+1)] // of the first block: its last four bytes are a checksum
	at := bytes.Index(head, []byte{0x21, 1})      // the filter LZMA2 with one byte of settings
	if at < 0 {
		t.Fatal("no LZMA2")
	}
	head[at+2] = 36
	binary.LittleEndian.PutUint32(head[len(head)-4:], crc32.ChecksumIEEE(head[:len(head)-4]))
	return packed
}

// zipOfEmptyFiles is a .zip of empty files.
func zipOfEmptyFiles(t *testing.T, files int) []byte {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for i := range files {
		if _, err := w.CreateRaw(&zip.FileHeader{Name: fmt.Sprint(i)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// withHugeEntryCount changes a .zip's end record so that it claims 2^40 files.
func withHugeEntryCount(t *testing.T, packed []byte) []byte {
	t.Helper()
	at := bytes.LastIndex(packed, []byte("PK\x06\x06"))
	if at < 0 {
		t.Fatal("no zip64 record")
	}
	binary.LittleEndian.PutUint64(packed[at+32:], 1<<40)
	return packed
}

// TestMemory: an asset cannot exhaust the manager's memory, whatever its headers request.
func TestMemory(t *testing.T) {
	version := tarOf(t, exe("nodeos", nodeos("v1.2.2")))
	window := append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0, 20 << 3}, zst(t, version)[6:]...) // 1 GiB
	for name, asset := range map[string][]byte{
		"a dictionary of xz": withHugeDictionary(t, xzed(t, version)),
		"and in a .deb":      deb(".xz", withHugeDictionary(t, xzed(t, version))),
		"a window of zstd":   window,
		"names in a zip":     zipOfEmptyFiles(t, 300_000),
		"a count in a zip":   withHugeEntryCount(t, zipOfEmptyFiles(t, 70_000)),
	} {
		t.Run(name, func(t *testing.T) {
			h := home(t)
			req := put(t, "asset", asset)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := h.Stage(t.Context(), req, nil)
			runtime.ReadMemStats(&after)
			wantKind(t, err, ErrUnsafe)
			if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; mib > 64 {
				t.Errorf("%d MiB allocated", mib)
			}
			expectNoLeftovers(t, h)
		})
	}
}

// TestSlowDisk: a disk that is slower than the stall limit is not a lost connection.
func TestSlowDisk(t *testing.T) {
	const stall = 200 * time.Millisecond
	body := random("v1.2.2", 1<<20)
	s := serve(t, false)
	s.add(assetPath, body)
	h := home(t, func(c *Config) { c.Stall = stall })
	h.step = func(op string) {
		if op == "write to the part" {
			time.Sleep(3 * stall / 2)
		}
	}
	if _, err := h.Stage(t.Context(), Request{Tag: "v1.2.2", Source: source(s), SHA256: sumOf(body)}, nil); err != nil {
		t.Fatal(err)
	}
	if n := s.count(assetPath); n != 1 {
		t.Errorf("asked %d times", n)
	}
}
