package store

import (
	"errors"
	"io"
	"net/http"
	"testing"

	"roundtable/backup"
)

func TestAnObjectThatFailsTheStoresChecksumIsUnreadable(t *testing.T) {
	offline(t)
	t.Setenv("AWS_RESPONSE_CHECKSUM_VALIDATION", "when_supported")
	mock := &s3Mock{before: func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("X-Amz-Checksum-Crc32", "AAAAAA==")
		_, _ = io.WriteString(w, "changed on the store's disk")
		return true
	}}
	_, err := open(t, mock.url(t, "kept"), noRetries).Get(t.Context(), "packs/1")
	if !errors.Is(err, backup.ErrUnreadable) {
		t.Errorf("got %v, want an unreadable object, so that its backup counts as damaged", err)
	}
}
