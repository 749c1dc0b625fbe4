package backup_test

import (
	"bytes"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// TestKeys opens repositories with the wrong keys.
func TestKeys(t *testing.T) {
	other, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	hybrid, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	mine := []age.Identity{identity}
	plain, sealed := &backuptest.Memory{}, &backuptest.Memory{}
	open(t, plain, backup.Options{Create: true})
	open(t, sealed, backup.Options{Create: true, Identities: mine})
	for name, c := range map[string]struct {
		store *backuptest.Memory
		o     backup.Options
		want  error
		says  string
	}{
		"right":                        {sealed, backup.Options{Identities: mine}, nil, ""},
		"right, among others":          {sealed, backup.Options{Identities: []age.Identity{other, identity}}, nil, ""},
		"with Create":                  {sealed, backup.Options{Create: true, Identities: mine}, nil, ""},
		"another":                      {sealed, backup.Options{Identities: []age.Identity{other}}, backup.ErrKey, "with a different key"},
		"none":                         {sealed, backup.Options{Create: true}, backup.ErrKey, "no key is configured"},
		"to write only":                {sealed, backup.Options{Recipients: []age.Recipient{identity.Recipient()}}, backup.ErrKey, "only recipients"},
		"recipients that nobody reads": {sealed, backup.Options{Identities: mine, Recipients: []age.Recipient{other.Recipient()}}, backup.ErrKey, "cannot decrypt"},
		"not needed":                   {plain, backup.Options{Identities: mine}, backup.ErrKey, "not encrypted"},
		"empty":                        {&backuptest.Memory{}, backup.Options{}, backup.ErrNoRepository, ""},
		"new, post-quantum":            {&backuptest.Memory{}, backup.Options{Create: true, Identities: []age.Identity{hybrid}}, nil, ""},
		"new, nobody reads it":         {&backuptest.Memory{}, backup.Options{Create: true, Recipients: []age.Recipient{identity.Recipient()}}, backup.ErrKey, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := backup.Open(t.Context(), c.store, c.o)
			if !errors.Is(err, c.want) || err != nil && !strings.Contains(err.Error(), c.says) {
				t.Errorf("%v", err)
			}
			if err == nil && (len(r.ID()) != 32 || r.Encrypted() != (c.store != plain)) {
				t.Errorf("%q %v", r.ID(), r.Encrypted())
			}
			if err != nil && len(c.store.Names()) > 1 {
				t.Errorf("%v", c.store.Names())
			}
		})
	}
}

