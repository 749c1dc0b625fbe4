package fsm

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

func TestEveryStepHasARow(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	constant := regexp.MustCompile(`(?m)^\s+Step[A-Z]\w* += "([^"]+)"`)
	var want []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range constant.FindAllStringSubmatch(string(text), -1) {
			want = append(want, match[1])
		}
	}
	slices.Sort(want)
	if got := slices.Sorted(maps.Keys(stepTraits)); !slices.Equal(got, want) {
		t.Errorf("got rows for %q, want %q", got, want)
	}
}
