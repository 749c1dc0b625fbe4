package health

import (
	"encoding/json"
	"strings"
)

// maxEncoded is the largest report size that fits in an Ethernet frame with gossip's fields and encryption.
const maxEncoded = 1200

// Shortened returns the report with its messages truncated as needed to fit into one packet. No message is removed
// entirely, and no other field changes. It is used only for older members, which expect a single packet.
func (r Report) Shortened() Report {
	texts := []*string{
		&r.Reason, &r.Sealed, &r.Withheld, &r.Unsure, &r.Finality.Trouble, &r.Finality.Problem, &r.Signing.Problem,
		&r.Signing.Refusal.Detail, &r.Heartbeat.Problem, &r.LogProblem, &r.Unserved, &r.Stability.Refusal,
	}
	if r.Reader != nil {
		reader := *r.Reader // do not modify the caller's value
		r.Reader = &reader
		texts = append(texts, &reader.Error, &reader.FirstConflict)
	}
	for _, limit := range []int{240, 160, 120, 80, 40} {
		if encoded, err := json.Marshal(r); err != nil || len(encoded) <= maxEncoded {
			break
		}
		for _, text := range texts {
			if len(*text) > limit {
				*text = strings.ToValidUTF8((*text)[:limit-3], "") + "..."
			}
		}
	}
	return r
}
