package publicapi

import (
	"bytes"
	"net/http"
	"strconv"
	"strings"
)

// A message is plain if it is HTTP/1.1 as nearly all programs write it, its length is unambiguous, and it keeps the connection open. This file
// parses plain messages only. All others are left to net/http.

var crlf = []byte("\r\n")

// notPlain are headers that only net/http may interpret.
var notPlain = []string{"Transfer-Encoding", "Expect", "Upgrade", "Trailer", forwarded}

// head is the header section of a plain message.
type head struct {
	host   []byte
	kind   []byte // Content-Type
	length int    // Content-Length; -1: none
}

// parseHead parses the lines after the first one, and returns what follows them.
func parseHead(text []byte) (h head, rest []byte, plain bool) {
	h.length = -1
	for {
		line, rest, ok := bytes.Cut(text, crlf)
		if !ok || len(line) == 0 {
			return h, rest, ok
		}
		if !h.add(line) {
			return h, nil, false
		}
		text = rest
	}
}

// add parses one header and reports whether it is plain.
func (h *head) add(line []byte) bool {
	colon := bytes.IndexByte(line, ':')
	if colon <= 0 || !spelled(line[:colon], "-") {
		return false
	}
	name, value := line[:colon], bytes.Trim(line[colon+1:], " ")
	for _, c := range value {
		if c < ' ' || c > '~' {
			return false
		}
	}
	switch {
	case is(name, "Host"):
		first := h.host == nil
		h.host = value
		return first && len(value) > 0 && spelled(value, ".-:[]")
	case is(name, "Content-Length"):
		first := h.length < 0
		n, err := strconv.ParseUint(string(value), 10, 31)
		h.length = int(n)
		return first && err == nil
	case is(name, "Content-Type"):
		first := h.kind == nil
		h.kind = value
		return first && len(value) > 0
	case is(name, "Connection"):
		return is(value, "keep-alive")
	}
	for _, special := range notPlain {
		if is(name, special) {
			return false
		}
	}
	return true
}

// parseRequest parses text that is exactly one plain request.
func parseRequest(text []byte) (q query, plain bool) {
	line, rest, _ := bytes.Cut(text, crlf)
	line, ok := bytes.CutSuffix(line, []byte(" HTTP/1.1"))
	method, path, _ := bytes.Cut(line, []byte(" "))
	if !ok || string(method) != http.MethodPost && string(method) != http.MethodGet || len(path) == 0 || path[0] != '/' || !spelled(path, "_/") {
		return q, false
	}
	h, body, plain := parseHead(rest)
	return query{path: string(path), body: body}, plain && h.host != nil && len(body) == max(h.length, 0)
}

// parseResponse parses the start of a plain response that has a body. size is the number of bytes before that body.
func parseResponse(text []byte) (status int, h head, size int, plain bool) {
	line, rest, _ := bytes.Cut(text, crlf)
	line, ok := bytes.CutPrefix(line, []byte("HTTP/1.1 "))
	code, reason, _ := bytes.Cut(line, []byte(" "))
	status, err := strconv.Atoi(string(code))
	if !ok || err != nil || len(code) != 3 || !hasBody(status) || !spelled(reason, " ") {
		return 0, h, 0, false
	}
	h, rest, plain = parseHead(rest)
	return status, h, len(text) - len(rest), plain && h.length >= 0
}

// hasBody reports whether a response with this status is final and has a body, as all of nodeos' responses do.
func hasBody(status int) bool {
	return status >= http.StatusOK && status != http.StatusNoContent && status != http.StatusNotModified
}

// is compares ASCII text, ignoring case.
func is(text []byte, want string) bool {
	return len(text) == len(want) && strings.EqualFold(string(text), want)
}

// spelled reports whether text has only letters, digits and the given characters.
func spelled(text []byte, others string) bool {
	for _, c := range text {
		letter, digit := c|0x20 >= 'a' && c|0x20 <= 'z', c >= '0' && c <= '9'
		if !letter && !digit && strings.IndexByte(others, c) < 0 {
			return false
		}
	}
	return true
}
