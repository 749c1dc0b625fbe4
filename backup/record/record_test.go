package record

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/backup/backuptest"
	"roundtable/internal/security"
)

func newCA(t *testing.T) *security.CA {
	t.Helper()
	ca, err := security.NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

func nameOf(ca *security.CA, generation, number int64) Name {
	return Name{Origin: "ab12", Generation: generation, Number: number, Key: KeyID(&ca.PrivateKey().PublicKey)}
}

func save(t *testing.T, s backup.Store, ca *security.CA, name Name) {
	t.Helper()
	sealed, err := Record{Member: "m1", NodeINI: "a secret"}.Seal(name, ca.PrivateKey())
	if err == nil {
		err = Put(t.Context(), s, name, sealed)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestNoChangedRecordOpens(t *testing.T) {
	ca := newCA(t)
	name := nameOf(ca, 0, 1)
	sealed, err := Record{NodeINI: "a secret"}.Seal(name, ca.PrivateKey())
	if err != nil || bytes.Contains(sealed, []byte("secret")) {
		t.Fatalf("got %q, %v", sealed, err)
	}
	if r, err := Open(name, sealed, ca.PrivateKey()); err != nil || r.NodeINI != "a secret" {
		t.Fatalf("got %+v, %v", r, err)
	}
	for i := range sealed {
		changed := slices.Clone(sealed)
		changed[i] ^= 1
		for _, b := range [][]byte{changed, sealed[:i]} {
			if _, err := Open(name, b, ca.PrivateKey()); err == nil {
				t.Fatalf("a record that is changed or cut at byte %d opens", i)
			}
		}
	}
	if _, err := Open(nameOf(ca, 0, 2), sealed, ca.PrivateKey()); !errors.Is(err, ErrForged) {
		t.Errorf("under a newer name: got %v", err)
	}
	if _, err := Open(name, sealed, newCA(t).PrivateKey()); !errors.Is(err, ErrForged) {
		t.Errorf("with another key: got %v", err)
	}
}

func TestOnlyAnAuthenticGenerationIsLater(t *testing.T) {
	ca := newCA(t)
	s := &backuptest.Memory{}
	save(t, s, ca, nameOf(ca, 0, 7))
	save(t, s, newCA(t), nameOf(ca, 900, 1))
	stranger := newCA(t)
	save(t, s, stranger, nameOf(stranger, 800, 1))
	q := Query{Origin: "ab12", CAs: string(ca.Cert())}
	if got, err := Find(t.Context(), s, q); err != nil || got.Later != 0 || got.Number != 7 {
		t.Fatalf("got %+v, %v, want record 7 and no later generation", got, err)
	}
	save(t, s, ca, nameOf(ca, 500, 1))
	if got, err := Find(t.Context(), s, q); err != nil || got.Later != 500 {
		t.Errorf("got %+v, %v, want generation 500", got, err)
	}
}

func TestPruningKeepsTheFirstOfEachGeneration(t *testing.T) {
	ca := newCA(t)
	s := &backuptest.Memory{}
	for _, generation := range []int64{0, 100, 200} {
		for number := range int64(9) {
			save(t, s, ca, nameOf(ca, generation, number+1))
		}
	}
	save(t, s, ca, nameOf(ca, 300, 1))
	save(t, s, ca, nameOf(ca, 300, 2))
	if err := Prune(t.Context(), s, nameOf(ca, 200, 9)); err != nil {
		t.Fatal(err)
	}
	all, err := List(t.Context(), s, "")
	var got []int64
	for _, r := range all {
		got = append(got, r.Generation+r.Number)
	}
	if want := []int64{101, 201, 204, 205, 206, 207, 208, 209, 301, 302}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestARepositoryIsCreatedBesideRecordsAndLeavesThemAlone(t *testing.T) {
	ca := newCA(t)
	s := &backuptest.Memory{}
	save(t, s, ca, nameOf(ca, 0, 1))
	r, err := backup.Open(t.Context(), s, backup.Options{Create: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Sweep(t.Context(), backup.Keep{}, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(t.Context(), s, nameOf(ca, 0, 1), ca.PrivateKey()); err != nil {
		t.Error(err)
	}
}

func TestChooseNeverFallsBack(t *testing.T) {
	listed := func(origin string, generation, number int64, key string) Listed {
		return Listed{Name: Name{origin, generation, number, key}}
	}
	old := listed("a", 0, 9, "k")
	newest := listed("a", 5, 1, "k")
	for name, c := range map[string]struct {
		all         []Listed
		named, want string
	}{
		"the newest":          {all: []Listed{old, newest, listed("b", 7, 1, "x")}, want: newest.String()},
		"a named one":         {all: []Listed{old, newest}, named: old.String(), want: old.String()},
		"an unknown name":     {all: []Listed{old}, named: "a/1", want: "no record named"},
		"none":                {want: "has no record"},
		"another key":         {all: []Listed{listed("a", 0, 1, "x")}, want: "no record in the repository was sealed"},
		"an outdated key":     {all: []Listed{old, listed("a", 0, 10, "x")}, want: "sealed with another CA key"},
		"two clusters, a key": {all: []Listed{old, listed("b", 0, 1, "k")}, want: "several clusters"},
	} {
		got, err := Choose(c.all, "k", c.named)
		if (err == nil && got.String() != c.want) || (err != nil && !strings.Contains(strings.Split(err.Error(), "\n")[0], c.want)) {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, c.want)
		}
	}
}
