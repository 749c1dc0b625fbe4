package store

import (
	"fmt"
	"net/http"
	"testing"
)

// TestListingInPages: a listing is complete or an error, whichever way the server continues it.
func TestListingInPages(t *testing.T) {
	const objects, page = 25, 10
	offline(t)
	for _, c := range []struct {
		sends, reads string
		complete     bool
	}{
		{"NextContinuationToken", "continuation-token", true},
		{"NextMarker", "marker", true},
		{"NextMarker", "start-after", true},
		{"NextMarker", "nothing", false},
	} {
		t.Run(c.reads, func(t *testing.T) {
			mock := &s3Mock{before: func(w http.ResponseWriter, r *http.Request) bool {
				var names []string
				for i := range objects {
					if name := fmt.Sprintf("packs/%03d", i); name > r.URL.Query().Get(c.reads) {
						names = append(names, name)
					}
				}
				_, _ = fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%v</IsTruncated>", len(names) > page)
				if len(names) > page {
					names = names[:page]
					_, _ = fmt.Fprintf(w, "<%s>%s</%[1]s>", c.sends, names[page-1])
				}
				for _, name := range names {
					_, _ = fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>1</Size></Contents>", name)
				}
				_, _ = fmt.Fprint(w, "</ListBucketResult>")
				return true
			}}
			listed := 0
			var failed error
			for _, err := range open(t, mock.url(t, "kept"), noRetries).List(t.Context(), "packs/") {
				failed = err
				listed++
			}
			if !c.complete {
				expectProblem(t, failed, Wrong)
			} else if listed != objects || failed != nil {
				t.Errorf("got %d objects and error %v, want %d", listed, failed, objects)
			}
		})
	}
}
