package docs

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const examplesHead = `
The examples use this shell function. Replace the IDs with your own, and the token if a request needs the admin role.

` + "```sh" + `
api() {
  curl -sS --fail-with-body --cacert ca.pem --oauth2-bearer "$(cat operate.token)" \
    -X "$1" "https://bp1.example.org:9080$2" ${3:+-H 'Content-Type: application/json' -d "$3"}
}
` + "```\n"

// exampleIDs has an ID for the placeholder after each part of a path.
var exampleIDs = map[string]string{
	"members": "m2", "backups": "20260101-0304-a", "plans": "snapshots", "jobs": "claim", "operations": "812", "tokens": "ID",
}

var idInPath = regexp.MustCompile(`(\w+)/\{id\}`)

// bodySchema returns the schema of a request's JSON body. It has no keys if there is none.
func (s spec) bodySchema(op object) object {
	return s.follow(s.follow(op.object("requestBody")).object("content").object("application/json").object("schema"))
}

// requiredFields returns the names in a schema's "required".
func requiredFields(schema object) (names []string) {
	if n := schema.values["required"]; n != nil {
		for _, name := range n.Content {
			names = append(names, name.Value)
		}
	}
	return names
}

// example writes a request that changes something, and names the fields that it must have.
func (s spec) example(b *strings.Builder, title string, op object) {
	request := idInPath.ReplaceAllStringFunc(title, func(part string) string {
		kind, _, _ := strings.Cut(part, "/")
		return kind + "/" + exampleIDs[kind]
	})
	schema := s.bodySchema(op)
	if example := schema.values["example"]; example != nil {
		request += " '" + orderedJSON(example) + "'"
	}
	fmt.Fprintf(b, "\n```sh\napi %s\n```\n", request)
	if names := requiredFields(schema); len(names) > 0 {
		fmt.Fprintf(b, "\nRequired: `%s`.\n", strings.Join(names, "`, `"))
	}
}

// orderedJSON encodes a mapping with its keys in their order.
func orderedJSON(n *yaml.Node) string {
	o := objectOf(n)
	var fields []string
	for _, key := range o.keys {
		var value any
		_ = o.values[key].Decode(&value) // any node decodes
		text, _ := json.Marshal(value)   //nolint:errchkjson // the examples are JSON
		fields = append(fields, fmt.Sprintf("%q: %s", key, text))
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

func TestEveryBodyHasAValidExample(t *testing.T) {
	s := readSpec(t)
	paths := s.object.object("paths")
	for _, path := range paths.keys {
		for _, method := range methods {
			schema := s.bodySchema(paths.object(path).object(method))
			if len(schema.keys) == 0 {
				continue
			}
			if schema.values["example"] == nil {
				t.Errorf("%s %s has no example", method, path)
			}
			example := schema.object("example")
			for _, name := range requiredFields(schema) {
				if !slices.Contains(example.keys, name) {
					t.Errorf("the example of %s %s lacks %q", method, path, name)
				}
			}
			for _, name := range example.keys {
				if !slices.Contains(schema.object("properties").keys, name) {
					t.Errorf("the example of %s %s has the unknown field %q", method, path, name)
				}
			}
		}
	}
}
