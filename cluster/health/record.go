package health

// Record is a member's part in saving the cluster in its backup repositories.
type Record struct {
	CanSave bool   `json:"c,omitempty"` // it has the CA key and a repository
	Saved   int64  `json:"t,omitempty"` // Unix ms of this generation's newest record that it knows of; 0: none
	Problem string `json:"p,omitempty"` // why its last attempt to save failed
	Since   int64  `json:"s,omitempty"` // Unix ms: since when all its attempts have failed
}
