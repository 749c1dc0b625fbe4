package health

// Alert is a problem that only the affected member can observe. It omits the fields of wire.Alert that follow from
// Code.
type Alert struct {
	Code     string `json:"c"`
	Severity string `json:"v"`
	Subject  string `json:"j,omitempty"`
	Since    int64  `json:"t"` // Unix ms
	Summary  string `json:"s"`
	Detail   string `json:"d,omitempty"` // the text after the summary
}
