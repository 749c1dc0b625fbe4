package main

import (
	"maps"
	"slices"
	"strings"

	"roundtable/api"
)

// printSigning prints the gate's last refusal if slots were missed, and a line for each signing key.
func printSigning(w *printer, o api.Overview) {
	s := o.Signing
	if s == nil { // an older manager
		return
	}
	if r := s.LastRefusal; r != nil && (o.Round.Missed > 0 || o.Round.Current != nil && o.Round.Current.Missed > 0) {
		w.para("", "refused   ", "last by the gate of "+r.Member+" at "+clockUTC(r.At)+": "+r.Detail)
	}
	for _, k := range s.Keys {
		w.para("", "key       ", k.Key+": "+keyUse(k, s.Known)+"; "+keyOwners(k))
	}
}

// keyUse says where the chain has a key.
func keyUse(k api.SigningKey, known bool) string {
	switch {
	case !known:
		return "unknown whether the chain wants it"
	case len(k.WantedBy) == 0:
		return "unused"
	}
	return strings.Join(k.WantedBy, ", ")
}

// keyOwners says which members can sign with a key.
func keyOwners(k api.SigningKey) string {
	byState := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(k.Members)) {
		byState[k.Members[id]] = append(byState[k.Members[id]], id)
	}
	if len(byState["ready"]) == len(k.Members) {
		return "ready on all members"
	}
	var parts []string
	for _, state := range slices.Sorted(maps.Keys(byState)) {
		label := strings.ReplaceAll(state, "needs_restart", "waits for a restart of nodeos")
		parts = append(parts, label+" on "+strings.Join(byState[state], ", "))
	}
	return strings.Join(parts, "; ")
}
