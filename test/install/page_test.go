package install

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// chapter has the commands of one chapter of a page, by section ("3."), in the page's order.
type chapter struct {
	t      *testing.T
	name   string
	blocks map[string][]block
}

type block struct {
	kind, code string
	used       bool
}

var (
	section = regexp.MustCompile(`^### ([0-9.]+ )?(.*)`)
	fence   = regexp.MustCompile("^ *```(.*)")
)

// introduction stands for the heading of the text before the first chapter.
const introduction = "introduction"

// read returns the chapter of a page in docs whose heading begins so.
func read(t *testing.T, page, heading string) *chapter {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	c := &chapter{t, page + ", " + heading, map[string][]block{}}
	inside, name, open := heading == introduction, "", false
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\n")
		f := fence.FindStringSubmatch(line)
		list := c.blocks[name]
		switch {
		case !open && strings.HasPrefix(line, "## "):
			inside, name = strings.HasPrefix(line, heading), ""
		case !inside:
		case open && f != nil:
			open = false
		case open:
			list[len(list)-1].code += strings.TrimPrefix(line, "   ") + "\n"
		case f != nil:
			open = true
			c.blocks[name] = append(list, block{kind: f[1]})
		default:
			if s := section.FindStringSubmatch(line); s != nil {
				if name = strings.TrimSpace(s[1]); name == "" {
					name = s[2]
				}
			}
		}
	}
	if len(c.blocks) == 0 {
		t.Fatalf("%s has no commands", c.name)
	}
	return c
}

// take returns block i of a section. The replacements, old and new in pairs, put in the names that a reader would.
func (c *chapter) take(section string, i int, replace ...string) string {
	c.t.Helper()
	list := c.blocks[section]
	if i >= len(list) {
		c.t.Fatalf("%s, section %q has %d blocks of commands, and this test wants number %d", c.name, section, len(list), i+1)
	}
	list[i].used = true
	return strings.TrimSpace(strings.NewReplacer(replace...).Replace(list[i].code))
}

// complete checks that the test has used every block.
func (c *chapter) complete() {
	c.t.Helper()
	for section, list := range c.blocks {
		for _, b := range list {
			if !b.used {
				c.t.Errorf("%s, section %q has commands that nothing tested:\n%s", c.name, section, b.code)
			}
		}
	}
}
