package node

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"testing"
)

// Spring 2 obeys "enabled", and takes a missing one for true.
func TestLoggersStayEnabled(t *testing.T) {
	for addition, disabled := range map[string]int{
		`{"appenders":[{"name":"net","type":"gelf"}],"loggers":[{"name":"vote","appenders":["net"]}]}`: 0,
		`{"loggers":[{"name":"vote","enabled":false}]}`:                                                1,
	} {
		text, err := BuildLogging([]byte(addition))
		if got := bytes.Count(text, []byte(`"enabled": false`)); err != nil || got != disabled {
			t.Errorf("%s: %d disabled, want %d; %v", addition, got, disabled, err)
		}
	}
}

func TestTheDefaultLoggerCannotBeDisabled(t *testing.T) {
	got := must[[]byte](t)(BuildLogging([]byte(`{"loggers": [{"name": "default", "level": "info", "enabled": false}]}`)))
	if bytes.Contains(got, []byte(`"enabled": false`)) {
		t.Errorf("got %s, want every logger enabled", got)
	}
}

func TestTheDefaultLoggerWritesItsErrorsToStderr(t *testing.T) {
	const appenders = `[{"name": "net", "type": "gelf", "args": {}}, {"name": "console", "type": "console"}]`
	for settings, want := range map[string]string{
		`"level": "info", "appenders": ["net"]`:            "info [net stderr]",
		`"level": "debug"`:                                 "debug [stderr]",
		`"level": "off", "appenders": ["console"]`:         "error [stderr]",
		`"level": "warn", "appenders": ["console", "net"]`: "warn [stderr net]",
	} {
		addition := `{"appenders": ` + appenders + `, "loggers": [{"name": "default", ` + settings + `}]}`
		l := must[*loggingConfig](t)(newLogging([]byte(addition), "debug")).Loggers[0]
		if got := fmt.Sprintf("%s %v", l.Level, l.Appenders); l.Name != "default" || got != want {
			t.Errorf("%s: got %s for the logger %s, want %s for default", settings, got, l.Name, want)
		}
	}
}

// nodeos does not start if a list in logging.json is null (fc's source, variant.cpp).
func TestALoggerWithoutAppendersGetsAnEmptyList(t *testing.T) {
	for _, addition := range []string{
		`{"loggers": [{"name": "http_plugin", "appenders": []}]}`,
		`{"loggers": [{"name": "http_plugin", "level": "off"}]}`,
	} {
		text := must[[]byte](t)(BuildLogging([]byte(addition)))
		if got := bytes.Count(text, []byte(`"appenders": []`)); got != 1 {
			t.Errorf("%s: got %d empty lists of appenders, want 1", addition, got)
		}
	}
}

// Otherwise a reload between releases would leave nodes unable to sign.
func TestLoggingIsAsReleased(t *testing.T) {
	both := append(must[[]byte](t)(BuildLogging(nil)), must[[]byte](t)(BuildLeapLogging(nil))...)
	if got, want := fmt.Sprintf("%08x", crc32.ChecksumIEEE(both)), "dd257bb0"; got != want {
		t.Errorf("got the checksum %s, want %s", got, want)
	}
}
