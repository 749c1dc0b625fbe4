package transfer

import "testing"

func TestSetKey(t *testing.T) {
	for name, c := range map[string]struct{ text, value, want string }{
		"keeps a comment":    {"[a]\n  k  = 1 # why\n", "2", "[a]\n  k  = 2 # why\n"},
		"multi-line list":    {"[a]\nk = [\n 1,\n]\nz = 1\n", "[2]", "[a]\nk = [2]\nz = 1\n"},
		"quoted names":       {"[ \"a\" ]\n'k' = 1\n", "2", "[ \"a\" ]\n'k' = 2\n"},
		"new key":            {"[a]\nz = 1 # z\n\n# b\n[b]\n", "2", "[a]\nz = 1 # z\nk = 2\n\n# b\n[b]\n"},
		"new section":        {"[b]\nk = 1", "2", "[b]\nk = 1\n\n[a]\nk = 2\n"},
		"only a subtable":    {"[a.b]\nz = 1\n", "2", "[a.b]\nz = 1\n\n[a]\nk = 2\n"},
		"dotted keys":        {"a.z = 1\n[b]\n", "2", "a.z = 1\na.k = 2\n[b]\n"},
		"CRLF":               {"[a]\r\n", "2", "[a]\r\nk = 2\r\n"},
		"header in a string": {"z = '''\n[a]\nk = 1\n'''\n[a]\n", "2", "z = '''\n[a]\nk = 1\n'''\n[a]\nk = 2\n"},
		"removal":            {"[a]\n  k = 1\nz = 1\n", "", "[a]\nz = 1\n"},
		"commented removal":  {"[a]\nk = 1 # why\n", "", "[a]\n# why\n"},
	} {
		if got := setKey([]byte(c.text), "a.k", append([]byte(nil), c.value...)); string(got) != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
