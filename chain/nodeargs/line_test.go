package nodeargs

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func parse(line string) Line { return Parse(strings.Fields(line)) }

func describe(line Line) string {
	var options []string
	for _, o := range line {
		options = append(options, fmt.Sprint(o.Name, o.Values))
	}
	return strings.Join(options, " ")
}

func checkParse(t *testing.T, cases map[string]string) {
	t.Helper()
	for line, want := range cases {
		if got := describe(parse(line)); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

// The expected values are the results of Boost 1.81.
func TestArgumentsAsBoost(t *testing.T) {
	checkParse(t, map[string]string{
		"--agent-name --deep-mind": "agent-name[--deep-mind]",
		"--agent-name -ex":         "agent-name[-ex]",
		"--agent-name --":          "agent-name[--]",
		"--max-clients -1":         "max-clients[-1]",
		"-d=/x":                    "data-dir[=/x]",
		"-d/x":                     "data-dir[/x]",
		"-deep-mind":               "data-dir[eep-mind]",
		"-ed /x":                   "enable-stale-production[] data-dir[/x]",
		"-exp a b":                 "enable-stale-production[] pause-on-startup[] producer-name[a b]",
		"-pa b":                    "producer-name[a b]",
		"--producer-name=a b -e":   "producer-name[a b] enable-stale-production[]",
		"--producer-name a - b":    "producer-name[a - b]",
		"--deep-mind x":            "deep-mind[] [x]",
		"--data-d x":               "data-dir[x]",
		"--snapshot x":             "snapshot[x]",
		"--snapshots x":            "snapshots-dir[x]",
	})
}

func TestLinesThatSpringRefuses(t *testing.T) {
	checkParse(t, map[string]string{
		"--snap x --data=y":              "snap[x] data[y]",
		"--agent-name -e":                "agent-name[] enable-stale-production[]",
		"--agent-name a b":               "agent-name[a] [b]",
		"--blocks-dir":                   "blocks-dir[]",
		"--other a -1 --another -e":      "other[a -1] another[] enable-stale-production[]",
		"--eos-vm-oc-enable --deep-mind": "eos-vm-oc-enable[] deep-mind[]",
		"-z -- --=x -":                   "[-z] [--] [--=x] [-]",
	})
}

// TestEveryOptionOfSpring tries every prefix of every option, with the value attached and apart.
func TestEveryOptionOfSpring(t *testing.T) {
	text, err := os.ReadFile("testdata/spring-1.2.2.txt")
	if err != nil {
		t.Fatal(err)
	}
	rows := strings.Split(strings.TrimSpace(string(text)), "\n")[1:]
	if len(rows) < 100 {
		t.Fatalf("only %d options", len(rows))
	}
	names := "\n" + strings.Join(rows, "\n") + "\n--eos-vm-oc-enable"
	for _, row := range rows {
		fields := strings.Fields(row)
		long, takesValue := fields[0], slices.Contains(fields, "arg")
		spellings := slices.DeleteFunc(fields, func(f string) bool { return f == "arg" })
		for n := 3; n < len(long); n++ {
			if strings.Count(names, "\n"+long[:n]) == 1 {
				spellings = append(spellings, long[:n])
			} else if got := FullName(long[2:n]); got != long[2:n] {
				t.Errorf("%s is ambiguous, but was read as %s", long[:n], got)
			}
		}
		for _, s := range spellings {
			switch {
			case !takesValue:
				checkParse(t, map[string]string{s + " v": long[2:] + "[] [v]"})
			case strings.HasPrefix(s, "--"):
				checkParse(t, map[string]string{s + " v": long[2:] + "[v]", s + "=v": long[2:] + "[v]"})
			default:
				checkParse(t, map[string]string{s + " v": long[2:] + "[v]", s + "v": long[2:] + "[v]"})
			}
		}
	}
}

func TestEditingKeepsTheOtherWords(t *testing.T) {
	const text = "--blocks-d=b --peer-k a b -e --snap s -dx stray --other 1"
	line := parse(text)
	check := func(got Line, want string) {
		t.Helper()
		if got := strings.Join(got.Args(), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	matching, rest := line.Split(func(o Option) bool { return o.Is("peer-key", "snapshot", "data-dir") })
	check(matching, "--peer-k a b -dx")
	check(rest, "--blocks-d=b -e --snap s stray --other 1")
	check(rest.Without(func(o Option) bool { return o.MayBe("snapshot") }), "--blocks-d=b -e stray --other 1")
	check(line.MapValues(func(string, string) string { return "*" }),
		"--blocks-d=* --peer-k * * -e --snap * -d* * --other *")
	check(line, text)
	if parse("--snapshot s")[0].MayBe("snapshots-dir") {
		t.Error("a complete name counts as an abbreviation")
	}
}

func TestMerge(t *testing.T) {
	file := []Setting{{"plugin", "a"}, {"p2p-listen-endpoint", ":1"}, {"p2p-listen-endpoint", ":2"}, {"agent-name", "x"}}
	want := []Setting{{"plugin", "a"}, {"agent-name", "x"}, {"plugin", "b"}, {"p2p-listen-endpoint", ":3"}}
	if got := Merge(file, parse("--plug b --p2p-l :3")); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMentions(t *testing.T) {
	got := Mentions(`exec nodeos ${X:---ha} "--rep" --snapshots-dir=s; rsync --delete-after`)
	want := []string{"hard-replay-blockchain", "replay-blockchain", "snapshots-dir", "delete-after"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestQuotePath(t *testing.T) {
	const path = `/my "fast" disk\state`
	if got, err := Path(QuotePath(path)); got != path || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestSettingsHaveFullNames(t *testing.T) {
	for line, want := range map[string]string{
		"--config-dir /etc/nodeos -d /data": "config-dir=/etc/nodeos data-dir=/data",
		"-d/data --config=my.ini -e -x":     "data-dir=/data config=my.ini enable-stale-production= pause-on-startup=",
		"-ep alpha beta --plugin=a b --plugin c": "enable-stale-production= producer-name=alpha producer-name=beta " +
			"plugin=a plugin=b plugin=c",
		"--data-d x --config-d y":                   "data-dir=x config-dir=y",
		"--snapshot s.bin --http-server-address :1": "snapshot=s.bin http-server-address=:1",
	} {
		var got []string
		for _, s := range Parse(strings.Fields(line)).Settings() {
			got = append(got, s.Key+"="+s.Value)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s, want %s", line, strings.Join(got, " "), want)
		}
	}
}
