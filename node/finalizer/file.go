// Package finalizer ties a finalizer key to one host. It manages the file with the host's own key (file.go) and the
// record of which keys the node may use (standing.go), and reads from the chain whether a key is in use elsewhere
// (watch.go) or registered (registered.go). bls_key.go generates keys. It never starts a node, and its errors contain
// no private key.
package finalizer

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
)

// File is the file in a home that holds the host's own keys, as lines of config.ini.
const File = "finalizer-key.ini"

const (
	publicFile = "finalizer.json" // holds a Public
	header     = "# This host's own finalizer key. Never copy it to another host.\n"
)

// Public is the public part of a generated key, as passed to regfinkey.
type Public struct {
	Key   string `json:"key"`
	Proof string `json:"proof"`

	Separate bool `json:"separate,omitempty"` // the key was written to File rather than to the template
}

func (p Public) save(home string) error {
	return durable.Save(filepath.Join(home, publicFile), p)
}

// Generate creates a key if a home's File is missing or contains only comments, which are kept. File is written last,
// so an interrupted call can be repeated.
func Generate(home string) error {
	path := filepath.Join(home, File)
	start := header
	write := durable.Create
	if !fsutil.IsMissing(path) {
		text, err := textfile.Read(path)
		if err != nil || len(Keys(string(text))) > 0 {
			return err
		}
		start = strings.TrimSpace(string(text)) + "\n"
		write = durable.Write
	}
	key, err := GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	if err := (Public{Key: key.Public, Proof: key.Proof, Separate: true}).save(home); err != nil {
		return err
	}
	if err := SetStatus(home, key.Public, Own); err != nil {
		return err
	}
	return write(path, []byte(start+key.Provider()+"\n"))
}

// Generated returns the key that was generated for a home, if any. On error there is none: the manager then still
// refuses a template that drops a key in use.
func Generated(home string) (p Public, ok bool) {
	p, _, err := durable.Load[Public](filepath.Join(home, publicFile))
	return p, err == nil && p.Key != ""
}

// Dropped returns the previous template's line with a home's generated key, if the next template would leave the node
// without a key. Earlier releases put that key into the template.
func Dropped(home, previous, next string) string {
	generated, ok := Generated(home)
	if !ok || generated.Separate || !fsutil.IsMissing(filepath.Join(home, File)) {
		return ""
	}
	if len(Keys(next)) > 0 || IsRetired(next, generated.Key) {
		return ""
	}
	return Line(previous, generated.Key)
}

// Rescue creates File with the line that Dropped returned.
func Rescue(home, line string) error {
	if err := durable.Create(filepath.Join(home, File), []byte(header+line)); err != nil {
		return err
	}
	generated, ok := Generated(home)
	if !ok {
		return nil
	}
	generated.Separate = true
	return generated.save(home)
}

// Append returns a template followed by lines with the host's own keys, if there are any.
func Append(template, lines string) string {
	if lines == "" {
		return template
	}
	return template + "\n" + header + lines
}

// Line returns the line of config.ini that provides a key, or "".
func Line(ini, key string) string {
	for line := range strings.Lines(ini) {
		if keyOf(line) == key {
			return strings.TrimSpace(line) + "\n"
		}
	}
	return ""
}

// AddTo returns a template followed by the lines of a home's File, omitting keys already in the template.
func AddTo(template, home string) (string, error) {
	path := filepath.Join(home, File)
	if fsutil.IsMissing(path) {
		return template, nil
	}
	text, err := textfile.Read(path)
	if err != nil {
		return "", fmt.Errorf("read the finalizer key: %w", err)
	}
	if open, ok := errors.AsType[*security.OpenError](security.ClosedToReaders(path)); ok {
		return "", hint.With(open, open.Hint)
	}
	for i, line := range strings.Split(string(text), "\n") {
		if settings, err := nodeargs.ParseINI(line); err != nil || (len(settings) > 0 && keyOf(line) == "") {
			return "", hint.With(fmt.Errorf("%s: line %d is not a finalizer key", path, i+1),
				"write it as in config.ini: signature-provider = PUB_BLS_...=KEY:...")
		}
	}
	return template + "\n" + Without(string(text), Keys(template)), nil
}

// Keys returns the public finalizer keys in lines of config.ini.
func Keys(ini string) (keys []string) {
	for line := range strings.Lines(ini) {
		if key := keyOf(line); key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

// Split removes the finalizer keys from config.ini text, and returns them as the contents of a File ("" if none).
func Split(ini string) (rest, file string) {
	keys := Keys(ini)
	for _, key := range keys {
		file = cmp.Or(file, header) + Line(ini, key)
	}
	return Without(ini, keys), file
}

// ActivateCommand returns the shell line that activates an account's finalizer key.
func ActivateCommand(account, key string) string {
	return fmt.Sprintf(`cleos push action eosio actfinkey '["%[1]s", "%[2]s"]' -p %[1]s@active`, account, key)
}

// Without removes the lines that provide the given keys from config.ini text.
func Without(ini string, keys []string) string {
	var rest strings.Builder
	for line := range strings.Lines(ini) {
		if !slices.Contains(keys, keyOf(line)) {
			rest.WriteString(line)
		}
	}
	return rest.String()
}

// keyOf returns the public finalizer key that a line provides, without its padding, or "".
func keyOf(line string) string {
	settings, _ := nodeargs.ParseINI(line) // an invalid line is refused when config.ini is built
	for _, s := range settings {
		key, _, found := strings.Cut(s.Value, "=")
		if found && s.Key == "signature-provider" && strings.HasPrefix(key, "PUB_BLS_") {
			return key
		}
	}
	return ""
}

// Short returns enough of a public key to identify it.
func Short(key string) string { return fmt.Sprintf("%.24s", key) }

// RetireLine returns the comment that an operator adds to confirm that a key is removed on purpose.
func RetireLine(key string) string { return "# retire " + Short(key) }

// IsRetired reports whether lines of config.ini contain a key's RetireLine.
func IsRetired(ini, key string) bool { return strings.Contains(ini, RetireLine(key)) }

// EvenIfActive is appended to a RetireLine to remove a key regardless of its state on the chain.
const EvenIfActive = "even if active"

// IsGivenUp reports whether lines of config.ini retire a key with EvenIfActive.
func IsGivenUp(ini, key string) bool {
	for line := range strings.Lines(ini) {
		if IsRetired(line, key) && strings.Contains(line, EvenIfActive) {
			return true
		}
	}
	return false
}

// KeepRemoved saves the keys that the next config.ini drops to the home's "replaced" folder. The previous config.ini
// may have the only copy.
func KeepRemoved(home, previous, next string) error {
	for _, key := range Keys(Without(previous, Keys(next))) {
		line := []byte(Line(previous, key))
		name := fmt.Sprintf("%s.%.8x", File, sha256.Sum256(line))
		if err := durable.Write(filepath.Join(home, "replaced", name), line); err != nil {
			return fmt.Errorf("keep a copy of the finalizer key %s...: %w", Short(key), err)
		}
	}
	return nil
}

// Source names the files that contain a key's line.
func Source(home, key string) string {
	var names []string
	for _, name := range []string{"nodeos.ini", File} {
		if text, err := textfile.Read(filepath.Join(home, name)); err == nil && Line(string(text), key) != "" {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return "config.ini template"
	}
	return strings.Join(names, " and ")
}
