package nodeapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Statuses and names as in http_plugin.cpp (handle_exception) and exceptions.hpp.
func TestSendTransaction(t *testing.T) {
	refusal := func(code int, name, message string) string {
		return fmt.Sprintf(`{"code":500,"message":"Internal Service Error","error":{"code":%d,"name":%q,"what":"","details":[{"message":%q}]}}`, code, name, message)
	}
	for _, c := range []struct {
		name   string
		status int
		body   string
		want   error
	}{
		{"accepted", 202, `{"transaction_id":"ab","processed":{"id":"ab","block_num":77,"receipt":{"status":"executed"},"except":null}}`, nil},
		{"duplicate", 409, refusal(3040008, "tx_duplicate", "duplicate transaction ab"), ErrDuplicateTransaction},
		{"expired", 500, refusal(3040005, "expired_tx_exception", "expired transaction ab"), ErrExpiredTransaction},
		{"refused", 401, refusal(3090003, "unsatisfied_authorization", "transaction declares authority"), &APIError{}},
	} {
		var got map[string]any
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			_ = json.Unmarshal(body, &got)
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		client := must[*Client](t)(New(Config{Addr: strings.TrimPrefix(srv.URL, "http://")}))
		block, err := client.SendTransaction(t.Context(), Transaction{ID: "ab", Signatures: []string{"SIG"}, Compression: "none", Packed: "00"})
		client.Close()
		srv.Close()
		sent, _ := got["transaction"].(map[string]any)
		if got["return_failure_trace"] != false || sent["packed_trx"] != "00" || sent["compression"] != "none" || len(sent) != 3 {
			t.Errorf("%s: sent %v", c.name, got)
		}
		var refused *APIError
		switch {
		case c.want == nil:
			if err != nil || block != 77 {
				t.Errorf("%s: %d, %v", c.name, block, err)
			}
		case errors.As(c.want, &refused):
			if !errors.As(err, &refused) || refused.Status != c.status || errors.Is(err, ErrDuplicateTransaction) || errors.Is(err, ErrExpiredTransaction) {
				t.Errorf("%s: %v", c.name, err)
			}
		case !errors.Is(err, c.want):
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
