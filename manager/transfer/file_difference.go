package transfer

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/internal/difference"
	"roundtable/internal/textfile"
	"roundtable/internal/tomlfile"
	"roundtable/node/gate"
)

// The files of a home may hold secrets, so the lines in which two versions differ cannot be shown. This file compares
// them by the settings or keys in them, and never shows a value that may be secret.

// FileDifference returns what replacing a file's content does. The difference is empty for a file that is one value,
// such as a webhook's URL or a program, and for an invalid file, which has no setting in effect.
func FileDifference(name string, before, after []byte) difference.Difference {
	old := settingsIn(name, before)
	if len(old) == 0 {
		return difference.Difference{}
	}
	return difference.Between(old, settingsIn(name, after))
}

func settingsIn(name string, content []byte) []difference.Setting {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil
	}
	switch filepath.Ext(name) {
	case ".ini":
		lines, _ := nodeargs.ParseINI(string(text)) // none if it is invalid
		return nodeargs.Comparable(lines)
	case ".toml":
		var table map[string]any
		if tomlfile.Unmarshal(text, &table) != nil {
			return nil
		}
		return tomlSettings("", table)
	case ".env":
		return variables(string(text))
	}
	return privateKeys(text)
}

// tomlSettings flattens a value. Any string may be a secret, such as one in a job's env.
func tomlSettings(key string, value any) (list []difference.Setting) {
	switch v := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			list = append(list, tomlSettings(strings.TrimPrefix(key+"."+name, "."), v[name])...)
		}
	case []any:
		if key == "command.run" || key == "command.remove" { // the words of one command line
			return tomlSettings(key, fmt.Sprintf("%q", v))
		}
		for i, element := range v {
			if _, isTable := element.(map[string]any); isTable {
				list = append(list, tomlSettings(fmt.Sprintf("%s[%d]", key, i+1), element)...)
				continue
			}
			list = append(list, difference.Setting{Key: key, Value: fmt.Sprint(element), Secret: true, InList: true})
		}
	case string:
		list = append(list, difference.Setting{Key: key, Value: v, Secret: true})
	default:
		list = append(list, difference.Setting{Key: key, Value: fmt.Sprint(v)})
	}
	return list
}

// variables returns the NAME=VALUE lines of a file. Only names in upper case count, since another line may be part of a
// secret.
func variables(text string) (list []difference.Setting) {
	for line := range strings.Lines(text) {
		line = strings.TrimPrefix(strings.TrimSpace(line), "export ")
		name, value, ok := strings.Cut(line, "=")
		name = strings.TrimSpace(name)
		if ok && name != "" && strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == "" {
			list = append(list, difference.Setting{Key: name, Value: strings.TrimSpace(value), Secret: true})
		}
	}
	return list
}

// privateKeys returns the signing keys or backup keys in a file. A key that is replaced is dropped, because the chain
// or old backups may still need it.
func privateKeys(text []byte) (list []difference.Setting) {
	signing, _ := gate.ParseKeys(text) // none in another kind of file
	for _, key := range signing {
		list = append(list, difference.Setting{Key: "key", Value: key.Public().String(), InList: true})
	}
	for word := range strings.FieldsSeq(string(text)) {
		if strings.HasPrefix(word, "AGE-SECRET-KEY-") {
			list = append(list, difference.Setting{Key: "backup key", Value: word, Secret: true, InList: true})
		}
	}
	return list
}
