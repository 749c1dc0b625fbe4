package worker

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
	"lukechampine.com/blake3"

	"roundtable/backup"
	"roundtable/internal/proc"
	"roundtable/test/kit"
)

// The limits of a worker's resources, whatever a repository contains.
const (
	maxMemory = 256 << 20
	maxTime   = time.Minute
)

func TestMain(m *testing.M) {
	if os.Getenv("WORKER_TEST") == "" {
		os.Exit(m.Run())
	}
	err := Run(context.Background(), os.Stdin, os.Stdout)
	status, _ := proc.Default.Fields(os.Getpid(), "status")
	if peak, ok := status.Bytes("VmHWM"); ok { // the parent fails if this line is missing
		fmt.Fprintln(os.Stderr, peak)
	}
	if err != nil {
		os.Exit(1)
	}
	os.Exit(0)
}

// runInProcess runs a job in a separate process, and returns its last line and peak memory.
func runInProcess(t *testing.T, j Job) (l Line, peak int64) {
	t.Helper()
	text, err := json.Marshal(j)
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var out, said bytes.Buffer
	ctx, cancel := context.WithTimeout(t.Context(), 5*maxTime) // on a busy machine it gets less than one CPU
	defer cancel()
	c := exec.CommandContext(ctx, program)
	c.Env, c.Stdin, c.Stdout, c.Stderr = append(os.Environ(), "WORKER_TEST=1"), bytes.NewReader(text), &out, &said
	err = c.Run()
	if took := c.ProcessState.UserTime() + c.ProcessState.SystemTime(); took > maxTime {
		t.Errorf("%s took %v of processor time", j.Do, took)
	}
	for line := range strings.Lines(out.String()) {
		next, err := ReadLine([]byte(line))
		if err != nil {
			t.Fatal(err)
		}
		if next.Progress == nil {
			l = next
		}
	}
	peak, bad := strconv.ParseInt(strings.TrimSpace(said.String()), 10, 64)
	if bad != nil || (err != nil) != (l.Failed != nil) {
		t.Fatalf("%s: the worker ended with %v: %s%.2000s", j.Do, err, out.String(), said.String())
	}
	return l, peak
}

// forger modifies a repository in a folder, like an attacker who has write access and knows the recipient.
type forger struct {
	t    *testing.T
	dir  string
	key  *age.X25519Identity // nil: it is not encrypted
	rand *rand.Rand
}

func (f *forger) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *forger) path(name string) string { return filepath.Join(f.dir, filepath.FromSlash(name)) }

// names lists all objects.
func (f *forger) names() (all []string) {
	f.must(filepath.WalkDir(f.dir, func(p string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			name, _ := filepath.Rel(f.dir, p)
			all = append(all, filepath.ToSlash(name))
		}
		return err
	}))
	return all
}

func (f *forger) get(name string) []byte {
	body, err := os.ReadFile(f.path(name))
	f.must(err)
	if f.key != nil {
		r, err := age.Decrypt(bytes.NewReader(body), f.key)
		f.must(err)
		body, err = io.ReadAll(r)
		f.must(err)
	}
	return body
}

// put writes an object, and returns its size and checksum for a manifest.
func (f *forger) put(name string, body []byte) (size int, sum string) {
	if f.key != nil {
		var b bytes.Buffer
		w, err := age.Encrypt(&b, f.key.Recipient())
		f.must(err)
		_, err = w.Write(body)
		f.must(errors.Join(err, w.Close()))
		body = b.Bytes()
	}
	f.must(os.MkdirAll(filepath.Dir(f.path(name)), 0o700))
	_ = os.Remove(f.path(name)) // it may be a hard link
	f.must(os.WriteFile(f.path(name), body, 0o600))
	s := blake3.Sum256(body)
	return len(body), hex.EncodeToString(s[:])
}

func packed(body []byte) []byte {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		panic(err)
	}
	defer func() { _ = e.Close() }()
	return e.EncodeAll(body, nil)
}

