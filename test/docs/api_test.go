package docs

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

var rewrite = flag.Bool("rewrite", false, "write the generated pages of docs/reference anew")

const (
	contract  = "api/openapi.yaml"
	reference = "docs/reference/api.md"
)

// object is a mapping of the API description that keeps the order of its keys.
type object struct {
	keys   []string
	values map[string]*yaml.Node
}

func objectOf(n *yaml.Node) object {
	o := object{values: map[string]*yaml.Node{}}
	for i := 0; n != nil && n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		o.keys = append(o.keys, n.Content[i].Value)
		o.values[n.Content[i].Value] = n.Content[i+1]
	}
	return o
}

func (o object) object(key string) object { return objectOf(o.values[key]) }

func (o object) text(key string) string {
	if n := o.values[key]; n != nil && n.Kind == yaml.ScalarNode {
		return strings.Join(strings.Fields(n.Value), " ")
	}
	return ""
}

// paragraphs formats a longer text for the page.
func (o object) paragraphs(key string) string {
	n := o.values[key]
	if n == nil {
		return ""
	}
	var list []string
	for p := range strings.SplitSeq(n.Value, "\n\n") {
		list = append(list, strings.TrimSpace(p))
	}
	return strings.Join(list, "\n\n")
}

func (o object) list(key string) (list []object) {
	if n := o.values[key]; n != nil {
		for _, e := range n.Content {
			list = append(list, objectOf(e))
		}
	}
	return list
}

// spec is the complete API description.
type spec struct{ object }

func readSpec(t *testing.T) spec {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(root, contract))
	if err != nil {
		t.Fatal(err)
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(content, &doc); err != nil {
		t.Fatal(err)
	}
	return spec{objectOf(doc.Content[0])}
}

// follow resolves a $ref within the file.
func (s spec) follow(o object) object {
	ref, ok := strings.CutPrefix(o.text("$ref"), "#/")
	if !ok {
		return o
	}
	at := s.object
	for part := range strings.SplitSeq(ref, "/") {
		at = at.object(part)
	}
	return at
}

// name is the last part of a $ref, or "".
func name(o object) string {
	ref := o.text("$ref")
	return ref[strings.LastIndexByte(ref, '/')+1:]
}

var methods = []string{"get", "post", "put", "patch", "delete"}

// TestAPIReference compares docs/reference/api.md with the API description.
func TestAPIReference(t *testing.T) { checkGenerated(t, reference, apiText(readSpec(t))) }

