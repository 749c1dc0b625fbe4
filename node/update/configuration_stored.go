package update

import (
	"encoding/json"
	"unicode/utf8"
)

// storedConfiguration is the content of a configuration's file. JSON cannot hold bytes that are not UTF-8, such as a
// Latin-1 letter in nodeos.ini, but nodeos accepts them.
type storedConfiguration struct {
	configuration

	// Latin1 means that each character of Template and Logging stands for one byte. Unlike base64, this leaves keys
	// recognizable to the code that hides them.
	Latin1 bool `json:"latin1,omitempty"`
}

// encodeStored uses Latin1 only if the plain form would lose a setting, because earlier releases do not know it.
func encodeStored(c configuration) []byte {
	plain := c.encode()
	restored, err := decodeStored(plain)
	if err == nil && restored.hash() == c.hash() {
		return plain
	}
	c.Template = fromLatin1(c.Template)
	c.Logging = fromLatin1(c.Logging)
	text, _ := json.Marshal(storedConfiguration{configuration: c, Latin1: true}) // cannot fail for strings and a map
	return text
}

func decodeStored(text []byte) (configuration, error) {
	var stored storedConfiguration
	if err := json.Unmarshal(text, &stored); err != nil {
		return configuration{}, err
	}
	if stored.Latin1 {
		stored.Template = toLatin1(stored.Template)
		stored.Logging = toLatin1(stored.Logging)
	}
	return stored.configuration, nil
}

func fromLatin1(raw string) string {
	var text []byte
	for _, b := range []byte(raw) {
		text = utf8.AppendRune(text, rune(b))
	}
	return string(text)
}

// toLatin1 reverses fromLatin1. Other text is garbled, which the configuration's hash reveals.
func toLatin1(text string) string {
	var raw []byte
	for _, r := range text {
		raw = append(raw, byte(r))
	}
	return string(raw)
}