const (
	manifestMagic = "RTMANI1\n"
	manifestName  = "manifests/two"
)

// manifest reads the manifest to be forged.
func (f *forger) manifest() map[string]any {
	d, err := zstd.NewReader(nil)
	f.must(err)
	defer d.Close()
	plain, err := d.DecodeAll(f.get(manifestName)[len(manifestMagic)+32:], nil)
	f.must(err)
	m := map[string]any{}
	decoder := json.NewDecoder(bytes.NewReader(plain))
	decoder.UseNumber()
	f.must(decoder.Decode(&m))
	return m
}

func (f *forger) putManifest(m map[string]any) {
	plain, err := json.Marshal(m)
	f.must(err)
	f.putText(slices.Concat([]byte(`{"version":1,`), plain[1:])) // it comes first in a real one
}

func (f *forger) putText(plain []byte) {
	f.put(manifestName, slices.Concat([]byte(manifestMagic), withChecksum(packed(plain))))
}

// whole forges a consistent manifest: files with segments of 4 KiB, 8 KiB and so on, which all share one pack with a
// segment of each size. data is the amount of data that it declares; 0 means the true amount.
func (f *forger) whole(files int, size, data int64) {
	const run = 1 << 17
	m := f.manifest()
	var pack bytes.Buffer
	pack.WriteString("RTPACK1\n")
	entries, list, total, count := map[int64][]byte{}, []any{}, int64(0), 0
	var table []byte
	tables := []any{}
	flush := func() {
		name := fmt.Sprintf("tables/forged/%08d", len(tables))
		n, sum := f.put(name, packed(table))
		tables, table = append(tables, map[string]any{"of": "forged", "number": len(tables), "size": n, "blake3": sum}), nil
	}
	for i := range files {
		list = append(list, map[string]any{"path": fmt.Sprintf("forged-%06d", i), "mode": 420, "mtime": 1, "size": size, "shift": 12, "first": count})
		for at, n := int64(0), 0; at < size; n++ {
			part := min(4096<<min(n/run, 11), size-at)
			if entries[part] == nil {
				segment := bytes.Repeat([]byte("roundtable"), int(part/10+1))[:part]
				stored := packed(segment)
				s := blake3.Sum256(segment)
				e := binary.LittleEndian.AppendUint32(s[:], 0)
				e = binary.LittleEndian.AppendUint32(e, uint32(pack.Len()))
				entries[part] = binary.LittleEndian.AppendUint32(e, uint32(len(stored)))
				pack.Write(stored)
			}
			table, at, count = append(table, entries[part]...), at+part, count+1
			if len(table) == 44<<16 {
				flush()
			}
		}
		total += size
	}
	if len(table) > 0 {
		flush()
	}
	n, sum := f.put("packs/forged/00000001", pack.Bytes())
	if data == 0 {
		data = total
	}
	m["size"], m["data"], m["entries"], m["files"], m["tables"] = total, data, count, list, tables
	m["packs"] = []any{map[string]any{"of": "forged", "number": 1, "size": n, "blake3": sum}}
	delete(m, "version")
	f.putManifest(m)
}

// forgery is a forged manifest. Some are consistent, and can be restored by a caller that does not know the right
// checksum.
type forgery struct {
	name  string
	whole bool
	make  func(f *forger, m map[string]any)
}

// many returns a list of JSON objects. format receives the index of each.
func many(n int, format string) json.RawMessage {
	b := []byte("[")
	for i := range n {
		b = append(fmt.Appendf(b, format, i), ',')
	}
	b[len(b)-1] = ']'
	return b
}

// withChecksum prepends a text's checksum to it.
func withChecksum(body []byte) []byte {
	s := blake3.Sum256(body)
	return append(s[:], body...)
}

var noSum = strings.Repeat("0", 64)

