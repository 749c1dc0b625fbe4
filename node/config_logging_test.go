package node

import (
	"bytes"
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
