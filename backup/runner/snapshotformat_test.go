package runner

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/config"
	"roundtable/node/source"
)

// TestSnapshotsAsToolsPackThem runs the real tools on s.bin, a snapshot with a hole. Each command writes the file out.
func TestSnapshotsAsToolsPackThem(t *testing.T) {
	want := snapshotWith(slices.Concat(noise(5000), make([]byte, 1<<20), noise(5000)))
	const halves = "head -c 3000 s.bin | $z >out; tail -c +3001 s.bin | $z >>out"
	for _, tc := range []struct{ tool, command, refusal string }{
		{"gzip", "z=gzip; " + halves, ""},
		{"bzip2", "z=bzip2; " + halves, ""},
		{"xz", "z='xz -1'; " + halves, ""},
		{"zstd", "z=zstd; " + halves, ""},
		{"zstd", "zstd --long=28 <s.bin >out", ""},
		{"pzstd", "pzstd -q s.bin -o out", ""},
		{"gzip", "gzip <s.bin | gzip >out", ""},
		{"gzip", "tar cz s.bin >out; head -c 9000 /dev/zero >>out", ""},
		{"tar", "tar cf out --format=v7 ./s.bin", ""},
		{"tar", "tar cf out --format=gnu --sparse s.bin", ""},
		{"tar", "tar cf out --format=oldgnu --sparse s.bin", ""},
		{"tar", "tar cf out --format=pax --sparse s.bin", ""},
		{"tar", "tar cf out --format=pax --sparse-version=0.1 s.bin", ""},
		{"tar", "tar cf out -b 8192 s.bin", ""},
		{"tar", `tar cPf out "$PWD/s.bin"`, ""},
		{"tar", "mkdir -p a/b; mv s.bin a/b; echo x >a/b/._s.bin; ln -s b/s.bin a/latest.bin; ln a/b/s.bin a/z.bin; tar cf out ./a", ""},
		{"tar", "mv s.bin latest; echo x >meta.json; echo y >latest.bin.sha256; tar cf out meta.json latest latest.bin.sha256", ""},
		{"gzip", "gzip s.bin; tar cf out s.bin.gz", ""},
		{"lz4", "lz4 -q s.bin out", "lz4"},
		{"lz4", "lz4 -q s.bin s.bin.lz4; tar cf out s.bin.lz4", "lz4"},
		{"zip", "zip -q - s.bin >out", "zip"},
		{"xz", "xz -1 --format=lzma <s.bin >out", "lzma"},
		{"sh", `printf '7z\274\257\047\034' >out`, "7z"},
		{"sh", `printf '\357\273\277\n<html>Not Found' >out`, "web page"},
		{"sh", `echo '{"error": "denied"}' >out`, "error message"},
	} {
		t.Run(tc.command, func(t *testing.T) {
			t.Parallel()
			if _, err := exec.LookPath(tc.tool); err != nil {
				t.Skip(err)
			}
			dir := t.TempDir()
			f, err := os.Create(filepath.Join(dir, "s.bin"))
			if err == nil {
				defer f.Close()
				err = source.CopySparse(t.Context(), f, bytes.NewReader(want), unbounded)
			}
			if err != nil {
				t.Fatal(err)
			}
			pack := exec.CommandContext(t.Context(), "sh", "-ec", tc.command)
			pack.Dir = dir
			if out, err := pack.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			path, err := fetcher(t, 1<<30).starter.unpacker.chainSnapshot(t.Context(), config.Bootstrap{Snapshot: filepath.Join(dir, "out")})
			got, _ := os.ReadFile(path)
			if tc.refusal == "" && !bytes.Equal(got, want) || tc.refusal != "" && (err == nil || !strings.Contains(err.Error(), tc.refusal)) {
				t.Errorf("%d bytes, %v", len(got), err)
			}
		})
	}
}
