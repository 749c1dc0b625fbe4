package versions

import (
	"bytes"
	"testing"
)

func TestStageFileTakesTheTagFromTheBinary(t *testing.T) {
	h := home(t)
	packageOf := func(version string) *bytes.Reader {
		return bytes.NewReader(deb(".gz", gz(t, tarOf(t, exe("./usr/bin/nodeos", nodeos(version))))))
	}
	for range 2 {
		s, err := h.StageFile(t.Context(), packageOf("v1.2.2"), "/root/my 100% #1 {tag}.deb", "")
		if err != nil || s.Tag != "v1.2.2" {
			t.Fatalf("got %+v, %v, want v1.2.2", s, err)
		}
	}
	if _, err := h.Load("v1.2.2"); err != nil {
		t.Error(err)
	}
	_, err := h.StageFile(t.Context(), packageOf("v1.2.3"), "-", "v1.3.0")
	wantKind(t, err, ErrLies)
	_, err = h.StageFile(t.Context(), bytes.NewReader([]byte("<html>Not found</html>")), "spring.deb", "")
	if err == nil {
		t.Error("a web page was staged")
	}
	expectNoLeftovers(t, h)
}
