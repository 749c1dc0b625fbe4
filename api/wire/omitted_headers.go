package wire

import (
	"net/http"
	"strconv"
)

// Most lists are bare JSON arrays, with no room for an Omitted. So it travels in HTTP headers.

const (
	moreHeader   = "Roundtable-Omitted-More"
	beforeHeader = "Roundtable-Omitted-Before"
)

// WriteOmitted sets the headers of a response.
func WriteOmitted(h http.Header, o Omitted) {
	if o.More > 0 {
		h.Set(moreHeader, strconv.Itoa(o.More))
	}
	if o.Before != "" {
		h.Set(beforeHeader, o.Before)
	}
}

// ReadOmitted returns what WriteOmitted has set.
func ReadOmitted(h http.Header) Omitted {
	more, _ := strconv.Atoi(h.Get(moreHeader)) // 0 if absent
	return Omitted{More: more, Before: h.Get(beforeHeader)}
}
