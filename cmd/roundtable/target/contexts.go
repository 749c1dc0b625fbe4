package target

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/textfile"
	"roundtable/internal/tomlfile"
)

// Contexts is the file contexts.toml: named profiles, one of them current. It may contain tokens, so only its owner may
// read it.
type Contexts struct {
	Current  string             `toml:"current,omitempty"`
	Contexts map[string]Profile `toml:"contexts,omitempty"`
	file     string
	openErr  error // why the file is inaccessible, such as another user's HOME under sudo
}

// LoadContexts reads the user's contexts. A missing file is treated as empty.
func LoadContexts(environ func(string) string) (*Contexts, error) {
	dir := environ("XDG_CONFIG_HOME")
	if dir == "" && environ("HOME") != "" {
		dir = filepath.Join(environ("HOME"), ".config")
	}
	all := &Contexts{Contexts: map[string]Profile{}}
	if dir == "" {
		return all, nil
	}
	all.file = filepath.Join(dir, "roundtable", "contexts.toml")
	f, err := os.Open(all.file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return all, nil
	case err != nil:
		all.openErr = err
		return all, nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if fsutil.CheckPrivate(all.file, info) != nil {
		return nil, exit.New(exit.Failed, all.file+": others may read or change it, and it may hold a token",
			"chmod 600 "+hint.Quote(all.file)+"; if others could read a token there, revoke it: roundtable token revoke")
	}
	text, err := textfile.ReadAll(f, all.file)
	if err != nil {
		return nil, err
	}
	if e, failed := errors.AsType[*tomlfile.Error](tomlfile.Unmarshal(text, all)); failed {
		return nil, exit.New(exit.Failed, all.file+": "+e.Error(), cmp.Or(e.Advice,
			"valid keys are current, and under contexts.NAME: servers, home, ca, token, token_file; "+
				"or create it again: roundtable context add"))
	}
	if all.Contexts == nil {
		all.Contexts = map[string]Profile{}
	}
	for name, p := range all.Contexts { // paths are relative to the file
		for _, path := range []*string{&p.Home, &p.CA, &p.TokenFile} {
			if *path != "-" {
				*path = fsutil.PathInFile(filepath.Dir(all.file), *path).Path
			}
		}
		all.Contexts[name] = p
	}
	return all, nil
}

// Get returns a context by name. "" selects the current one, or an empty profile if there is none.
func (c *Contexts) Get(name string) (Profile, error) {
	if name == "" && c.Current == "" {
		return Profile{}, nil
	}
	p, ok := c.Contexts[cmp.Or(name, c.Current)]
	if !ok {
		return p, c.notFound(cmp.Or(name, c.Current))
	}
	return p, nil
}

func (c *Contexts) notFound(name string) error {
	if c.openErr != nil {
		return exit.Usagef("contexts are read from HOME or XDG_CONFIG_HOME; --server and --home work without them", "%v",
			c.openErr)
	}
	hint := "there are no contexts yet; add one with: roundtable context add NAME --server URL --ca FILE --token-file FILE"
	if len(c.Contexts) > 0 {
		hint = "available: " + strings.Join(c.Names(), ", ")
	}
	return exit.Usagef(hint, "no context %q", name)
}

// Names returns the contexts' names, sorted.
func (c *Contexts) Names() []string { return slices.Sorted(maps.Keys(c.Contexts)) }

// Save writes the file.
func (c *Contexts) Save() error {
	if c.file == "" || c.openErr != nil {
		return exit.Usagef("set HOME or XDG_CONFIG_HOME", "this user has no directory for contexts")
	}
	var b bytes.Buffer
	b.WriteString("# Saved clusters; edit with: roundtable context. Keep this file private: it may contain tokens.\n")
	if err := toml.NewEncoder(&b).Encode(c); err != nil {
		return err
	}
	return durable.Write(c.file, b.Bytes())
}
