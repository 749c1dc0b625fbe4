package authority

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"roundtable/chain/k1"
)

// accounts is a chain API. It maps an account to its permissions as JSON.
type accounts map[string]string

var errNoAccount = errors.New("no such account")

func (a accounts) Call(_ context.Context, _ string, in, out any) error {
	request, err := json.Marshal(in)
	if err != nil {
		return err
	}
	for name, permissions := range a {
		if string(request) == `{"account_name":"`+name+`"}` {
			return json.Unmarshal([]byte(`{"permissions":[`+permissions+`]}`), out)
		}
	}
	return errNoAccount
}

func permission(name string, threshold int, members string) string {
	return fmt.Sprintf(`{"perm_name":%q,"required_auth":{"threshold":%d,%s}}`, name, threshold, members)
}

func delegate(level string) string {
	actor, name, _ := strings.Cut(level, "@")
	return fmt.Sprintf(`"accounts":[{"permission":{"actor":%q,"permission":%q},"weight":1}]`, actor, name)
}

func TestWhatAKeyCanDoWithActive(t *testing.T) {
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	ours := fmt.Sprintf(`"keys":[{"key":%q,"weight":1}]`, key.Public().Modern())
	for _, c := range []struct {
		name, active        string
		controls, satisfies bool
		err                 error
	}{
		{name: "another key", active: permission("active", 1, `"keys":[]`)},
		{name: "its key", active: permission("active", 1, ours), controls: true, satisfies: true},
		{name: "one of two", active: permission("active", 2, ours), controls: true},
		{name: "own permission", active: permission("active", 1, delegate("alice@ops")), controls: true, satisfies: true},
		{name: "another account", active: permission("active", 1, delegate("bob@ops")), satisfies: true},
		{name: "a contract", active: permission("active", 1, delegate("bob@eosio.code"))},
		{name: "a cycle", active: permission("active", 1, delegate("alice@active"))},
		{name: "no answer", active: permission("active", 1, delegate("carol@ops")), err: errNoAccount},
	} {
		t.Run(c.name, func(t *testing.T) {
			api := accounts{"alice": c.active + "," + permission("ops", 1, ours), "bob": permission("ops", 1, ours)}
			alice, err := Get(t.Context(), api, "alice")
			if err != nil {
				t.Fatal(err)
			}
			if got := alice.ControlledBy(key.Public()); (got == "active") != c.controls {
				t.Errorf("ControlledBy = %q", got)
			}
			active, _ := alice.Permission("active")
			got, err := active.Authority.SatisfiedBy(t.Context(), api, key.Public())
			if got != c.satisfies || !errors.Is(err, c.err) {
				t.Errorf("SatisfiedBy = %v, %v", got, err)
			}
		})
	}
}
