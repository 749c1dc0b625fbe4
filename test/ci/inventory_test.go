package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// findIn returns the inventory of a tree with one test file in each of the given folders.
func findIn(t *testing.T, files map[string]string) (inventory, error) {
	t.Helper()
	root := t.TempDir()
	for pkg, text := range files {
		write(t, filepath.Join(root, pkg, "a_test.go"), "package a\n"+text)
	}
	return findTests(root)
}

func TestFoldersAndMarksDecideThePlan(t *testing.T) {
	tests, err := findIn(t, map[string]string{
		"a": `func TestPlain(t *testing.T) {}
			func TestSmall(t *testing.T) { t.Attr("ci", "fast again") }
			func TestLarge(t *testing.T) { t.Attr("ci", "fast"); t.Attr("clusters", "3") }
			func TestLong(t *testing.T) { t.Attr("ci", "fast long") }
			func TestAlone(t *testing.T) { t.Attr("clusters", "all") }`,
		"b": `func TestOther(t *testing.T) { t.Attr("ci", "fast") }`,
	})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, p := range plan([]suite{
		{"rest", []step{{clusters: 7, tests: []selection{{packages: "..."}}}}},
		{"fast", []step{{clusters: 6, tests: []selection{{packages: "b a", mark: "fast"}}}}},
		{"again", []step{{extra: true, clusters: 7, tests: []selection{{packages: "a", mark: "again", clusters: 2}}}}},
	}, tests) {
		for _, test := range p.all() {
			got = append(got, fmt.Sprint(p.suite, " ", test.name, " ", p.places(0, test)))
		}
	}
	const want = "rest TestAlone 7, rest TestPlain 1, " +
		"fast TestLong 1, fast TestLarge 3, fast TestOther 1, fast TestSmall 1, again TestSmall 2"
	if got := strings.Join(got, ", "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnAttributeThatTheRunnerCannotReadIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		`func helper(t *testing.T) { t.Attr("ci", "safety") }`:    "in the test function itself",
		`func TestA(t *testing.T) { t.Attr("ci", mark) }`:         "string literal",
		`func TestA(t *testing.T) { t.Attr("clusters", "many") }`: "positive number",
		`func TestA(t *testing.T) { t.Attr("clusters", "0") }`:    "positive number",
	} {
		if _, err := findIn(t, map[string]string{"a": text}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got the error %v, want one with %q", text, err, want)
		}
	}
}

func TestEveryPackageThatTakesASeedGetsFreshOnes(t *testing.T) {
	tests, err := findIn(t, map[string]string{
		"a": `import "pgregory.net/rapid"; func TestA(t *testing.T) {}`,
		"b": `func draw(t *testing.T) { kit.Seed(t) }; func TestB(t *testing.T) {}`,
		"c": `func TestC(t *testing.T) { kit.ReadFile(t, "seed") }`,
	})
	if err != nil {
		t.Fatal(err)
	}
	got := selection{packages: "...", mark: randomMark}.among(tests)
	if want := "[a TestA b TestB]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
