package worker

import (
	"strings"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/test/kit"
)

func TestKeyAsUsersSaveIt(t *testing.T) {
	text, _, err := NewKey(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for form, saved := range kit.AsSaved(string(text)) {
		if keys, _, err := (Repository{Key: saved}).keys(); err != nil || len(keys) != 1 {
			t.Errorf("%s: got %d keys and %v, want one key", form, len(keys), err)
		}
	}
}

func TestMixedKeysAreRefusedWithTheirCure(t *testing.T) {
	quantum, _, err := NewKey(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	classic, recipient, err := backup.NewClassicAgeKey(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for name, r := range map[string]Repository{
		"in the file":    {Key: string(classic) + string(quantum)},
		"as a recipient": {Key: string(quantum), Recipients: []string{recipient}},
	} {
		_, _, err := r.keys()
		if err == nil {
			t.Fatalf("%s: got no error, want one", name)
		}
		const want = "keep the key that the repository was created with"
		if got := keyFailure(err).Hint; !strings.Contains(got, want) {
			t.Errorf("%s: got the hint %q, want %q", name, got, want)
		}
	}
}

func TestAnAddedRecipientIsRefusedWithItsCure(t *testing.T) {
	key, _, err := NewKey(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	_, offline, err := NewKey(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	j := Job{Do: DoReady, Create: true, Source: &backup.Source{}}
	j.Repository = Repository{URL: "file://" + t.TempDir(), Key: string(key)}
	if _, err := runJob(t, t.Context(), j); err != nil {
		t.Fatal(err)
	}
	j.Repository.Recipients = []string{offline}
	lines, _ := runJob(t, t.Context(), j)
	const want = "remove it from recipients"
	if got := lastLine(lines).Failed; got == nil || !strings.Contains(got.Hint, want) {
		t.Errorf("got the failure %v, want one with the hint %q", got, want)
	}
}
