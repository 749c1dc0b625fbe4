package backfill

import (
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"roundtable/internal/hint"
)

var (
	explicitNumber = regexp.MustCompile(`^(\d+)=(.+)$`)
	idInName       = regexp.MustCompile(`(?:^|[^0-9a-f])([0-9a-f]{8})[0-9a-f]{56}(?:$|[^0-9a-f])`)
	// numberAtEnd also captures the text before the number. Requiring five digits excludes years, months and days.
	numberAtEnd = regexp.MustCompile(`^(|.*[-_])(\d{5,10})(?:\.[a-z][a-z0-9]*)*$`)
	dateAtEnd   = regexp.MustCompile(`(?:\d{4}[-_.]?\d\d[-_.]?\d\d|\d\d[-_.]\d\d[-_.]\d{4})[-_T]+$`)

	extension         = regexp.MustCompile(`(?i)\.[a-z][a-z0-9]*~?$`)
	snapshotExtension = regexp.MustCompile(`(?i)^\.(bin|snap|snapshot|tar|t?gz|t?zstd?|t?bz2|t?xz)$`)
	checksumLine      = regexp.MustCompile(`^[0-9a-f]{32,}\s`)
)

func fileName(source string) string {
	name, _, _ := strings.Cut(source, "?")
	return path.Base(name)
}

// IsSnapshot reports whether a line in a snapshot list may name a snapshot, rather than a comment or checksum.
func IsSnapshot(text string) bool {
	if strings.HasPrefix(text, "#") || checksumLine.MatchString(text) {
		return false
	}
	ending := extension.FindString(fileName(text))
	return explicitNumber.MatchString(text) || ending == "" || snapshotExtension.MatchString(ending)
}

// parseSnapshot returns the block number and source of a snapshot given as SOURCE or NUMBER=SOURCE.
func parseSnapshot(text string) (block uint64, source string, err error) {
	const remedy = "write the snapshot as NUMBER=FILE or NUMBER=URL"
	if m := explicitNumber.FindStringSubmatch(text); m != nil {
		block, err = strconv.ParseUint(m[1], 10, 32)
		return block, m[2], err
	}
	name := fileName(text)
	if m := idInName.FindStringSubmatch(name); m != nil {
		block, err = strconv.ParseUint(m[1], 16, 32)
	} else if m := numberAtEnd.FindStringSubmatch(name); m != nil {
		if mayBeTime(m[1], m[2]) {
			return 0, "", hint.With(fmt.Errorf("in the name %.200q, %s may be a date or a time", name, m[2]), remedy)
		}
		block, err = strconv.ParseUint(m[2], 10, 32)
	}
	if block == 0 || err != nil {
		return 0, "", hint.With(fmt.Errorf("the name %.200q has no block number or block id", name), remedy)
	}
	return block, text, nil
}

// mayBeTime reports whether a name's trailing digits could be a date or time. before is the preceding text.
func mayBeTime(before, digits string) bool {
	const firstYear = 2018 // no Antelope chain is older
	recent := func(t time.Time) bool { return t.Year() >= firstYear && t.Year() <= time.Now().Year()+1 }
	for _, layout := range []string{"20060102", "02012006", "01022006", "060102", "200601", "2006010215", "0601021504"} {
		if t, err := time.Parse(layout, digits); err == nil && len(digits) == len(layout) && recent(t) {
			return true
		}
	}
	seconds, _ := strconv.ParseInt(digits, 10, 64) // cannot overflow: at most ten digits
	_, err := time.Parse("150405", digits)
	return recent(time.Unix(seconds, 0)) || (err == nil && dateAtEnd.MatchString(before))
}
