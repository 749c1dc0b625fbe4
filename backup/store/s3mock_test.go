package store

import (
	"cmp"
	"encoding/xml"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// s3Mock implements the parts of S3 that a store needs, with the differences between compatible stores. It checks no
// signatures.
type s3Mock struct {
	conditions bool                                              // knows If-None-Match; otherwise refuses it
	ignores    bool                                              // accepts If-None-Match without effect
	header     bool                                              // knows x-oss-forbid-overwrite
	strict     bool                                              // refuses x-oss-forbid-overwrite
	versioned  bool                                              // keeps all versions
	before     func(w http.ResponseWriter, r *http.Request) bool // may answer itself; may be nil

	mu      sync.Mutex
	objects map[string][]s3Version // oldest first
	last    int
}

type s3Version struct {
	id      string
	body    []byte
	deleted bool
	at      time.Time
}

func (m *s3Mock) url(t *testing.T, path string) string {
	t.Helper()
	m.objects = map[string][]s3Version{}
	server := httptest.NewServer(m)
	t.Cleanup(server.Close)
	return "s3://" + path + "?region=x&anonymous=true&endpoint=" + url.QueryEscape(server.URL)
}

func s3Refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	_, _ = io.WriteString(w, "<Error><Code>"+code+"</Code></Error>")
}

func (m *s3Mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if m.before != nil && m.before(w, r) {
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	_, name, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	all := m.objects[name]
	existing := len(all) > 0 && !all[len(all)-1].deleted
	switch {
	case r.Method == http.MethodGet && name == "":
		m.list(w, r.URL.Query())
	case r.Method == http.MethodPut && r.Header.Get("If-None-Match") != "" && !m.conditions && !m.ignores,
		r.Method == http.MethodPut && r.Header.Get("X-Oss-Forbid-Overwrite") != "" && m.strict:
		s3Refuse(w, http.StatusNotImplemented, "NotImplemented")
	case r.Method == http.MethodPut && existing && r.Header.Get("If-None-Match") == "*" && m.conditions:
		s3Refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
	case r.Method == http.MethodPut && existing && r.Header.Get("X-Oss-Forbid-Overwrite") == "true" &&
		m.header && !m.versioned:
		s3Refuse(w, http.StatusConflict, "FileAlreadyExists")
	case r.Method == http.MethodPut:
		m.add(w, name, s3Version{body: body})
	case r.Method == http.MethodDelete && r.URL.Query().Has("versionId"):
		if all = slices.DeleteFunc(all, func(v s3Version) bool { return v.id == r.URL.Query().Get("versionId") }); len(all) > 0 {
			m.objects[name] = all
		} else {
			delete(m.objects, name)
		}
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodDelete && m.versioned:
		w.Header().Set("X-Amz-Delete-Marker", "true")
		m.add(w, name, s3Version{deleted: true})
	case r.Method == http.MethodDelete:
		delete(m.objects, name)
		w.WriteHeader(http.StatusNoContent)
	case !existing:
		s3Refuse(w, http.StatusNotFound, "NoSuchKey")
	default:
		_, _ = w.Write(all[len(all)-1].body)
	}
}

func (m *s3Mock) add(w http.ResponseWriter, name string, v s3Version) {
	m.last++
	v.at = time.Now()
	if m.versioned {
		v.id = strconv.Itoa(m.last)
		w.Header().Set("X-Amz-Version-Id", v.id)
		m.objects[name] = append(m.objects[name], v)
	} else {
		m.objects[name] = []s3Version{v}
	}
}

func (m *s3Mock) list(w http.ResponseWriter, q url.Values) {
	type entry struct {
		Key, VersionId, LastModified string
		Size                         int
		IsLatest                     bool
	}
	var answer struct {
		XMLName               xml.Name `xml:"Result"`
		Contents              []entry
		Version, DeleteMarker []entry
		NextContinuationToken string `xml:",omitempty"`
		IsTruncated           bool
	}
	var names []string
	for name := range m.objects {
		if strings.HasPrefix(name, q.Get("prefix")) && name > q.Get("continuation-token") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	limit, _ := strconv.Atoi(cmp.Or(q.Get("max-keys"), "1000"))
	for _, name := range names {
		all := m.objects[name]
		for i, v := range slices.Backward(all) {
			e := entry{name, v.id, v.at.UTC().Format("2006-01-02T15:04:05.000Z"), len(v.body), i == len(all)-1}
			switch {
			case !q.Has("versions") && e.IsLatest && !v.deleted:
				answer.Contents = append(answer.Contents, e)
			case q.Has("versions") && v.deleted:
				answer.DeleteMarker = append(answer.DeleteMarker, e)
			case q.Has("versions"):
				answer.Version = append(answer.Version, e)
			}
		}
		if len(answer.Contents) == limit {
			answer.NextContinuationToken, answer.IsTruncated = name, true
			break
		}
	}
	_ = xml.NewEncoder(w).Encode(answer)
}
