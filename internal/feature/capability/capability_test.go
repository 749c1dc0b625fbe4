package capability

import (
	"io"
	"strings"
	"testing"
)

func TestRequireNamesWhatIsMissing(t *testing.T) {
	if err := Require("Config", map[string]bool{"A": true}); err != nil {
		t.Error(err)
	}
	err := Require("Config", map[string]bool{"C": false, "B": true, "A": false})
	if err == nil || !strings.HasSuffix(err.Error(), "Config lacks A, C") {
		t.Errorf("got %v", err)
	}
}

func TestHas(t *testing.T) {
	r := strings.NewReader("")
	if !Has[io.Seeker](r) || Has[io.Seeker](struct{ io.Reader }{r}) || Has[io.Seeker](nil) {
		t.Error("only the unwrapped reader can seek")
	}
}
