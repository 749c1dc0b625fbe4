package backup

import (
	"fmt"
	"path"
	"strconv"
	"strings"
)

// Names and prefixes of objects. packs/ and tables/ have a subfolder for each backup, named after its ID.
const (
	formatName      = "format"
	packsPrefix     = "packs/"
	tablesPrefix    = "tables/"
	pendingPrefix   = "pending/"
	aheadPrefix     = "ahead/"
	manifestsPrefix = "manifests/"
	summariesPrefix = "summaries/"
	clockPrefix     = "clock/"
)

// RecordsPrefix is where a cluster saves itself (package record). This package leaves those objects alone.
const RecordsPrefix = "records/"

func numberedName(prefix, id string, number uint32) string {
	return fmt.Sprintf("%s%s/%08d", prefix, id, number)
}

// parseNumbered is the inverse of numberedName.
func parseNumbered(name string) (at, id string, number uint32, ok bool) {
	folder, last := path.Split(name)
	for _, at := range []string{packsPrefix, tablesPrefix} {
		id, under := strings.CutPrefix(strings.TrimSuffix(folder, "/"), at)
		n, err := strconv.ParseUint(last, 10, 32)
		if under && err == nil && validID(id) == nil && numberedName(at, id, uint32(n)) == name {
			return at, id, uint32(n), true
		}
	}
	return "", "", 0, false
}
