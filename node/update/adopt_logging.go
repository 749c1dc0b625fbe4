package update

import (
	"encoding/json"
	"reflect"
	"slices"
)

// loggingSettings is a logging.json as the manager writes it.
type loggingSettings struct {
	Includes  []string          `json:"includes"`
	Appenders []json.RawMessage `json:"appenders"`
	Loggers   []loggerSettings  `json:"loggers"`
}

// loggerSettings omits "enabled", which older managers let an operator turn off. The gate's loggers were always enabled.
type loggerSettings struct {
	Name       string   `json:"name"`
	Level      string   `json:"level"`
	Additivity bool     `json:"additivity"`
	Appenders  []string `json:"appenders"`
}

// sameLoggingForGate reports whether two versions of logging.json are equal, apart from a default logger that the gate
// does not read. Older managers let an operator silence that one. On error it returns false.
func sameLoggingForGate(a, b []byte) bool {
	first, firstErr := parseLoggingForGate(a)
	second, secondErr := parseLoggingForGate(b)
	return firstErr == nil && secondErr == nil && reflect.DeepEqual(first, second)
}

func parseLoggingForGate(text []byte) (loggingSettings, error) {
	var s loggingSettings
	if err := json.Unmarshal(text, &s); err != nil {
		return s, err
	}
	s.Loggers = slices.DeleteFunc(s.Loggers, func(l loggerSettings) bool {
		return l.Name == "default" && !slices.Contains(l.Appenders, "stdout")
	})
	return s, nil
}