var forgeries = []forgery{
	{"less data than there is", false, func(_ *forger, m map[string]any) { m["data"] = 1000 }},
	{"more data than there is", false, func(_ *forger, m map[string]any) { m["size"], m["data"] = int64(1)<<40, int64(1)<<40 }},
	{"another size", false, func(_ *forger, m map[string]any) { m["size"] = 1 << 20 }},
	{"many files", false, func(_ *forger, m map[string]any) { m["files"] = many(400_000, `{"path":"%08d","mode":420,"shift":12}`) }},
	{"long names", false, func(_ *forger, m map[string]any) {
		m["files"] = many(10_000, `{"path":"%08d`+strings.Repeat("x", 4000)+`","mode":420,"shift":12}`)
	}},
	{"many packs", false, func(_ *forger, m map[string]any) {
		m["packs"] = many(600_000, `{"of":"x","number":%d,"size":9,"blake3":"`+noSum+`"}`)
	}},
	{"as much as is allowed", false, func(f *forger, m map[string]any) {
		// a hole, although the manifest declares a byte of data
		n, sum := f.put("tables/x/00000001", packed(make([]byte, 44)))
		files := bytes.TrimSuffix(many(1<<18-1, `{"path":"%08d`+strings.Repeat("x", 50)+`","mode":420,"shift":12}`), []byte("]"))
		m["files"] = json.RawMessage(append(files, `,{"path":"last","mode":420,"size":1,"shift":12}]`...))
		m["packs"] = many(1<<19, `{"of":"x","number":%d,"size":9,"blake3":"`+noSum+`"}`)
		m["tables"] = []any{map[string]any{"of": "x", "number": 1, "size": n, "blake3": sum}}
		m["size"], m["data"], m["entries"] = 1, 1, 1
	}},
	{"a large pack", false, func(_ *forger, m map[string]any) {
		m["packs"] = many(1, `{"of":"x","number":%d,"size":2147483648,"blake3":"`+noSum+`"}`)
	}},
	{"packs of many backups", false, func(_ *forger, m map[string]any) {
		m["packs"] = many(100_000, `{"of":"x%d","number":1,"size":9,"blake3":"`+noSum+`"}`)
	}},
	{"a long word", false, func(_ *forger, m map[string]any) { m["repository"] = strings.Repeat("x", 10<<20) }},
	{"a path that leads out", false, func(_ *forger, m map[string]any) {
		m["files"], m["size"], m["data"], m["entries"], m["tables"] = many(1, `{"path":"../outside%d","mode":420,"shift":12}`), 0, 0, 0, []any{}
	}},
	{"a file of many holes", false, func(_ *forger, m map[string]any) {
		m["files"], m["size"], m["data"], m["entries"] = many(1, `{"path":"hole%d","mode":420,"size":36028797018963968,"shift":12}`), int64(1)<<55, 0, int64(1)<<32
	}},
	{"blanks", false, func(f *forger, _ map[string]any) { f.putText(bytes.Repeat([]byte(" "), 300<<20)) }},
	{"much in little", true, func(f *forger, _ map[string]any) { f.whole(3, 32<<20, 0) }},
	{"much in little, and less is said", false, func(f *forger, _ map[string]any) { f.whole(3, 32<<20, 1000) }},
}

// changes are corruptions that need no knowledge of an object's format.
var changes = []struct {
	name string
	do   func(f *forger, name string)
}{
	{"a bit", func(f *forger, name string) {
		body, err := os.ReadFile(f.path(name))
		f.must(err)
		if len(body) > 0 {
			body[f.rand.IntN(len(body))] ^= 1 << f.rand.IntN(8)
		}
		f.raw(name, body)
	}},
	{"cut off", func(f *forger, name string) {
		body, err := os.ReadFile(f.path(name))
		f.must(err)
		f.raw(name, body[:f.rand.IntN(len(body))])
	}},
	{"longer", func(f *forger, name string) {
		body, err := os.ReadFile(f.path(name))
		f.must(err)
		f.raw(name, body)
		f.must(os.Truncate(f.path(name), int64(len(body))+1+f.rand.Int64N(int64(1)<<(10+f.rand.IntN(25)))))
	}},
	{"another one's", func(f *forger, name string) {
		names := f.names()
		other := names[f.rand.IntN(len(names))]
		a, err := os.ReadFile(f.path(name))
		b, err2 := os.ReadFile(f.path(other))
		f.must(errors.Join(err, err2))
		f.raw(name, b)
		f.raw(other, a)
	}},
	{"gone", func(f *forger, name string) { f.must(os.Remove(f.path(name))) }},
}

