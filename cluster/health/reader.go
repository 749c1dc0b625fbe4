package health

// Reader is a reader's status as gossiped to every member. See wire.ReaderSummary for its fields and their values.
type Reader struct {
	State        string  `json:"s"`
	Error        string  `json:"e,omitempty"`
	Held         string  `json:"h,omitempty"`
	Advice       string  `json:"v,omitempty"`
	Replaying    bool    `json:"r,omitempty"`
	Head         uint32  `json:"n,omitempty"`
	Final        uint32  `json:"f,omitempty"`
	LastUploaded uint32  `json:"u,omitempty"`
	SpoolSeconds float64 `json:"a,omitempty"`
	Conflicts    int     `json:"x,omitempty"`
	Missing      uint32  `json:"m,omitempty"`
	Streams      int     `json:"c,omitempty"`
	ListenFailed bool    `json:"l,omitempty"`
	StartBlock   uint32  `json:"b,omitempty"`
	StopBlock    uint32  `json:"z,omitempty"`

	FirstConflict string `json:"xn,omitempty"`
	Unchecked     bool   `json:"k,omitempty"`
}
