// Package omitted carries a wire.Omitted in HTTP headers, since most lists are bare JSON arrays.
package omitted

import (
	"net/http"
	"strconv"

	"roundtable/api/wire"
)

const (
	moreHeader   = "Roundtable-Omitted-More"
	beforeHeader = "Roundtable-Omitted-Before"
)

// Write sets the headers of a response.
func Write(h http.Header, o wire.Omitted) {
	if o.More > 0 {
		h.Set(moreHeader, strconv.Itoa(o.More))
	}
	if o.Before != "" {
		h.Set(beforeHeader, o.Before)
	}
}

// Read returns what Write has set.
func Read(h http.Header) wire.Omitted {
	more, _ := strconv.Atoi(h.Get(moreHeader)) // 0 if absent
	return wire.Omitted{More: more, Before: h.Get(beforeHeader)}
}