// TestOpen covers stores that contain something other than a repository.
func TestOpen(t *testing.T) {
	s := &backuptest.Memory{}
	r, err := backup.Init(t.Context(), s, backup.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := backup.Init(t.Context(), s, backup.Options{}); !errors.Is(err, backup.ErrExists) {
		t.Error(err)
	}
	if again := open(t, s, backup.Options{Create: true}); again.ID() != r.ID() {
		t.Error("another one was made")
	}
	checked := &backuptest.Memory{}
	checked.Set("check/X", []byte("x"))
	open(t, checked, backup.Options{Create: true})
	checked = &backuptest.Memory{}
	checked.Set("checks", []byte("x"))
	if _, err := backup.Open(t.Context(), checked, backup.Options{Create: true}); !errors.Is(err, backup.ErrNotEmpty) {
		t.Error(err)
	}
	lost := s.Clone()
	lost.Set("format", nil)
	lost.Set("manifests/one", []byte("x"))
	if _, err := backup.Open(t.Context(), lost, backup.Options{Create: true}); !errors.Is(err, backup.ErrNotEmpty) {
		t.Error(err)
	}
	newer := []byte("roundtable backup repository\nversion 7\nmore: of it\n")
	s.Set("format", append(newer, "blake3 "+backup.SumOf(newer)+"\n"...))
	if _, err := backup.Open(t.Context(), s, backup.Options{}); !errors.Is(err, backup.ErrNewer) {
		t.Error(err)
	}
	// Two members create it at the same time.
	race := &backuptest.Memory{}
	race.Hook(func(operation, name string) error {
		if operation == "put" && name == "format" {
			race.Hook(nil)
			open(t, race, backup.Options{Create: true})
		}
		return nil
	})
	first := open(t, race, backup.Options{Create: true})
	if second := open(t, race, backup.Options{}); first.ID() != second.ID() {
		t.Error("two repositories were made")
	}
}

// TestOtherChain: another chain, invalid IDs and missing backups are rejected.
func TestOtherChain(t *testing.T) {
	r := open(t, &backuptest.Memory{}, backup.Options{Create: true})
	src := backup.Source{Dir: tiny(t), Meta: meta("a")}
	commitBackup(t, r, "one", src)
	src.Meta.ChainID, src.Bases = "another", []string{"one"}
	if _, err := r.Backup(t.Context(), "two", src, nil); !errors.Is(err, backup.ErrChain) {
		t.Error(err)
	}
	src.Bases = []string{"never there"[:5]}
	if _, err := r.Backup(t.Context(), "../x", src, nil); err == nil {
		t.Error("an id with slashes")
	}
	for name, f := range map[string]func() error{
		"verify":   func() error { return r.Verify(t.Context(), "three", nil) },
		"readback": func() error { return r.Readback(t.Context(), "three", nil) },
		"commit":   func() error { _, err := r.Commit(t.Context(), "three"); return err },
		"info":     func() error { _, err := r.Info(t.Context(), "three"); return err },
		"restore":  func() error { _, err := r.Restore(t.Context(), "three", t.TempDir(), nil); return err },
	} {
		if err := f(); !errors.Is(err, backup.ErrNoBackup) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestSwapped: objects of another backup, or of another repository with the same key, are rejected.
func TestSwapped(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, o backup.Options) {
		s, far := &backuptest.Memory{}, &backuptest.Memory{}
		dir := tiny(t)
		r, other := open(t, s, o), open(t, far, o)
		for _, id := range []string{"one", "two"} {
			commitBackup(t, r, id, backup.Source{Dir: dir, Meta: meta("a")})
		}
		commitBackup(t, other, "one", backup.Source{Dir: dir, Meta: meta("a")})
		for name, body := range map[string][]byte{"another backup's": s.Body("manifests/two"), "another repository's": far.Body("manifests/one")} {
			bad := s.Clone()
			bad.Set("manifests/one", body)
			var damage *backup.Damage
			if _, err := open(t, bad, o).Info(t.Context(), "one"); !errors.As(err, &damage) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// TestAPlantedManifest: a writer does not accept a manifest that someone else put in place of its own.
func TestAPlantedManifest(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, o backup.Options) {
		s := &backuptest.Memory{}
		r := open(t, s, o)
		dir := tiny(t)
		src := backup.Source{Dir: dir, Meta: meta("a"), Fresh: true}
		if _, err := r.Backup(t.Context(), "one", src, nil); err != nil {
			t.Fatal(err)
		}
		planted := s.Body("pending/one")
		for _, at := range []string{"pending/", "manifests/"} { // before it begins
			s := s.Clone()
			s.Set("pending/one", nil)
			s.Set(at+"one", planted)
			if _, err := open(t, s, o).Backup(t.Context(), "one", src, nil); !errors.Is(err, backup.ErrExchanged) {
				t.Errorf("%s: %v", at, err)
			}
		}
		for _, same := range []bool{true, false} {
			if !same {
				overwrite(t, filepath.Join(dir, "blocks/blocks.log"), 0, []byte("other"))
			}
			s := s.Clone()
			s.Set("pending/one", nil)
			s.Hook(func(operation, name string) error { // while it writes
				if operation == "put" && name == "pending/one" {
					s.Set(name, planted)
				}
				return nil
			})
			if _, err := open(t, s, o).Backup(t.Context(), "one", src, nil); same && err != nil || !same && !errors.Is(err, backup.ErrExchanged) {
				t.Errorf("with the same content %v: %v", same, err)
			}
		}
	})
}

// newIdentity returns a new classic key.
func newIdentity(t *testing.T) *age.X25519Identity {
	t.Helper()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// alsoFor returns the options of a member that encrypts for its own key and for others.
func alsoFor(others ...*age.X25519Identity) backup.Options {
	o := backup.Options{Create: true, Identities: []age.Identity{identity}}
	o.Recipients = []age.Recipient{identity.Recipient()}
	for _, other := range others {
		o.Recipients = append(o.Recipients, other.Recipient())
	}
	return o
}

func TestARecipientThatCouldRestoreNothingIsRefused(t *testing.T) {
	offline := newIdentity(t)
	other := newIdentity(t)
	dir := t.TempDir()
	write(t, filepath.Join(dir, "blocks/blocks.log"), noise(1, 100))
	for name, c := range map[string]struct {
		first, later backup.Options
		unmarked     bool // an earlier release created the repository
		want         error
	}{
		"from the start":       {alsoFor(offline), alsoFor(offline), false, nil},
		"removed":              {alsoFor(offline, other), alsoFor(other), false, nil},
		"added":                {alsoFor(), alsoFor(offline), false, backup.ErrKey},
		"replaced":             {alsoFor(offline), alsoFor(other), false, backup.ErrKey},
		"one more in the file": {alsoFor(), backup.Options{Identities: []age.Identity{identity, other}}, false, nil},
		"unmarked, unchanged":  {alsoFor(offline), alsoFor(offline), true, nil},
		"unmarked, repeated":   {alsoFor(offline), alsoFor(offline, offline), true, nil},
		"unmarked, added":      {alsoFor(), alsoFor(offline), true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := &backuptest.Memory{}
			r := open(t, s, c.first)
			if c.unmarked {
				object, err := r.FormatWithoutMarks()
				if err != nil {
					t.Fatal(err)
				}
				s.Set("format", object)
			}
			src := backup.Source{Dir: dir, Meta: meta("a")}
			commitBackup(t, r, "first", src)
			var log bytes.Buffer
			c.later.Log = slog.New(slog.NewTextHandler(&log, nil))
			r = open(t, s, c.later)
			if err := r.Ready(t.Context(), src.Meta.ChainID); !errors.Is(err, c.want) {
				t.Errorf("Ready: got %v, want %v", err, c.want)
			}
			if _, err := all(t.Context(), r, "second", src); !errors.Is(err, c.want) {
				t.Errorf("Backup: got %v, want %v", err, c.want)
			}
			warned := strings.Contains(log.String(), "a recipient was added")
			if want := name == "unmarked, added"; warned != want {
				t.Errorf("got the log %q, want a warning: %t", &log, want)
			}
			equal(t, tree(t, dir), restored(t, r, "first"))
		})
	}
}

func TestAnIntactPackForOtherKeysIsNoDamage(t *testing.T) {
	offline := newIdentity(t)
	s := &backuptest.Memory{}
	both := open(t, s, alsoFor(offline))
	src := backup.Source{Dir: t.TempDir(), Meta: meta("a")}
	write(t, filepath.Join(src.Dir, "blocks/blocks.log"), noise(1, 100_000))
	commitBackup(t, open(t, s, alsoFor()), "first", src)
	src.Bases = []string{"first"}
	commitBackup(t, both, "second", src)
	err := open(t, s, backup.Options{Identities: []age.Identity{offline}}).Verify(t.Context(), "second", nil)
	if _, damaged := errors.AsType[*backup.Damage](err); damaged || !errors.Is(err, backup.ErrKey) {
		t.Errorf("got %v, want %v and no damage", err, backup.ErrKey)
	}
}

func TestAPackForOtherKeysDoesNotStopTheProofOfOtherBackups(t *testing.T) {
	offline := newIdentity(t)
	s := &backuptest.Memory{}
	both := open(t, s, alsoFor(offline))
	src := backup.Source{Dir: t.TempDir(), Meta: meta("a")}
	write(t, filepath.Join(src.Dir, "snapshot.bin"), noise(1, 100_000))
	commitBackup(t, both, "sound", src)
	src.Meta.Kind = "snapshot"
	src.Meta.HeadID = ""
	commitBackup(t, open(t, s, alsoFor()), "first", src)
	src.Bases = []string{"first"}
	commitBackup(t, both, "second", src)
	got := map[string]error{}
	r := open(t, s, backup.Options{Identities: []age.Identity{offline}})
	err := r.Prove(t.Context(), []string{"second", "sound"}, func(id string, _ backup.Info, err error) { got[id] = err })
	if err != nil || len(got) != 2 {
		t.Fatalf("got %v and the results %v, want no error and two results", err, got)
	}
	if got["sound"] != nil || !errors.Is(got["second"], backup.ErrKey) {
		t.Errorf("got %v, want only the second backup refused, with %v", got, backup.ErrKey)
	}
}
