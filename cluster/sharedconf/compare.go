package sharedconf

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Member is one side of a comparison.
type Member struct {
	ID      string
	Summary *Summary // nil: unknown
	// Optional is set for a witness or reader, which may lack settings that others have, or have ones they lack.
	Optional bool
}

// Difference lists how one member differs from the others.
type Difference struct {
	Member  string
	Lacks   []Topic
	Differs []Topic
	Refused []Topic
	From    []string // the members that it differs from; none if nobody has working credentials
}

// Compare returns a Difference for each member that deviates from the most common settings. The majority may be wrong:
// the first host to get a rotated secret is in the minority.
func Compare(members []Member) (list []Difference) {
	found := make([]Difference, len(members))
	for topic := range NumTopics {
		compare(members, found, topic, func(s *Summary) Digest { return s.Of(topic) })
	}
	repositories := map[Digest]Digest{}
	for _, m := range members {
		maps.Copy(repositories, m.Summary.rulesByName())
	}
	for name := range repositories {
		compare(members, found, Retention, func(s *Summary) Digest { return s.rulesByName()[name] })
	}
	for i, d := range found {
		if len(d.From)+len(d.Refused) > 0 {
			slices.Sort(d.From)
			d.Member = members[i].ID
			d.From = slices.Compact(d.From)
			d.Differs = slices.Compact(d.Differs)
			list = append(list, d)
		}
	}
	return list
}

// compare compares one digest across members, and records the differences of members[i] in found[i].
func compare(members []Member, found []Difference, topic Topic, digest func(*Summary) Digest) {
	owners := map[Digest][]string{}
	common := Exempt
	required := false
	for _, m := range members {
		if d := digest(m.Summary); d.IsHash() {
			owners[d] = append(owners[d], m.ID)
			required = required || !m.Optional
			if len(owners[d]) > len(owners[common]) {
				common = d
			}
		}
	}
	for i, m := range members {
		switch d, f := digest(m.Summary), &found[i]; {
		case d == Refused:
			f.Refused = append(f.Refused, topic)
		case d == Missing && required && !m.Optional:
			f.Lacks = append(f.Lacks, topic)
		case d.IsHash() && d != common && !topic.MayDiffer():
			f.Differs = append(f.Differs, topic)
		default:
			continue
		}
		found[i].From = append(found[i].From, owners[common]...)
	}
}

// String returns a sentence such as "m3 lacks the settings for notifications and jobs".
func (d Difference) String() string {
	var parts []string
	if len(d.Lacks) > 0 {
		parts = append(parts, "lacks the settings for "+enumerate(d.Lacks))
	}
	if len(d.Differs) > 0 {
		parts = append(parts, "has different settings from "+enumerate(d.From)+" for "+enumerate(d.Differs))
	}
	if len(d.Refused) > 0 {
		parts = append(parts, "has "+enumerate(d.Refused)+" that are refused")
	}
	return d.Member + " " + strings.Join(parts, ", and ")
}

// Source returns a member to copy from that has no differences of its own, or "".
func (d Difference) Source(all []Difference) string {
	for _, id := range d.From {
		if !slices.ContainsFunc(all, func(other Difference) bool { return other.Member == id }) {
			return id
		}
	}
	return ""
}

func enumerate[T any](items []T) string {
	var b strings.Builder
	for i, item := range items {
		if i > 0 && i == len(items)-1 {
			b.WriteString(" and ")
		} else if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprint(&b, item)
	}
	return b.String()
}
