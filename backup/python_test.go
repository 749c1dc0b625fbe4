package backup_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"roundtable/backup"
	"roundtable/backup/backuptest"
	"roundtable/test/kit"
)

// TestRestoreWithoutUs restores with docs/reference/restore.py, which is based only on the format's documentation.
func TestRestoreWithoutUs(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, o backup.Options) {
		needed := []string{"python3", "zstd", "b3sum"}
		if o.Identities != nil {
			needed = append(needed, "age")
		}
		for _, tool := range needed {
			if _, err := exec.LookPath(tool); err != nil && os.Getenv("CI") == "true" {
				t.Fatalf("%s is missing: .ci/run installs it", tool)
			} else if err != nil {
				t.Skipf("%s is missing", tool)
			}
		}
		at := filepath.Join(t.TempDir(), "repository")
		o.PackBytes = 1 << 20
		r := open(t, backuptest.Folder(at), o)
		dir := node(t, 1)
		commitBackup(t, r, "one", backup.Source{Dir: dir, Meta: meta("a")})
		appendTo(t, filepath.Join(dir, "blocks/blocks.log"), []byte(strings.Repeat("more blocks ", 1<<17)))
		commitBackup(t, r, "two", backup.Source{Dir: dir, Meta: meta("a"), Bases: []string{"one"}})
		python := func(args ...string) (string, error) {
			args = append([]string{"../docs/reference/restore.py", at}, args...)
			if o.Identities != nil {
				file := filepath.Join(t.TempDir(), "identity")
				write(t, file, []byte(o.Identities[0].(*age.X25519Identity).String()+"\n"))
				args = append(args, "--identity", file)
			}
			out, err := exec.CommandContext(t.Context(), "python3", args...).CombinedOutput()
			return string(out), err
		}
		if out, err := python(); err != nil || !strings.Contains(out, "one {") || !strings.Contains(out, `two {"chain_id"`) {
			t.Fatalf("%v: %s", err, out)
		}
		to := filepath.Join(t.TempDir(), "to")
		if out, err := python("two", to); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		equal(t, tree(t, dir), to)
		if was, is := onDisk(t, filepath.Join(dir, "state/shared_memory.bin")), onDisk(t, filepath.Join(to, "state/shared_memory.bin")); is > was {
			t.Errorf("the restored state takes %d bytes, it took %d", is, was)
		}
		for _, mistake := range [][]string{{"two"}, {"two", to}, {"three", to + "3"}} {
			if out, err := python(mistake...); err == nil || strings.Contains(out, "Traceback") {
				t.Errorf("%v: got %v and %q, want a plain error", mistake, err, out)
			}
		}
		content := rows(1, 2<<20)
		commitBackup(t, r, "cut", snapshotSource(t, content))
		moved := snapshotSource(t, withRowsAdded(content), "cut")
		commitBackup(t, r, "moved", moved)
		cutTo := filepath.Join(t.TempDir(), "to")
		if out, err := python("moved", cutTo); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		equal(t, tree(t, moved.Dir), cutTo)
		whole, err := os.ReadFile(filepath.Join(at, "manifests/one"))
		if err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(at, "manifests/one"), whole[:len(whole)/2])
		if out, err := python(); err == nil || strings.Contains(out, "one {") || !strings.Contains(out, `two {"chain_id"`) || !strings.Contains(out, "\nbackup one cannot be read: ") {
			t.Errorf("%v: %s", err, out)
		}
		write(t, filepath.Join(at, "manifests/one"), whole)
		packs, err := filepath.Glob(filepath.Join(at, "packs/one/*"))
		if err != nil || len(packs) < 2 {
			t.Fatal(packs, err)
		}
		// Which segments share a pack depends on timing, so the second backup may have no use for one of them.
		noticed := 0
		for _, pack := range packs {
			sound := kit.ReadFile(t, pack)
			middle := len(sound) / 2
			overwrite(t, pack, int64(middle), []byte{^sound[middle]})
			to := filepath.Join(t.TempDir(), "to")
			out, err := python("two", to)
			switch want := r.Verify(t.Context(), "two", nil); {
			case err == nil && want == nil:
				equal(t, tree(t, dir), to)
			case err != nil && want != nil && strings.Contains(out, "is damaged"):
				noticed++
			default:
				t.Errorf("%s is damaged: got %v and %q, want the script to agree with Verify: %v", pack, err, out, want)
			}
			write(t, pack, []byte(sound))
		}
		if noticed == 0 {
			t.Errorf("the script noticed damage in none of %d packs, want at least one", len(packs))
		}
	})
}

func TestRestoreWithoutUsNamesAnAgeThatIsTooOld(t *testing.T) {
	python := kit.FindTool(t, "python3", "python3")
	for _, c := range []struct {
		version, key string
		want         bool
	}{
		{"1.1.1", "AGE-SECRET-KEY-PQ-1", true}, {"v1.2.1", "AGE-SECRET-KEY-PQ-1", true},
		{"v1.3.0", "AGE-SECRET-KEY-PQ-1", false}, {"1.1.1", "AGE-SECRET-KEY-1", false},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "age"), []byte("#!/bin/sh\necho "+c.version+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		key := filepath.Join(dir, "key")
		write(t, key, []byte(c.key))
		script := exec.CommandContext(t.Context(), python, "../docs/reference/restore.py", dir, "--identity", key)
		script.Env = append(script.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		out, _ := script.CombinedOutput() // it fails in any case, since there is no repository
		if got := strings.Contains(string(out), "needs age 1.3"); got != c.want {
			t.Errorf("age %s, %s: got %q, want advice to upgrade: %v", c.version, c.key, out, c.want)
		}
	}
}
