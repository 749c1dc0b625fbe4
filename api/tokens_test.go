package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"roundtable/fsm"
)

// proposalRecorder is a world that also records the commands that it refuses.
type proposalRecorder struct {
	*world
	proposals chan fsm.Command
}

func (p proposalRecorder) Change(ctx context.Context, c fsm.Command, key string) (uint64, error) {
	p.proposals <- c
	return p.world.Change(ctx, c, key)
}

func TestRevokingByTheWholeTokenProposesNoSecret(t *testing.T) {
	for _, tc := range []struct {
		name       string
		given      func(token string) string
		wantStatus int
		wantTokens int
	}{
		{"the token", func(token string) string { return token }, http.StatusOK, 0},
		{"a mistyped token", func(token string) string { return token + "x" }, http.StatusNotFound, 1},
		{"its secret alone", secretOfToken, http.StatusNotFound, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := newWorld(t)
			token := w.token(t, "deploy", "admin", 0)
			recorder := proposalRecorder{w, make(chan fsm.Command, 1)}
			srv := listen(t, w.server(t, func(c *Config) { c.Control = recorder }))
			var answer map[string]any
			resp := call(t, srv, http.MethodDelete, "/cluster/tokens/"+tc.given(token), "", &answer, "Idempotency-Key", "k")
			if state, _ := w.View(); resp.StatusCode != tc.wantStatus || len(state.Tokens) != tc.wantTokens {
				t.Errorf("got %s and %d tokens, want %d and %d", resp.Status, len(state.Tokens), tc.wantStatus, tc.wantTokens)
			}
			told := fmt.Sprint(answer)
			if len(recorder.proposals) > 0 {
				told += fmt.Sprint(<-recorder.proposals)
			}
			if strings.Contains(told, secretOfToken(token)) {
				t.Error("got the secret in the response or the proposal, want it in neither")
			}
		})
	}
}

func secretOfToken(token string) string { return token[strings.LastIndexByte(token, '_')+1:] }