// checkGenerated compares a generated page with what it should be, or writes it.
func checkGenerated(t *testing.T, file, want string) {
	t.Helper()
	if *rewrite {
		if err := os.WriteFile(filepath.Join(root, file), []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(want, string(have)); d != "" {
		t.Errorf("%s is out of date (go test ./test/docs -run %s -rewrite):\n%s", file, t.Name(), d)
	}
}

const apiHead = `# The HTTP API

<!-- Written by: go test ./test/docs -run APIReference -rewrite. Change api/openapi.yaml instead. -->

This page lists all requests and the less obvious fields. The full specification is ` + "`api/openapi.yaml` (`GET /openapi.yaml`)" + `.
See also [errors](errors.md) and [tokens and roles](../security.md#access-to-the-api). Go programs can use the package api/client.

`

// known are the descriptions that the page has already given: each is printed once.
type known map[string]bool

func (k known) first(what string) bool {
	defer func() { k[what] = true }()
	return !k[what]
}

func apiText(s spec) string {
	var b strings.Builder
	b.WriteString(apiHead)
	if about := s.object.object("info").paragraphs("description"); about != "" {
		b.WriteString(about + "\n")
	}
	b.WriteString("\n## Requests\n\nEach has the role that it needs, and the parameters that no earlier one has explained.\n")
	b.WriteString(examplesHead)
	told := known{}
	paths := s.object.object("paths")
	for _, path := range paths.keys {
		all := paths.object(path)
		for _, m := range methods {
			if slices.Contains(all.keys, m) {
				s.operation(&b, strings.ToUpper(m)+" "+path, all.object(m), all, told)
			}
		}
	}
	b.WriteString("\n## Fields\n\nThese are the objects in requests and responses, without the fields that their names explain.\n")
	schemas := s.object.object("components").object("schemas")
	for _, n := range schemas.keys {
		var fields strings.Builder
		s.schema(&fields, schemas.object(n), told)
		if strings.HasSuffix(fields.String(), "\n\n") { // a description alone would not say what the object has
			fields.WriteString(s.fieldNames(schemas.object(n)))
		}
		if fields.Len() > 0 {
			fmt.Fprintf(&b, "\n### <a id=\"shape-%s\"></a>%s\n\n%s", strings.ToLower(n), n, fields.String())
		}
	}
	return b.String()
}

// operation is a request with its role, what it does, and the parameters and fields that no earlier one had.
func (s spec) operation(b *strings.Builder, title string, op, all object, told known) {
	role := op.text("x-role")
	if role == "" {
		role = "none"
	}
	fmt.Fprintf(b, "\n### %s\n\n%s. Role: %s.", title, strings.TrimSuffix(op.text("summary"), "."), role)
	if about := op.paragraphs("description"); about != "" && told.first(about) {
		fmt.Fprintf(b, " %s", about)
	}
	b.WriteString("\n")
	if !strings.HasPrefix(title, "GET ") {
		s.example(b, title, op)
	}
	var rows strings.Builder
	for _, p := range append(all.list("parameters"), op.list("parameters")...) {
		p = s.follow(p)
		if about := p.text("description"); about != "" && told.first(p.text("name")+about) {
			fmt.Fprintf(&rows, "- `%s`: %s\n", p.text("name"), about)
		}
	}
	if body := s.follow(op.object("requestBody")); len(body.keys) > 0 {
		if schema := body.object("content").object("application/json").object("schema"); name(schema) == "" {
			s.schema(&rows, schema, told)
		}
	}
	if rows.Len() > 0 {
		b.WriteString("\n" + rows.String())
	}
}

// schema lists the fields of an object that have a description.
func (s spec) schema(b *strings.Builder, o object, told known) {
	if about := o.paragraphs("description"); about != "" && told.first(about) {
		fmt.Fprintf(b, "%s\n\n", about)
	}
	for _, f := range s.fields(o) {
		if about := f.schema.text("description"); len(strings.Fields(about)) > 9 && told.first(f.name+about) { // shorter ones say what the name says
			fmt.Fprintf(b, "- `%s`: %s\n", f.name, about)
		}
	}
}

// fieldNames returns a line with the names of an object's fields, or "" if it has none.
func (s spec) fieldNames(o object) string {
	var names []string
	for _, f := range s.fields(o) {
		names = append(names, "`"+f.name+"`")
	}
	if len(names) == 0 {
		return ""
	}
	return "Fields: " + strings.Join(names, ", ") + "\n"
}

type namedSchema struct {
	name   string
	schema object
}

// fields returns the fields of an object and of its parts.
func (s spec) fields(o object) (list []namedSchema) {
	o = s.follow(o)
	for _, part := range o.list("allOf") {
		list = append(list, s.fields(part)...)
	}
	properties := o.object("properties")
	for _, p := range properties.keys {
		list = append(list, namedSchema{p, properties.object(p)})
	}
	return list
}

var request = regexp.MustCompile(`\b(GET|POST|PUT|PATCH|DELETE) (/[a-z][a-zA-Z0-9/:{}._-]*)`)

// TestRequestsExist looks up every request named in the documentation in the API description.
func TestRequestsExist(t *testing.T) {
	paths := readSpec(t).object.object("paths")
	known := map[string]bool{}
	variable := regexp.MustCompile(`\{[^}]*\}|:[a-z]+`)
	for _, p := range paths.keys {
		for _, m := range paths.object(p).keys {
			known[strings.ToUpper(m)+" "+variable.ReplaceAllString(p, "*")] = true
		}
	}
	found := 0
	for _, p := range pages(t) {
		if p.file == reference {
			continue
		}
		for i, line := range p.lines {
			for _, m := range request.FindAllStringSubmatch(line, -1) {
				found++
				path := strings.TrimRight(m[2], "./")
				if strings.HasPrefix(path, "/v1/") || strings.HasPrefix(path, "/health") { // nodeos' requests, and the paths for single checks
					continue
				}
				if !known[m[1]+" "+variable.ReplaceAllString(path, "*")] {
					t.Errorf("%s:%d: %s is not in %s", p.file, i+1, m[0], contract)
				}
			}
		}
	}
	if found < 3 {
		t.Errorf("only %d requests were found", found)
	}
}
