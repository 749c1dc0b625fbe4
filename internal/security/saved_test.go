package security

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"roundtable/internal/textfile"
	"roundtable/test/kit"
)

// A member's files work however they were saved, and both ways of adding a CA keep the one that was there.
func TestFilesAsUsersSaveThem(t *testing.T) {
	for form := range kit.AsSaved("") {
		t.Run(form, func(t *testing.T) {
			ca := must(NewCA("t", time.Now()))(t)
			f1 := founder(t, ca, "m1", MemberLife)
			f2 := InHome(t.TempDir())
			issue(t, f2, ca, "m2", MemberLife)
			for _, file := range []string{f1.CA, f1.CAKey, f1.Cert, f1.Key, f2.CA, f2.Cert, f2.Key} {
				kit.WriteFile(t, file, kit.AsSaved(kit.ReadFile(t, file))[form])
			}
			if _, err := LoadCA([]byte(kit.ReadFile(t, f1.CA)), []byte(kit.ReadFile(t, f1.CAKey))); err != nil {
				t.Errorf("got %v, want the CA", err)
			}
			k1 := must(Open(Config{Files: f1, Member: "m1"}))(t)
			ask := func(_ context.Context, request []byte) (Issued, error) { return k1.Sign(request, "m2") }
			k2 := must(Open(Config{Files: f2, Member: "m2", Ask: ask}))(t)

			if err := errors.Join(f1.NewCA("t", time.Now()), k1.Reload(), k2.Renew(t.Context())); err != nil {
				t.Fatal(err)
			}
			for member, k := range map[string]*CertManager{"m1": k1, "m2": k2} {
				if got := k.CAs(); len(got) != 2 {
					t.Errorf("%s: got %v, want two CAs", member, got)
				}
			}
		})
	}
}

func TestGossipKeyAsUsersSaveIt(t *testing.T) {
	for form, saved := range kit.AsSaved(string(NewGossipKey())) {
		if keys, err := ParseGossipKeys([]byte(saved)); err != nil || len(keys) != 1 {
			t.Errorf("%s: got %d keys and %v, want one key", form, len(keys), err)
		}
	}
}

func TestAPastedJoinString(t *testing.T) {
	text := join().Text()
	if _, err := ParseJoin("\u00a0" + text[:30] + "\u200b" + text[30:]); err != nil {
		t.Errorf("got %v with invisible characters, want no error", err)
	}
	if _, err := ParseJoin(text[:30] + "–" + text[30:]); !errors.Is(err, ErrJoin) || !strings.Contains(err.Error(), "U+2013") {
		t.Errorf("got %v with a dash, want its name", err)
	}
}

func TestJoinStringAsUsersSaveIt(t *testing.T) {
	want := join()
	for form, saved := range kit.AsSaved(want.Text() + "\n") {
		line, _ := textfile.ReadLine(textfile.NewReader(strings.NewReader(saved))) // a missing newline is reported with the line
		if got, err := ParseJoin(line); err != nil || got.Member != want.Member {
			t.Errorf("%s: got member %q and %v, want %q", form, got.Member, err, want.Member)
		}
	}
}