func (f *forger) raw(name string, body []byte) {
	_ = os.Remove(f.path(name))
	f.must(os.WriteFile(f.path(name), body, 0o600))
}

// repositoryOf creates a repository with two backups, the second based on the first, and returns the checksums of their
// manifests.
func repositoryOf(t *testing.T, key string) (dir string, sums map[string]string, whole map[string]string) {
	t.Helper()
	dir, source := t.TempDir(), t.TempDir()
	r := Repository{URL: "file://" + dir, Key: key}
	noise := make([]byte, 5<<20)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(noise)
	for name, body := range map[string][]byte{"blocks/blocks.log": noise[:3<<20], "blocks/blocks.index": noise[3<<20:][:9000], "state/chain_head.dat": []byte("head"), "empty": nil} {
		if err := errors.Join(os.MkdirAll(filepath.Join(source, filepath.Dir(name)), 0o700), os.WriteFile(filepath.Join(source, name), body, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	state := filepath.Join(source, "state/shared_memory.bin")
	if err := errors.Join(os.WriteFile(state, noise[4<<20:][:100_000], 0o600), os.Truncate(state, 16<<20)); err != nil {
		t.Fatal(err)
	}
	sums = map[string]string{}
	for i, id := range []string{"one", "two"} {
		if i > 0 {
			f, err := os.OpenFile(filepath.Join(source, "blocks/blocks.log"), os.O_WRONLY|os.O_APPEND, 0)
			if err != nil {
				t.Fatal(err)
			}
			_, err = f.Write(noise[:1<<20])
			if err := errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
		}
		src := backup.Source{Dir: source, Meta: backup.Meta{Kind: "data", Member: "m1", Created: int64(i + 1)}, Bases: []string{"one"}[:i]}
		for _, j := range []Job{{Do: DoBackup, ID: id, Create: true, Source: &src}, {Do: DoCommit, ID: id}} {
			j.Repository = r
			lines, err := runJob(t, t.Context(), j)
			if err != nil {
				t.Fatal(err)
			}
			sums[id] = lastLine(lines).Info.Manifest
		}
	}
	return dir, sums, contents(t, source)
}

// contents returns the checksums of all files except the restore marker.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	if err := filepath.WalkDir(dir, func(p string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() || d.Name() == backup.Marker {
			return err
		}
		body, err := os.ReadFile(p)
		name, _ := filepath.Rel(dir, p)
		all[name] = fmt.Sprintf("%x", blake3.Sum256(body))
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return all
}

// TestAnyRepository corrupts repositories in ways that depend on a seed. A worker that verifies and restores them must
// report the damage, stay within its memory, and write only what the manifest lists, inside the target folder.
func TestAnyRepository(t *testing.T) {
	t.Attr("ci", "seeds")
	random := rand.New(rand.NewPCG(kit.Seed(t), 0))
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	type kind struct {
		forger
		text string
		sums map[string]string
		full map[string]string
	}
	kinds := []*kind{{forger: forger{t: t}}, {forger: forger{t: t, key: key}, text: key.String()}}
	for _, k := range kinds {
		k.dir, k.sums, k.full = repositoryOf(t, k.text)
	}
	most, order, more := int64(0), random.Perm(len(forgeries)), 60 // rounds without a forgery
	if testing.Short() {
		order, more = order[:4], 6
	}
	for n := range len(order) + more {
		k := kinds[random.IntN(2)]
		room := t.TempDir()
		f := k.forger
		f.dir, f.rand = filepath.Join(room, "repository"), random
		f.must(os.CopyFS(f.dir, os.DirFS(k.dir)))
		var what string
		forged, whole := n < len(order), false
		if forged {
			one := forgeries[order[n]]
			m := f.manifest()
			delete(m, "version")
			before := f.get(manifestName)
			if one.make(&f, m); bytes.Equal(before, f.get(manifestName)) {
				f.putManifest(m)
			}
			what, whole = one.name, one.whole
		} else {
			names := f.names()
			name, change := names[random.IntN(len(names))], changes[random.IntN(len(changes))]
			change.do(&f, name)
			what = name + ": " + change.name
		}
		known := random.IntN(2) == 0
		what = fmt.Sprintf("round %d, encrypted %v, known %v: %s", n, k.key != nil, known, what)
		job := Job{Repository: Repository{URL: "file://" + f.dir, Key: k.text}, ID: "two", IDs: []string{"two", "two", "two", "two"}, Parallel: 4}
		if known {
			job.Manifests = k.sums
		}
		job.Do = DoInfo
		info, peak := runInProcess(t, job)
		most = max(most, peak)
		if forged { // also through a list, with a forged summary
			f.put("summaries/one", slices.Concat([]byte("RTSUMM1\n"), withChecksum(packed(bytes.Repeat([]byte(" "), 100<<20)))))
			for _, job.Do = range []string{DoList, DoProve} {
				_, peak = runInProcess(t, job)
				most = max(most, peak)
			}
		}
		job.Do = DoVerify
		verified, peak := runInProcess(t, job)
		most = max(most, peak)
		job.Do, job.Folder = DoRestore, filepath.Join(room, "place", "target")
		restored, peak := runInProcess(t, job)
		most = max(most, peak)

		if (verified.Failed == nil) != (restored.Failed == nil) {
			t.Errorf("%s: verify says %v, restore %v", what, verified.Failed, restored.Failed)
		}
		for _, failed := range []*Failure{verified.Failed, restored.Failed} {
			switch {
			case failed == nil && forged && (known || !whole):
				t.Errorf("%s: nobody sees it", what)
			case failed != nil && forged && known && whole && failed.Code != CodeExchanged:
				t.Errorf("%s: %+v", what, failed)
			case failed != nil && !slices.Contains([]string{CodeDamaged, CodeExchanged, "no_backup", "no_repository", "key", "newer"}, failed.Code) && !strings.Contains(failed.Text, "format"):
				t.Errorf("%s: the damage is not named: %+v", what, failed)
			}
		}
		if restored.Failed == nil && !forged {
			if got := contents(t, job.Folder); fmt.Sprint(got) != fmt.Sprint(k.full) {
				t.Errorf("%s: restored is %v, it was %v", what, got, k.full)
			}
		}
		written, stated := onDisk(t, filepath.Dir(job.Folder)), int64(4*4096) // the folders, and the marker
		if info.Info != nil {
			stated += info.Info.Disk
		}
		if written > stated {
			t.Errorf("%s: %d bytes are on the disk, the manifest says %d", what, written, stated)
		}
		if there, err := os.ReadDir(room); err != nil || len(there) > 2 {
			t.Errorf("%s: beside the folder are %v, %v", what, there, err)
		}
		f.must(os.RemoveAll(room))
	}
	if t.Logf("at most %d MiB", most>>20); most > maxMemory {
		t.Errorf("a worker took %d MiB, allowed are %d", most>>20, maxMemory>>20)
	}
}

// onDisk returns the disk space that a folder's contents take.
func onDisk(t *testing.T, dir string) (n int64) {
	t.Helper()
	err := filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if s, ok := info.Sys().(*syscall.Stat_t); ok {
			n += s.Blocks * 512
		}
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return n
}
