package config

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/cluster/sharedconf"
	"roundtable/internal/textutil"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/config.md anew")

// reference is where the operators read the keys.
var reference = filepath.Join("..", "docs", "reference", "config.md")

const referenceHead = `# Configuration: config.toml

<!-- Written by: go test ./config -run Reference -rewrite. Change the comments in config/config.go instead. -->

` + "`roundtable init`" + ` creates the file in the home.

- Environment variables named ` + "`ROUNDTABLE_SECTION_KEY`" + ` override the file.
  Write a list as ` + "`a:9060,b:9060`" + `.
- Unknown keys are errors. All errors are reported together, each with a hint.
- Paths are relative to the home; in flags, to the current folder; and in an ` + "`env_file`" + `, to that file's folder.
- Durations are written ` + "`300ms`, `1h30m`, `30d`" + `, and sizes ` + "`20MiB`, `500GB`" + `.
- A changed file is validated as a whole. The *change* column says when a change takes effect:
  - ` + "`live`" + `: immediately.
  - ` + "`node`" + `: when the node next starts. A [rollout](../operate.md#change-nodeos-configuration) restarts it.
  - ` + "`manager`" + `: after ` + "`roundtable reload`" + `, which keeps nodeos running. Until then, the member has a warning.
- A setting that cannot take effect is [refused](../operate.md#change-configtoml), such as a key that this member's role
  never reads, or one of a feature whose switch is missing. A key may always repeat its default.
- Secrets go in separate files.
`

