package nodeargs

import (
	"strings"
	"testing"
)

// TestParseAsBoost compares with the result of Boost 1.81 for each text. "line N" is an error.
func TestParseAsBoost(t *testing.T) {
	for _, c := range []struct {
		text string
		want string // key=value, separated by |
	}{
		{"agent-name = x y\n", "agent-name=x y"},
		{"agent-name = \"x y\"\n", `agent-name="x y"`},
		{"agent-name\t=\tx", "agent-name=x"},
		{"agent-name = a=b=c", "agent-name=a=b=c"},
		{"agent-name==x", "agent-name==x"},
		{"agent-name =", "agent-name="},
		{"agent-name = x # c", "agent-name=x"},
		{`agent-name = a\#b`, `agent-name=a\`},
		{"agent-name = x ; c", "agent-name=x ; c"},
		{"agent-name = x [y]", "agent-name=x [y]"},
		{`blocks-dir = "a#b"`, `blocks-dir="a`},
		{"agent-name=a\r\nnum=3\r\n", "agent-name=a|num=3"},
		{"agent-name=a\rnum=3\r", "agent-name=a\rnum=3"},
		{"agent-name=a\\\nnum=3", `agent-name=a\|num=3`},
		{"agent-name=a\u00a0", "agent-name=a\u00a0"},
		{"agent-name=\fa\v", "agent-name=\fa\v"},
		{"\n  num  =  3  \n\t\n# all\n", "num=3"},
		{"peer=a\npeer=b\npeer=a", "peer=a|peer=b|peer=a"},
		{"[sec]\nkey=v", "sec.key=v"},
		{"[sec.]\nkey=v", "sec.key=v"},
		{"[ sec ] # c\nkey=v", " sec .key=v"},
		{"[sec]\nkey=v\n[]\nkey=v", "sec.key=v|.key=v"},
		{"[x]y=z", "[x]y=z"},
		{"[a=b]", ""},
		{"\"agent-name\" = x", `"agent-name"=x`},
		{"agent-name", "line 1"},
		{"[sec\nkey=v", "line 1"},
		{"agent-name:a", "line 1"},
		{"a=b\n; x", "line 2"},
		{"=x", "line 1"}, // Boost: an unknown option without a name
	} {
		var got []string
		all, err := ParseINI(c.text)
		for _, s := range all {
			got = append(got, s.Key+"="+s.Value)
		}
		if err != nil {
			if !strings.HasPrefix(err.Error(), c.want+":") || !strings.HasPrefix(c.want, "line") {
				t.Errorf("%q: %v, want %s", c.text, err, c.want)
			}
		} else if strings.Join(got, "|") != c.want {
			t.Errorf("%q is read as %q, want %q", c.text, got, c.want)
		}
	}
}

// TestPathAsBoost: values of a path option; "!" is one that nodeos refuses.
func TestPathAsBoost(t *testing.T) {
	for value, want := range map[string]string{
		`blocks`: "blocks", `"blocks"`: "blocks", `"my blocks"`: "my blocks", `'blocks'`: "'blocks'",
		`"a\"b"`: `a"b`, `"a\\b"`: `a\b`, `"a\nb"`: "anb",
		`" a"`: " a", `""`: "", `blocks"`: `blocks"`, `a"b"`: `a"b"`,
		`my blocks`: "!", `a\ b`: "!", `"blocks`: "!", `"a"b`: "!", `"a" "b"`: "!", ``: "!", ` b`: "!", `"`: "!", `"a\"`: "!",
	} {
		got, err := Path(value)
		if err != nil {
			got = "!"
		}
		if got != want {
			t.Errorf("%s is read as %q, want %q", value, got, want)
		}
	}
}

func TestBoolAsBoost(t *testing.T) {
	for value, want := range map[string][2]bool{
		"true": {true, true}, "TRUE": {true, true}, "Yes": {true, true}, "on": {true, true},
		"1": {true, true}, "": {true, true},
		"0": {false, true}, "off": {false, true}, "No": {false, true}, "false": {false, true}, "2": {}, `"true"`: {}, "t": {},
	} {
		if on, ok := Bool(value); on != want[0] || ok != want[1] {
			t.Errorf("%s: %v %v", value, on, ok)
		}
	}
}
