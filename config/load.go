package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/fsutil"
	"roundtable/internal/textfile"
	"roundtable/internal/tomlfile"
)

// maxFileSize limits config.toml's size in bytes.
const maxFileSize = 1 << 20

// Load reads a config.toml, applies environ (as from os.Environ) and then flags (such as "lease.slots": "6"), fills in
// the defaults and validates the result. The error lists every problem found; see Problems.
func Load(file string, environ []string, flags map[string]string) (*Config, error) {
	if abs, err := fsutil.Abs(file); err == nil {
		file = abs
	}
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, &Problem{File: file, Message: "no such file",
			Hint: "specify the folder that holds config.toml with --home, or go to a member's host; " +
				"on a new host, run roundtable init --start"}
	case err != nil:
		return nil, &Problem{File: file, Message: err.Error(), Hint: "the file must be readable by the user that runs roundtable"}
	case info.Size() > maxFileSize:
		return nil, &Problem{File: file, Message: fmt.Sprintf("it is larger than %d MiB", maxFileSize>>20),
			Hint: "check that this is the right file"}
	}
	text, err := textfile.ReadBytes(file)
	if err != nil {
		return nil, &Problem{File: file, Message: err.Error(), Hint: "the file must be readable by the user that runs roundtable"}
	}
	c, err := Parse(file, text, environ, flags)
	if err != nil {
		return nil, err
	}
	return c, c.Finish()
}

// Again reloads the file with the same environment and flags.
func (c *Config) Again() (*Config, error) { return Load(c.file, c.environ, c.flags) }

// Parse is like Load, but reads no files, derives no defaults, and checks only key names and types.
func Parse(file string, text []byte, environ []string, flags map[string]string) (*Config, error) {
	c := Default()
	c.file = file
	c.environ = environ
	c.flags = flags
	text, err := textfile.Decode(text)
	if err != nil {
		return nil, &Problem{File: file, Message: err.Error(), Hint: "check that this is the right file"}
	}
	var doc map[string]any
	if e, failed := errors.AsType[*tomlfile.Error](tomlfile.Unmarshal(text, &doc)); failed {
		return nil, &Problem{File: e.In(file), Message: e.Cause,
			Hint: cmp.Or(e.Advice, "the file must be TOML: key = value lines, text in quotes, and each [section] only once")}
	}
	var found problems
	c.putAll(doc, "", &found)
	c.applyOverrides(environ, flags, &found)
	return c, errors.Join(found...)
}

func (c *Config) putAll(table map[string]any, prefix string, found *problems) {
	sections := c.sections()
	for _, name := range slices.Sorted(maps.Keys(table)) {
		key := prefix + name
		inner, isTable := table[name].(map[string]any)
		f, known := c.field(key)
		switch {
		case prefix == "" && slices.Contains(sections, name):
			if isTable {
				c.set[name] = true
				c.putAll(inner, name+".", found)
				continue
			}
			*found = append(*found, &Problem{File: c.file, Key: key, Message: "is a section, not a key", Hint: "write it as [" + name + "]"})
		case !known || strings.Contains(name, "."):
			*found = append(*found, &Problem{File: c.file, Key: tomlfile.Printable(key), Message: unknownKey(key), Hint: c.suggest(key)})
		default:
			c.set[key] = true
			c.origin[key] = c.file
			if _, ok := tableEntryType(f.value.Type()); ok {
				c.putTable(f, table[name], c.file, found)
			} else if err := f.put(table[name]); err != nil {
				*found = append(*found, &Problem{File: c.file, Key: key, Value: f.showRaw(table[name]), Message: err.Error(), Hint: seeReference})
			}
		}
	}
}

// unknownKey returns the message for a key that does not exist.
func unknownKey(key string) string { return textfile.Explain(tomlfile.ErrUnknownKey, key).Error() }

func (c *Config) suggest(key string) string {
	if !strings.Contains(key, ".") {
		if n := Nearest(key, c.sections()); n != "" {
			return "did you mean [" + n + "]?"
		}
	}
	if strings.HasPrefix(key, repositoriesKey+".") {
		return "this key can be set only in the file; here, set " + repositoriesKey + " as a whole, as TOML"
	}
	var keys []string
	for _, f := range c.fields() {
		keys = append(keys, f.key)
		if _, name, ok := strings.Cut(f.key, "."); ok && name == key[strings.LastIndexByte(key, '.')+1:] {
			return "did you mean " + f.key + "?" // the right name in the wrong section
		}
	}
	if n := Nearest(key, keys); n != "" {
		return "did you mean " + n + "?"
	}
	return "the sections are " + strings.Join(c.sections(), ", ")
}

// Kubernetes injects variables like these into every container for each service, whatever its name.
var kubernetesVarPattern = regexp.MustCompile(`_SERVICE_(HOST|PORT.*)$|_PORT(_\d+_(TCP|UDP|SCTP).*)?$`)

// applyOverrides applies the environment and then the flags. An unknown variable with a section's prefix is an error;
// other unknown ROUNDTABLE_ variables are ignored (ROUNDTABLE_SERVER belongs to the client).
func (c *Config) applyOverrides(environ []string, flags map[string]string, found *problems) {
	keys := map[string]string{}
	var names []string
	for _, f := range c.fields() {
		keys[env(f.key)] = f.key
		names = append(names, env(f.key))
	}
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		key, known := keys[name]
		if known {
			c.parse(key, value, "environment "+name, found)
			continue
		}
		ours := slices.ContainsFunc(c.sections(), func(s string) bool { return strings.HasPrefix(name, env(s)+"_") })
		if ours && !kubernetesVarPattern.MatchString(name) {
			hint := "unset it"
			if n := Nearest(name, names); n != "" {
				hint = "did you mean " + n + "?"
			}
			*found = append(*found, &Problem{File: "environment", Key: name, Message: "unknown key", Hint: hint})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(flags)) {
		if !slices.ContainsFunc(c.fields(), func(f field) bool { return f.key == key }) {
			*found = append(*found, &Problem{File: "flags", Key: key, Message: "unknown key", Hint: c.suggest(key)})
			continue
		}
		c.parse(key, flags[key], "flags", found)
	}
}

func (c *Config) parse(key, value, origin string, found *problems) {
	f, _ := c.field(key)
	c.set[key] = true
	if section, _, ok := strings.Cut(key, "."); ok {
		c.set[section] = true
	}
	c.origin[key] = origin
	if _, ok := tableEntryType(f.value.Type()); ok {
		table, err := tomlfile.Value(value)
		if err != nil {
			*found = append(*found, &Problem{File: origin, Key: key, Message: "is not valid TOML: " + err.Error(),
				Hint: `such as { NAME = { url = "file:///folder" } }`})
			return
		}
		c.putTable(f, table, origin, found)
	} else if err := f.parse(value); err != nil {
		*found = append(*found, &Problem{File: origin, Key: key, Value: f.showRaw(value), Message: err.Error(), Hint: seeReference})
	}
}

// showRaw formats an invalid value for a message.
func (f field) showRaw(v any) string {
	if f.secret != notSecret {
		return ""
	}
	if s, ok := v.(string); ok {
		return hideMisplacedSecret(strconv.Quote(s))
	}
	s := hideMisplacedSecret(fmt.Sprint(v))
	return s[:min(len(s), 80)]
}

// Finish fills in defaults and validates, as Load does. It is for a configuration built in code from Default.
func (c *Config) Finish() error {
	c.fill()
	return c.validate()
}
