package announce

import (
	"cmp"
	"slices"
)

// maxEvents limits a message, because it counts only if it is delivered whole. A program that makes a few requests for
// each event must finish within its timeout, or a backlog would never drain.
const maxEvents = 16

// mostUrgent returns the notifications that fit into one message. The others still differ from the log, so they follow
// in the next. Those with the same key stay in order, and an alert's start is never parted from its end.
func mostUrgent(list []notification) []notification {
	if len(list) <= maxEvents {
		return list
	}
	var keys []string
	byKey := map[string][]notification{}
	urgency := map[string]int{}
	for _, n := range list {
		if byKey[n.key] == nil {
			keys = append(keys, n.key)
			urgency[n.key] = sortKey(n.event)
		}
		byKey[n.key] = append(byKey[n.key], n)
		urgency[n.key] = min(urgency[n.key], sortKey(n.event))
	}
	slices.SortStableFunc(keys, func(a, b string) int { return cmp.Compare(urgency[a], urgency[b]) })
	var chosen []notification
	for _, key := range keys {
		group := byKey[key]
		room := maxEvents - len(chosen)
		isAlert := group[0].event.State != Happened
		if isAlert && len(group) > room {
			break
		}
		chosen = append(chosen, group[:min(len(group), room)]...)
	}
	return chosen
}
