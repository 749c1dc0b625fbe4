package versions

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAChecksumFileIsFoundInAFolderWithAnEscapedSlash(t *testing.T) {
	body := nodeos("v1.2.2")
	resolve := func(project, checksums string) error {
		folder := "/api/v4/projects/" + project + "/packages/generic/nodeos/v1.2.2/"
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch name, _ := strings.CutPrefix(r.URL.EscapedPath(), folder); name {
			case "nodeos":
				_, _ = w.Write(body)
			case "SHA256SUMS":
				_, _ = w.Write([]byte(sumOf(body) + "  nodeos\n"))
			default:
				http.NotFound(w, r)
			}
		}))
		defer s.Close()
		_, err := home(t).Resolve(t.Context(), Request{Tag: "v1.2.2", Source: s.URL + folder + "nodeos", Checksums: checksums})
		return err
	}
	for _, checksums := range []string{"", "SHA256SUMS"} {
		if err := resolve("42", checksums); err != nil {
			t.Fatalf("control: %v", err)
		}
		if err := resolve("mybp%2Fspring", checksums); err != nil {
			t.Errorf("upgrade.checksums = %q: %v", checksums, err)
		}
	}
}

func TestABareBinaryBelowReposIsNoReleaseAPI(t *testing.T) {
	body := nodeos("v1.2.2")
	resolve := func(folder, name string) error {
		s := serve(t, false)
		s.add("/"+folder+"/v1.2.2/"+name, body)
		req := Request{Tag: "v1.2.2", Source: s.URL + "/" + folder + "/{tag}/" + name, SHA256: sumOf(body)}
		_, err := home(t).Resolve(t.Context(), req)
		return err
	}
	for folder, name := range map[string]string{"mirror": "nodeos", "repos": "nodeos.tar.gz"} {
		if err := resolve(folder, name); err != nil {
			t.Fatalf("control: %v", err)
		}
	}
	if err := resolve("repos", "nodeos"); err != nil {
		t.Error(err)
	}
}