// TestReference holds docs/reference/config.md to the keys, defaults and comments of this package.
func TestReference(t *testing.T) {
	want := referenceText(t)
	if *rewrite {
		if err := os.WriteFile(reference, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(reference)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(want, string(have)); d != "" {
		t.Errorf("docs/reference/config.md is not what the code says (go test ./config -run Reference -rewrite):\n%s", d)
	}
}

// referenceText is the page: a table for each section, in the order of the structs.
func referenceText(t *testing.T) string {
	t.Helper()
	said := structComments(t)
	var b strings.Builder
	b.WriteString(referenceHead)
	section, tables := "-", ""
	for _, f := range Default().fields() {
		in, name, nested := strings.Cut(f.key, ".")
		if !nested {
			in, name = "", in
		}
		owner := sectionType(in)
		if in != section {
			b.WriteString(tables)
			section, tables = in, ""
			heading, about := "## ["+in+"]", said[owner.Name()]
			if in == "" {
				heading, about = "## Top level", "These keys come before the first section."
			}
			fmt.Fprintf(&b, "\n%s\n\n%s\n\n| key | value | default | change | meaning |\n|---|---|---|---|---|\n", heading, about)
		}
		if of, ok := tableEntryType(f.value.Type()); ok {
			tables = tableText(t, f, of, said)
		}
		meaning, byDefault := meanings(t, said, owner, f)
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", name, kindWords(t, f), byDefault, f.class, meaning)
	}
	return b.String() + tables + sharedText() + credentials
}

const sharedHead = `
## Shared settings

Members compare these settings, and ` + "`roundtable home import`" + `
[copies them](../operate.md#copy-settings-to-another-host). For a key that names a file, the content counts and the
path does not. Keys in parentheses are copied, but may differ. Credentials and job keys may differ while they work.

| group | subject | keys |
|---|---|---|
`

// sharedText lists the keys that have the tag "shared".
func sharedText() string {
	keys := map[string][]string{
		sharedconf.JobFiles.Tag(): {"the job files and scripts in `jobs.dir`"},
		sharedconf.JobKeys.Tag():  {"the key files that jobs name"},
	}
	var collect func(reflect.Type, string)
	collect = func(owner reflect.Type, prefix string) {
		for f := range owner.Fields() {
			key := prefix + f.Tag.Get("toml")
			topic, loose := strings.CutSuffix(f.Tag.Get("shared"), ",loose")
			switch entry, isTable := tableEntryType(f.Type); {
			case isTable:
				collect(entry, "")
			case f.Type.Kind() == reflect.Struct:
				collect(f.Type, key+".")
			case loose:
				keys[topic] = append(keys[topic], "(`"+key+"`)")
			default:
				keys[topic] = append(keys[topic], "`"+key+"`")
			}
		}
	}
	collect(reflect.TypeFor[Config](), "")
	var b strings.Builder
	for topic := range sharedconf.NumTopics {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", topic.Group(), topic, strings.Join(keys[topic.Tag()], ", "))
	}
	return sharedHead + b.String()
}

const credentials = `
## Backup credentials

Credentials come from the manager's environment, the cloud provider's files, or ` + "`env_file`" + `, which takes these variables:

| store | variables |
|---|---|
| ` + "`s3://`" + ` | ` + "`AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY`, `AWS_SESSION_TOKEN`" + ` |
| with a web identity | ` + "`AWS_ROLE_ARN`, `AWS_WEB_IDENTITY_TOKEN_FILE`, `AWS_ROLE_SESSION_NAME`, `AWS_ENDPOINT_URL_STS`" + ` |
| from shared files | ` + "`AWS_PROFILE`, `AWS_SHARED_CREDENTIALS_FILE`, `AWS_CONFIG_FILE`" + ` |
| also | ` + "`AWS_REGION`, `AWS_ENDPOINT_URL_S3`, `AWS_REQUEST_CHECKSUM_CALCULATION`, `AWS_RESPONSE_CHECKSUM_VALIDATION`, `AWS_USE_DUALSTACK_ENDPOINT`, `AWS_USE_FIPS_ENDPOINT`, `AWS_EC2_METADATA_DISABLED`, `AWS_CA_BUNDLE`" + ` |
| ` + "`gs://`" + ` | ` + "`GOOGLE_APPLICATION_CREDENTIALS`, `GOOGLE_CLOUD_UNIVERSE_DOMAIN`" + ` |
| ` + "`azblob://`" + ` | ` + "`AZURE_STORAGE_ACCOUNT` with `AZURE_STORAGE_KEY` or `AZURE_STORAGE_SAS_TOKEN`; or `AZURE_STORAGE_CONNECTION_STRING`" + ` |
| with a service principal | ` + "`AZURE_TENANT_ID`, `AZURE_CLIENT_ID`, and `AZURE_CLIENT_SECRET` or `AZURE_CLIENT_CERTIFICATE_PATH` (`AZURE_CLIENT_CERTIFICATE_PASSWORD`, `AZURE_CLIENT_SEND_CERTIFICATE_CHAIN`)" + ` |
| with a workload or managed identity | ` + "`AZURE_TENANT_ID`, `AZURE_CLIENT_ID`, `AZURE_FEDERATED_TOKEN_FILE`" + ` |
| in another Azure cloud | ` + "`AZURE_AUTHORITY_HOST`, `AZURE_STORAGE_DOMAIN`" + ` |
| all | ` + "`SSL_CERT_FILE`: a private CA certificate" + ` |
`

// tableText is a section of its own for the entries of a table.
func tableText(t *testing.T, f field, of reflect.Type, said map[string]string) string {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "\n### [%s.NAME]\n\n%s Changes are `%s`. "+
		"The environment cannot override a single key: `%s` sets all entries, as TOML.\n\n"+
		"| key | value | default | meaning |\n|---|---|---|---|\n",
		f.key, said[of.Name()], f.class, env(f.key))
	for _, in := range f.entryFields("") {
		meaning, byDefault := meanings(t, said, of, in)
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", names([]field{in})[0], kindWords(t, in), byDefault, meaning)
	}
	return b.String()
}

// meanings are what a key's comment says: what it is, and its default.
func meanings(t *testing.T, said map[string]string, owner reflect.Type, f field) (meaning, byDefault string) {
	t.Helper()
	if meaning = said[owner.Name()+"."+names([]field{f})[0]]; meaning == "" {
		t.Errorf("%s has no comment: the reference is made of it", f.key)
	}
	meaning, byDefault, _ = strings.Cut(strings.ReplaceAll(meaning, "|", `\|`), "; default: ")
	if byDefault == "" {
		byDefault = defaultWords(f)
		if d, ok := f.value.Interface().(Duration); ok {
			byDefault = strings.Replace(byDefault, d.String(), textutil.FormatExactDuration(d.D()), 1)
		}
	}
	return meaning, byDefault
}

// sectionType is the struct of a section; that of the whole for "".
func sectionType(section string) reflect.Type {
	whole := reflect.TypeFor[Config]()
	for i := range whole.NumField() {
		if section != "" && whole.Field(i).Tag.Get("toml") == section {
			return whole.Field(i).Type
		}
	}
	return whole
}

func kindWords(t *testing.T, f field) string {
	t.Helper()
	switch f.value.Interface().(type) {
	case Duration:
		return "duration"
	case Size:
		return "size"
	case CPUs:
		return "number or string"
	case map[string]Repository:
		return "table of sections"
	case string:
		return "string"
	case bool:
		return "boolean"
	case int:
		return "number"
	case []string:
		return "string list"
	case map[string]string:
		return "string table"
	}
	t.Errorf("%s: no words for a %s", f.key, f.value.Type())
	return ""
}

func defaultWords(f field) string {
	if _, ok := f.value.Interface().(Size); ok && f.value.IsZero() || f.value.IsZero() && f.value.Kind() != reflect.Bool && f.value.Kind() != reflect.Int {
		return ""
	}
	return fmt.Sprintf("`%v`", f.value.Interface())
}

// structComments reads what the package's source says: by "Type" the doc comment of a struct without its name, by
// "Type.key" the comment of a field.
func structComments(t *testing.T) map[string]string {
	t.Helper()
	said := map[string]string{}
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range parsed.Decls {
			g, ok := d.(*ast.GenDecl)
			if !ok || g.Tok != token.TYPE {
				continue
			}
			for _, spec := range g.Specs {
				s := spec.(*ast.TypeSpec)
				if body, ok := s.Type.(*ast.StructType); ok {
					said[s.Name.Name] = sentence(strings.TrimPrefix(strings.TrimPrefix(g.Doc.Text(), s.Name.Name+" "), "is "))
					fieldComments(said, s.Name.Name, body)
				}
			}
		}
	}
	return said
}

func fieldComments(said map[string]string, owner string, body *ast.StructType) {
	for _, f := range body.Fields.List {
		if f.Tag == nil {
			continue
		}
		tag, err := strconv.Unquote(f.Tag.Value)
		if err != nil {
			continue
		}
		said[owner+"."+reflect.StructTag(tag).Get("toml")] = oneLine(f.Doc.Text() + " " + f.Comment.Text())
	}
}

func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

func sentence(s string) string {
	s = oneLine(s)
	return strings.ToUpper(s[:1]) + s[1:]
}
