// Package web serves the dashboard and the manual: plain HTML, CSS and JavaScript, without a build step.
//
// The page finds the API relative to its own address, so it works behind a proxy with a path prefix. Its server must
// handle the session routes and the requests that `roundtable dashboard` forwards.
package web

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"maps"
	"mime"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"roundtable/docs"
)

//go:embed page
var files embed.FS

// policy limits the page to its own files and its own server.
const policy = "default-src 'none'; script-src 'self'; worker-src 'self'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self'; manifest-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
	"require-trusted-types-for 'script'; trusted-types worker"

const (
	index    = "index.html"
	pageList = "pages.txt" // lists the manual's pages, one path per line
)

type file struct {
	contentType, etag string
	plain, gzipped    []byte
}

// prepared returns all files by base name, compressing them once on first use.
var prepared = sync.OnceValue(func() map[string]file {
	all := map[string]file{}
	for _, source := range []fs.FS{files, docs.Pages} {
		// Reading an embedded file cannot fail.
		_ = fs.WalkDir(source, ".", func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			text, err := fs.ReadFile(source, name)
			all[path.Base(name)] = prepare(name, text)
			return err
		})
	}
	pages, _ := fs.Glob(docs.Pages, "*.md") // the patterns are valid
	reference, _ := fs.Glob(docs.Pages, "reference/*.md")
	all[pageList] = prepare(pageList, []byte(strings.Join(append(pages, reference...), "\n")))
	// The page's ETag covers all files, so that an open page can detect a Roundtable upgrade.
	etags := ""
	for _, name := range slices.Sorted(maps.Keys(all)) {
		etags += all[name].etag
	}
	page := all[index]
	page.etag = etag([]byte(etags))
	all[index] = page
	return all
})

func prepare(name string, text []byte) file {
	contentType := mime.TypeByExtension(path.Ext(name))
	switch path.Ext(name) { // the system's MIME table may have other types for these
	case ".js":
		contentType = "text/javascript; charset=utf-8"
	case ".txt":
		contentType = "text/plain; charset=utf-8"
	case ".md":
		contentType = "text/markdown; charset=utf-8"
	}
	var gzipped bytes.Buffer
	w, _ := gzip.NewWriterLevel(&gzipped, gzip.BestCompression) // fails only for an invalid level
	_, _ = w.Write(text)                                        // writing to a buffer cannot fail
	_ = w.Close()
	return file{contentType, etag(text), text, gzipped.Bytes()}
}

func etag(text []byte) string {
	sum := sha256.Sum256(text)
	return `W/"` + hex.EncodeToString(sum[:8]) + `"`
}

// Serve answers GET and HEAD for one of the page's files; "" is the page itself. It returns false, and writes nothing,
// if there is no such file. Browsers must revalidate each time, so that the page is never older than the running
// binary.
func Serve(w http.ResponseWriter, r *http.Request, name string) bool {
	if name == "" {
		name = index
	}
	f, ok := prepared()[name]
	if !ok {
		return false
	}
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-cache")
	h.Add("Vary", "Accept, Accept-Encoding")
	h.Set("ETag", f.etag)
	if strings.Contains(r.Header.Get("If-None-Match"), f.etag) {
		w.WriteHeader(http.StatusNotModified)
		return true
	}
	body := f.plain
	if acceptsGzip(r) {
		body = f.gzipped
		h.Set("Content-Encoding", "gzip")
	}
	h.Set("Content-Type", f.contentType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(http.StatusOK)
	if r.Method != http.MethodHead {
		_, _ = w.Write(body) // the browser may have disconnected
	}
	return true
}

// acceptsGzip reports whether a request lists gzip, and does not refuse it with q=0.
func acceptsGzip(r *http.Request) bool {
	for entry := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		coding, weight, _ := strings.Cut(strings.ReplaceAll(entry, " ", ""), ";q=")
		if strings.Contains(coding, "gzip") {
			q, err := strconv.ParseFloat(weight, 64)
			return err != nil || q > 0
		}
	}
	return false
}

// Wanted reports whether a request wants the page, meaning that it comes from a browser rather than an API client.
func Wanted(r *http.Request) bool {
	return strings.Contains(strings.Join(r.Header["Accept"], ","), "text/html")
}
