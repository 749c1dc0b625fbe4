package wire

// Omitted says what a list leaves out. The zero value means nothing.
type Omitted struct {
	More int `json:"more,omitempty"` // entries that the request's limit cut off
	// Before is set if old entries are no longer kept. The list is complete only from this time on.
	Before string `json:"before,omitempty"`
}
