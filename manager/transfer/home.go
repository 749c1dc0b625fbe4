package transfer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"roundtable/backup/store"
	"roundtable/chain/k1"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
)

// reservedNames matches the fixed names that the manager uses in a home. See docs/reference/files.md.
var reservedNames = regexp.MustCompile(`^(config\.toml|finalizer-key\.ini|keys\.retained-.*|found|current|init\.\w+|` +
	`snapshot\.bin|manager\.lock|\w+\.sock|raft(\..*)?|backup/swap\.json|` +
	`halted|attached\.invitation|tls/previous\.key|` +
	`finalizer-checks|replaced|jobs|log|reader|versions|downloads|configs|configmap|` +
	`(finalizer|logging|votes|timeline|attached|tokens|joined|configured|notified|synced)\.json)(/|$)`)

// usedBy returns what uses a path in the home: "the manager", the key of a selected setting, or "" if nothing does.
func usedBy(c *config.Config, path string, selected func(config.SharedField) bool) string {
	if name, _ := fsutil.Inside(c.Manager.Home, path); reservedNames.MatchString(name) {
		return "the manager"
	}
	for _, f := range config.SharedFields(c) {
		if f.Value.Kind() != reflect.String || !selected(f) {
			continue
		}
		_, containsHome := fsutil.Inside(f.Value.String(), c.Manager.Home)
		if _, contains := fsutil.Inside(f.Value.String(), path); contains && !containsHome {
			return f.Key
		}
	}
	return ""
}

// InUse reports whether the manager or its configuration refers to a file in the home.
func InUse(c *config.Config, path string) bool {
	path, _ = fsutil.Abs(path) // an empty path is unused
	isPath := func(other string) bool { return fsutil.SamePath(other, path) }
	for _, r := range c.Backup.Repositories {
		if slices.ContainsFunc(filesReferencedBy(r.EnvFile), isPath) {
			return true
		}
	}
	namesPath := func(arg string) bool {
		_, value, _ := strings.Cut(arg, "=")
		return strings.HasSuffix(arg, path) || isPath(arg) || isPath(value)
	}
	return usedBy(c, path, func(config.SharedField) bool { return true }) != "" ||
		slices.ContainsFunc(c.Node.Args, namesPath)
}

// filesReferencedBy returns the files that an env_file refers to, such as a service account's key.
func filesReferencedBy(envFile string) (paths []string) {
	pairs, _ := store.ReadEnv(envFile) // config validation reports errors
	for _, pair := range pairs {
		_, value, _ := strings.Cut(pair, "=")
		if info, err := os.Stat(value); err == nil && info.Mode().IsRegular() && filepath.IsAbs(value) {
			paths = append(paths, filepath.Clean(value))
		}
	}
	return paths
}

// literal returns a setting's value as TOML.
func literal(f config.SharedField) json.RawMessage {
	if f.Value.Kind() == reflect.Slice && f.Value.Len() == 0 {
		return json.RawMessage("[]")
	}
	var b bytes.Buffer
	_ = newEncoder(&b).Encode(f.Value.Interface()) //nolint:errchkjson // the types of the configuration always encode
	return bytes.TrimSpace(b.Bytes())
}

// parseAsWritten returns the settings from config.toml and the environment, indexed by key, without resolving paths or
// deriving defaults.
func parseAsWritten(file string, text []byte) (map[string]config.SharedField, error) {
	c, err := config.Parse(file, text, os.Environ(), nil)
	if err != nil {
		return nil, err
	}
	return config.SharedFieldsByKey(c), nil
}

var (
	privateKeyPattern = regexp.MustCompile(`PVT_K1_\w+|5\w{50}\b`) // a key may follow a letter, as in \n
	blsKeyPattern     = regexp.MustCompile(`PVT_BLS_[\w+/-]{20}`)
	pemKeyPattern     = regexp.MustCompile(`(?s)BEGIN [A-Z ]*PRIVATE KEY-----.+?-----END`)
)

// hostKeys recognizes keys that must never leave a host. It matches by content, so file names do not matter.
type hostKeys struct {
	signing      []k1.PublicKey
	descriptions map[string]string // indexed by the key's text
}

func readHostKeys(c *config.Config) hostKeys {
	keys := hostKeys{descriptions: map[string]string{}}
	signer := cmp.Or(c.Signer.KeyFile, filepath.Join(c.Manager.Home, "keys"))
	retained := fsutil.Glob(c.Manager.Home, "keys.retained-*")
	for _, path := range append(retained, signer) {
		text, _ := textfile.Read(path) // not every member has keys
		keys.signing = append(keys.signing, publicKeysOf(text)...)
	}
	for path, description := range map[string]string{
		c.TLS.GossipKey:                      "the gossip key",
		c.TLS.CAKey:                          "the CA key",
		security.NextKeyFile(c.TLS.CAKey):    "the next CA key",
		security.LastCAKeyFile(c.TLS.CAKey):  "the previous CA key",
		c.TLS.Key:                            "this member's TLS key",
		security.NextKeyFile(c.TLS.Key):      "this member's next TLS key",
		security.PreviousPairFile(c.TLS.Key): "this member's previous TLS key",
	} {
		text, _ := textfile.Read(path)
		if withoutSpace(text) != "" {
			keys.descriptions[withoutSpace(text)] = description
		}
		for _, key := range pemKeyPattern.FindAll(text, -1) { // the file may also hold a certificate
			keys.descriptions[withoutSpace(key)] = description
		}
	}
	return keys
}

// find describes the host key that content contains, or returns "".
func (k hostKeys) find(content []byte) string {
	content, _ = textfile.Decode(content) // a file that is not text can contain a key too
	signs := func(key k1.PublicKey) bool { return slices.Contains(k.signing, key) }
	switch {
	case blsKeyPattern.Match(content):
		return "a finalizer's BLS key"
	case slices.ContainsFunc(publicKeysOf(content), signs):
		return "a block-signing key"
	}
	compact := withoutSpace(content)
	for text, description := range k.descriptions {
		if strings.Contains(compact, text) {
			return description
		}
	}
	return ""
}

func publicKeysOf(text []byte) (keys []k1.PublicKey) {
	for _, word := range privateKeyPattern.FindAll(text, -1) {
		if key, err := k1.ParsePrivate(string(word)); err == nil {
			keys = append(keys, key.Public())
		}
	}
	return keys
}

func withoutSpace(text []byte) string { return string(bytes.Join(bytes.Fields(text), nil)) }
