package security

import (
	"context"
	"errors"
	"testing"
	"time"
)

// A running manager renews by itself, and signs for others. It must do neither with the key of a replaced CA.
func TestACopyOfAReplacedKeySignsNothing(t *testing.T) {
	for name, clockError := range map[string]time.Duration{"right clock": 0, "the founder's clock is behind": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			old := must(NewCA("t", time.Now()))(t)
			f1 := founder(t, old, "m1", MemberLife)
			f2 := founder(t, old, "m2", MemberLife)
			k1 := must(Open(Config{Files: f1, Member: "m1"}))(t)
			ask := func(_ context.Context, request []byte) (Issued, error) { return k1.Sign(request, "m2") }
			withoutKey := f2
			withoutKey.CAKey = ""
			command := must(Open(Config{Files: withoutKey, Member: "m2", Ask: ask}))(t)
			manager := must(Open(Config{Files: f2, Member: "m2", Ask: ask}))(t)
			ctx := t.Context()
			err := errors.Join(f1.NewCA("t", time.Now().Add(clockError)), command.Renew(ctx), f1.UseCA(), k1.Renew(ctx), command.Renew(ctx))
			if err != nil {
				t.Fatal(err)
			}
			check := func(when string) {
				t.Helper()
				if err := manager.Renew(ctx); err != nil || manager.Status().Issuer != k1.Status().Issuer {
					t.Errorf("%s: got issuer %s and error %v, want the new CA", when, manager.Status().Issuer, err)
				}
				if _, err := manager.Sign(nil, "m3"); !errors.Is(err, ErrNoCA) {
					t.Errorf("%s: got %v for another member's request, want ErrNoCA", when, err)
				}
			}
			check("while both CAs are trusted")
			must(f2.ForgetCAs())(t)
			check("after the old CA is forgotten")
		})
	}
}
