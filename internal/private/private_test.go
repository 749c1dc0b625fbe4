package private

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"
)

func TestOnlyRevealGivesTheText(t *testing.T) {
	const secret = "correct-horse"
	output := NewOutput(secret)
	type exported struct{ Output Output }
	type unexported struct{ output Output }

	var shown bytes.Buffer
	for _, value := range []any{output, &output, exported{output}, unexported{output}, []Output{output}} {
		fmt.Fprintf(&shown, "%v %+v %#v %s %q %x %d", value, value, value, value, value, value, value)
		slog.New(slog.NewTextHandler(&shown, nil)).Info("text", "value", value)
		slog.New(slog.NewJSONHandler(&shown, nil)).Info("JSON", "value", value)
		_ = gob.NewEncoder(&shown).Encode(value) // most of them fail
	}
	if got := shown.String(); strings.Contains(got, secret) || strings.Contains(got, fmt.Sprintf("%x", secret)) {
		t.Errorf("got %q, want no secret", got)
	}
	for name, marshal := range map[string]func(any) ([]byte, error){"JSON": json.Marshal, "TOML": toml.Marshal} {
		if text, err := marshal(exported{output}); err == nil {
			t.Errorf("%s: got %q, want an error", name, text)
		}
	}
	if got := output.Reveal(); got != secret {
		t.Errorf("Reveal: got %q, want %q", got, secret)
	}
}
