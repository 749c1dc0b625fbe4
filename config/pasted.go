package config

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/backup/store"
	"roundtable/chain/nodeargs"
	"roundtable/internal/netutil"
	"roundtable/internal/stuck"
	"roundtable/internal/textfile"
	"roundtable/internal/tomlfile"
)

// Values are often copied from web pages, with characters that nobody sees. Package textfile has the rule; this file
// says to which keys it applies. A key that is not listed here holds plain values, such as addresses and accounts.

// locationKeys are the last parts of the keys that hold paths, or URLs of stored data. Their values are never changed,
// since data may already be there. Keys with the secrecy of a file or a program are locations too.
var locationKeys = []string{
	"archive", "asset", "binary", "ca", "cert", "config_dir", "config_template", "data_dir", "dir", "folders", "genesis",
	"give_up_dirs", "home", "path", "scratch", "snapshot", "source", "checksums", "store", "url",
}

// freeTextKeys are the keys whose values may have any character.
var freeTextKeys = []string{"node.args", "node.env", "reader.chain_name"}

// hostKeys are the keys of other hosts' names and addresses, for which any word is otherwise accepted.
var hostKeys = []string{"manager.advertise", "manager.join", "node.peers", "tls.hosts"}

func (f field) isLocation() bool {
	name := f.key[strings.LastIndexByte(f.key, '.')+1:]
	return f.secret == secretFile || f.secret == secretInCommand || slices.Contains(locationKeys, name)
}

func (f field) isPlain() bool { return !f.isLocation() && !slices.Contains(freeTextKeys, f.key) }

// clean undoes special spaces and invisible characters in a value from TOML, if the key holds plain values.
func (f field) clean(value any) any {
	if !f.isPlain() {
		return value
	}
	switch v := value.(type) {
	case string:
		return textfile.CleanIfPasted(v)
	case []any:
		for i := range v {
			v[i] = f.clean(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = f.clean(v[name])
		}
	}
	return value
}

// texts returns the strings in a key's value, and the names in a table.
func (f field) texts() []string {
	switch v := f.value.Interface().(type) {
	case string:
		return []string{v}
	case []string:
		return v
	case map[string]string:
		return slices.Concat(slices.Sorted(maps.Keys(v)), slices.Sorted(maps.Values(v)))
	}
	return nil
}

// checkCharacters returns an error that names the first wrong character in a key's value.
func (c *Config) checkCharacters(f field) error {
	if f.key == "node.args" {
		return nodeargs.CheckArgs(f.texts())
	}
	for _, text := range f.texts() {
		check := textfile.CheckUTF8
		switch {
		case f.isLocation(), f.isPlain() && strings.Contains(text, "://"):
			check = textfile.CheckLocation
		case f.isPlain():
			check = textfile.CheckASCII
		}
		if err := check(c.asWritten(text)); err != nil {
			return err
		}
	}
	return nil
}

// asWritten removes the folder that was put before a relative path, and that would hide the path's first character.
func (c *Config) asWritten(path string) string {
	for _, folder := range []string{c.Manager.Home, filepath.Dir(c.file)} {
		if relative, found := strings.CutPrefix(path, folder+"/"); found {
			return relative
		}
	}
	return path
}

// pastedCause returns what to add to the message about an invalid value: a character that may be the cause, or "".
func (c *Config) pastedCause(key string) string {
	f, known := c.field(key)
	if !known {
		return ""
	}
	err := c.checkCharacters(f)
	if err == nil && f.isLocation() { // a file may be missing because of a character within its path
		err = textfile.CheckPasted(strings.Join(f.texts(), ""))
	}
	if err == nil {
		return ""
	}
	return ": " + err.Error()
}

// checkPasted reports pasted text that is otherwise accepted, in the values and in the files that they name.
func (c *Config) checkPasted(found *problems) {
	for _, f := range c.fieldsWithEntries() {
		if c.checkCharacters(f) != nil {
			found.add(c, f.key, "", "cannot work as it is written") // add names the character
		}
	}
	for _, key := range hostKeys {
		f, _ := c.field(key)
		if slices.ContainsFunc(f.texts(), isMoreThanAnAddress) {
			found.add(c, key, "write only the address, without the name of an option or more quotes",
				"has a space, a quote or = in a host's name")
		}
	}
	c.checkPastedFiles(found)
}

// isMoreThanAnAddress is true for a whole line of a config.ini, for example.
func isMoreThanAnAddress(address string) bool {
	host, _, _ := netutil.SplitAddress(address)
	return strings.ContainsAny(host, ` ="'`)
}

// fieldsWithEntries is like fields, with the keys of each entry in a table of tables.
func (c *Config) fieldsWithEntries() []field {
	all := c.fields()
	for _, f := range c.fields() {
		if _, isTable := tableEntryType(f.value.Type()); !isTable {
			continue
		}
		for name := range f.value.Seq() {
			all = append(all, f.entryFields(name.String())...)
		}
	}
	return all
}

// checkPastedFiles reports wrong characters in the comments of config.toml, and in nodeos.ini, credentials and files
// with a URL. Other checks report a file that cannot be read.
func (c *Config) checkPastedFiles(found *problems) {
	if text, err := readRegular(c.File()); err == nil {
		if err := tomlfile.CheckComments(text); err != nil {
			found.add(c, "", "", "%v", err)
		}
	}
	for _, f := range c.fieldsWithEntries() {
		file, _ := f.value.Interface().(string)
		var check func(text string) error
		switch {
		case file == "":
			continue
		case f.key == "node.config_template":
			check = nodeargs.CheckINI
		case f.key == "notify.webhook_file", f.key == "notify.heartbeat_file":
			check = func(text string) error { return textfile.CheckPasted(textfile.CleanValue(text)) }
		case strings.HasSuffix(f.key, ".env_file"):
			check = store.CheckEnvText
		default:
			continue
		}
		text, err := stuck.Try(file, func() ([]byte, error) { return readRegular(file) })
		if err == nil {
			err = check(string(text))
		} else if !errors.Is(err, textfile.ErrEncoding) {
			continue
		}
		if err != nil {
			found.add(c, f.key, "", "%v", err)
		}
	}
}

// readRegular reads a text file, but not a pipe, which would block.
func readRegular(file string) ([]byte, error) {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(err, errors.New("it is not a regular file"))
	}
	return textfile.Read(file)
}
