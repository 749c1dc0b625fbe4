package fsm

import "unicode/utf8"

// The state keeps only the start of a long text. A reader must not take that for the whole, so it gets a mark.

const cutMark = "…"

// ShownText returns an event's text, a reason or a fault as a user should see it.
func ShownText(stored string) string { return markIfFull(stored, maxText) }

// ShownProgress is ShownText for Assignment.Text.
func ShownProgress(stored string) string { return markIfFull(stored, maxPartText) }

// markIfFull marks a text that may have had no room for its next character.
func markIfFull(text string, limit int) string {
	if len(text) > limit-utf8.UTFMax {
		return text + cutMark
	}
	return text
}

// markedMessagesSince is the first entry version that marks a job's shortened message.
const markedMessagesSince = 13

// jobMessage is like jobText, but marks a text that it shortens. The length would not tell later, since a transaction's
// id fills the room exactly.
func (s *State) jobMessage(text string, size int) string {
	kept := jobText(text, size)
	if kept == text || !s.useVersion(markedMessagesSince) {
		return kept
	}
	return jobText(text, size-len(cutMark)) + cutMark
}
