package docs

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const (
	rulesPage = "docs/design/lease.md"
	facts     = "docs/design/nodeos.md"
)

// passage is a comment or a page, joined into one line.
type passage struct {
	file string // relative to the module
	line int
	text string
}

// read returns all comments and pages, and the files of the repository.
var read = sync.OnceValues(func() (all []passage, files map[string]bool) {
	files = map[string]bool{}
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if n := d.Name(); name != root && (strings.HasPrefix(n, ".") || n == "bin") {
				return filepath.SkipDir
			}
			return nil
		}
		rel, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		rel = filepath.ToSlash(rel)
		files[rel] = true
		switch path.Ext(rel) {
		case ".md":
			text, err := os.ReadFile(name)
			all = append(all, passage{rel, 1, oneLine(referencesLink.ReplaceAllString(string(text), ""))})
			return err
		case ".go":
			set := token.NewFileSet()
			f, err := parser.ParseFile(set, name, nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			for _, c := range f.Comments {
				all = append(all, passage{rel, set.Position(c.Pos()).Line, oneLine(c.Text())})
			}
		}
		return nil
	})
	if err != nil {
		panic(err)
	}
	return all, files
})

// referencesLink matches a link on a page; test/docs follows them.
var referencesLink = regexp.MustCompile(`\[[^\]]*\]\([^)]*\)`)

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// defined returns the names that a page defines, each once.
func defined(t *testing.T, page string, entry *regexp.Regexp) map[string]bool {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, m := range entry.FindAllStringSubmatch(string(text), -1) {
		if names[m[1]] {
			t.Errorf("%s defines %s twice", page, m[1])
		}
		names[m[1]] = true
	}
	if len(names) < 10 {
		t.Fatalf("%s defines only %d names", page, len(names))
	}
	return names
}

var (
	ruleEntry = regexp.MustCompile(`(?m)^- \*\*\[([SL]\d+)\] `)
	ruleCited = regexp.MustCompile(`\b[SL]\d+\b`)
	ruleTags  = regexp.MustCompile(`\[[SL]\d+(, [SL]\d+)*\]`)
	factEntry = regexp.MustCompile(`(?m)^- \*\*(\d+)\*\* `)
	factCited = regexp.MustCompile(`(?i)\bfacts? \d+((,| and| to) \d+)*`)
	numbers   = regexp.MustCompile(`(to )?(\d+)`)
)

// TestRules: each tag such as [S1] is a rule of the lease, and each rule is cited in code.
func TestRules(t *testing.T) {
	known, cited := defined(t, rulesPage, ruleEntry), map[string]bool{}
	all, _ := read()
	for _, p := range all {
		for _, tags := range ruleTags.FindAllString(p.text, -1) {
			for _, tag := range ruleCited.FindAllString(tags, -1) {
				cited[tag] = cited[tag] || path.Ext(p.file) == ".go"
				if !known[tag] {
					t.Errorf("%s:%d: %s has no rule [%s]", p.file, p.line, rulesPage, tag)
				}
			}
		}
	}
	for tag := range known {
		if !cited[tag] {
			t.Errorf("no comment cites [%s]", tag)
		}
	}
}

// TestFacts: each "fact N" exists in the list about nodeos.
func TestFacts(t *testing.T) {
	known, found := defined(t, facts, factEntry), 0
	all, _ := read()
	for _, p := range all {
		for _, cited := range factCited.FindAllString(p.text, -1) {
			last := 0
			for _, m := range numbers.FindAllStringSubmatch(cited, -1) {
				n, err := strconv.Atoi(m[2])
				if err != nil {
					t.Fatal(err)
				}
				first := n
				if m[1] != "" { // facts 1 to 3
					first = last + 1
				}
				for last = first; last <= n; last++ {
					if found++; !known[strconv.Itoa(last)] {
						t.Errorf("%s:%d: %s has no fact %d", p.file, p.line, facts, last)
					}
				}
				last = n
			}
		}
	}
	if found < 50 {
		t.Errorf("only %d cited facts were found", found)
	}
}

var fileNamed = regexp.MustCompile(`[\w./-]*\w\.(md|go)\b`)

// TestFiles: each named page and source file exists.
func TestFiles(t *testing.T) {
	all, files := read()
	for _, p := range all {
		for _, name := range fileNamed.FindAllString(p.text, -1) {
			if strings.Contains(p.text, "<!-- tested: "+path.Base(name)+" -->") {
				continue // the page has the file's text
			}
			// A name without a folder refers to the same folder. The links in messages begin at the manual's root.
			isLink := strings.Contains(p.text, `"link": "`+name) || strings.Contains(p.text, "manual.html?"+name)
			inMessage := isLink && files[path.Join("docs", name)]
			if !inMessage && !files[path.Clean(name)] && !files[path.Join(path.Dir(p.file), name)] {
				t.Errorf("%s:%d: there is no %s", p.file, p.line, name)
			}
		}
	}
}
