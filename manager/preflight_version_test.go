package manager

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestAReloadIntoAnOldClusterIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		answer  string // to GET /cluster/version; "": the route does not exist
		refused bool
	}{
		"no route":             {"", true},
		"an older manager":     {`{"in_use":8,"newest":8,"finalized":true}`, true},
		"all older, and ready": {`{"in_use":8,"newest":11,"ready":true}`, true},
		"another is not ready": {`{"in_use":8,"newest":12}`, true},
		"never finalized":      {`{"in_use":8,"newest":12,"ready":true}`, false},
		"at the floor":         {`{"in_use":12,"newest":12,"finalized":true}`, false},
		"waiting already":      {`{"in_use":8,"newest":13}`, false},
	} {
		conf := witnessConfig(t)
		listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", conf.APISocket())
		if err != nil {
			t.Fatal(err)
		}
		mux := http.NewServeMux()
		if c.answer != "" {
			mux.HandleFunc("GET /cluster/version", func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				_, _ = io.WriteString(w, c.answer)
			})
		}
		running := &httptest.Server{Listener: listener, Config: &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}}
		running.Start()
		for occasion, want := range map[PreflightReason]bool{AtReload: c.refused, AtConfigCheck: false} {
			_, err := Preflight(t.Context(), conf, occasion, time.Now())
			if refused := errors.Is(err, errClusterTooOld) || errors.Is(err, errManagerTooOld); refused != want {
				t.Errorf("%s, occasion %d: got %v, want a refusal: %t", name, occasion, err, want)
			}
		}
		running.Close()
	}
}
