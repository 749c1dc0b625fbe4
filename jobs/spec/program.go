package spec

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"roundtable/fsm"
	"roundtable/internal/textutil"
)

// programDigest identifies the command that supplies an action's data, whatever the job's name and the path of the jobs
// folder, dir. It is "" for other jobs. The state stores it, so it must stay the same for an unchanged file.
func (j Job) programDigest(dir string) string {
	if j.Spec.Kind != fsm.JobAction || j.Command == nil {
		return ""
	}
	var words []string
	for _, word := range j.Command.Run {
		words = append(words, strings.TrimPrefix(word, Path(dir, ".")))
	}
	canonical, _ := textutil.StableJSON([]any{words, j.Command.Env}) // these types always encode
	sum := sha256.Sum256(canonical)
	return hex.EncodeToString(sum[:8])
}
