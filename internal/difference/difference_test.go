package difference

import "testing"

func TestBetween(t *testing.T) {
	one := func(key, value string) Setting { return Setting{Key: key, Value: value} }
	entry := func(value string) Setting { return Setting{Key: "list", Value: value, InList: true} }
	secret := func(value string) Setting { return Setting{Key: "password", Value: value, Secret: true} }
	for name, c := range map[string]struct {
		before, after []Setting
		want          string
	}{
		"another order": {[]Setting{one("a", "1"), one("b", "2")}, []Setting{one("b", "2"), one("a", "1")}, ""},
		"a new value":   {[]Setting{one("a", "1")}, []Setting{one("a", "2")}, "change  a = 1 -> 2"},
		"another key":   {[]Setting{one("a", "1")}, []Setting{one("b", "1")}, "drop    a = 1\nadd     b = 1"},
		"another entry": {[]Setting{entry("x")}, []Setting{entry("y")}, "drop    list = x\nadd     list = y"},
		"a repeated key": {
			[]Setting{one("a", "1"), one("a", "2")}, []Setting{one("a", "2"), one("a", "3")},
			"drop    a = 1\nadd     a = 3",
		},
		"a duplicate":    {[]Setting{entry("x"), entry("x")}, []Setting{entry("x")}, ""},
		"a new secret":   {[]Setting{secret("old")}, []Setting{secret("new")}, "change  password = *** -> ***"},
		"no more secret": {[]Setting{secret("old")}, nil, "drop    password = ***"},
	} {
		if got := Between(c.before, c.after).String(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
