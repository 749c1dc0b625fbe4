package textutil

import (
	"encoding/json"
	"testing"
)

type settings struct {
	Name  string            `json:"name,omitempty"`
	Empty string            `json:"empty,omitempty"`
	Args  []string          `json:"args"`
	Env   map[string]string `json:"env,omitempty"`
	Raw   json.RawMessage   `json:"raw,omitempty"`
}

func TestInvalidBytesAreEscaped(t *testing.T) {
	const want = `[{"name":"Caf\ufffd","args":["\ufffd\ufffdx"],"env":{"A":"\ufffd"}},"\ufffd"]`
	invalid := settings{Name: "Caf\xe9", Args: []string{"\xe2\x80x"}, Env: map[string]string{"A": "\xff"}}
	got, err := StableJSON([]any{invalid, "\xff"})
	if err != nil || string(got) != want {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestValidTextIsEncodedAsByEncodingJSON(t *testing.T) {
	valid := settings{
		Name: "<é&>\"\\\n\x01\u2028\ufffd",
		Env:  map[string]string{"b": "", "a<": "1", "a": "2", "B": "3", "a b": "4", "a\n": "5"},
		Raw:  json.RawMessage(`{"z": "<", "a": 1.0}`),
	}
	want, err := json.Marshal(valid)
	if err != nil {
		t.Fatal(err)
	}
	got, err := StableJSON(valid)
	if err != nil || string(got) != string(want) {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}
