package fsutil

import (
	"errors"
	"os"
	"testing"
)

func TestExists(t *testing.T) {
	root := t.TempDir()
	err := errors.Join(
		os.WriteFile(root+"/file", nil, 0o600),
		os.Symlink("nothing", root+"/dangling"),
		os.Symlink("loop", root+"/loop"),
	)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name             string
		present, missing bool // neither, if it is unknown
	}{
		{name: ".", present: true},
		{name: "file", present: true},
		{name: "dangling", present: true},
		{name: "nothing", missing: true},
		{name: "nothing/below", missing: true},
		{name: "file/below", missing: true},
		{name: "loop/below"},
	} {
		path := root + "/" + c.name
		unknown := !c.present && !c.missing
		if found, err := Exists(path); found != c.present || (err != nil) != unknown {
			t.Errorf("Exists(%q) = %v, %v", c.name, found, err)
		}
		if got := IsPresent(path); got != c.present {
			t.Errorf("IsPresent(%q) = %v", c.name, got)
		}
		if got := IsMissing(path); got != c.missing {
			t.Errorf("IsMissing(%q) = %v", c.name, got)
		}
	}
}
