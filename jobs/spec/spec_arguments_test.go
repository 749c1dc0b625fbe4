package spec

import (
	"fmt"
	"slices"
	"testing"
)

func TestAnArgumentKeepsItsText(t *testing.T) {
	for word, want := range map[string]string{
		"./report.py":                        "/jobs/report.py",
		"./site/":                            "/jobs/site/",
		"./site/.":                           "/jobs/site/.",
		"./price.sh https://example.com/v1/": "/jobs/price.sh https://example.com/v1/",
		"./copy.sh a/../b":                   "/jobs/copy.sh a/../b",
		"./":                                 "./",
		"site//":                             "site//",
	} {
		c := mustParse(t, fmt.Sprintf("[command]\nrun = ['./tool', %[1]q]\nremove = ['./tool', %[1]q]\n", word)).Command
		if argv := []string{"/jobs/tool", want}; !slices.Equal(c.Run, argv) || !slices.Equal(c.Remove, argv) {
			t.Errorf("%q: got %q and %q, want %q", word, c.Run, c.Remove, argv)
		}
	}
}

// Releases that cleaned arguments as paths compute this digest. With another, members would disagree during an upgrade.
func TestTheDigestOfAnArgumentStaysTheSame(t *testing.T) {
	job := mustParse(t, "[command]\nrun = ['rsync', './site/', './price.sh https://example.com/']\n")
	if want := "b6acab85ccc34d97"; job.Digest != want {
		t.Errorf("got %s, want %s", job.Digest, want)
	}
}
