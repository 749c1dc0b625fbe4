package node

import (
	"bytes"
	"regexp"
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

// Otherwise a reload from an earlier release would restart every node.
func TestFlushIsNoChangeOfTheSetup(t *testing.T) {
	logging := must[[]byte](t)(BuildLogging(nil))
	earlier := regexp.MustCompile(` *"flush": true,\n`).ReplaceAll(logging, nil)
	if s := new(Supervisor); bytes.Equal(logging, earlier) || s.setupDigest(nil, logging) != s.setupDigest(nil, earlier) {
		t.Errorf("got %s, want it to flush, and to have the same digest as without that", logging)
	}
}
