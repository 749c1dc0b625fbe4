package backup

import (
	"bytes"
	"fmt"
	"slices"

	"filippo.io/age"

	"roundtable/internal/hint"
)

// A recipient that is added to an existing repository could restore nothing: neither the key check nor the packs that
// later backups reuse are encrypted for it. An age header does not say whom it is for, so the key check's header gets a
// mark for each recipient. Marks are stanzas of an unknown type, which age and earlier releases ignore.

const markStanza = "roundtable-recipient"

// markOf identifies a recipient in a repository without revealing it. It returns "" if the recipient has no text form.
func markOf(r age.Recipient, repository string) string {
	text, ok := r.(fmt.Stringer)
	if !ok {
		return ""
	}
	return sumOf([]byte(repository + text.String())).String()
}

// markedRecipient adds its mark to the header of what is encrypted for it.
type markedRecipient struct {
	age.Recipient
	mark string
}

// WrapWithLabels implements age.RecipientWithLabels.
func (m markedRecipient) WrapWithLabels(fileKey []byte) (stanzas []*age.Stanza, labels []string, err error) {
	if labeled, ok := m.Recipient.(age.RecipientWithLabels); ok {
		stanzas, labels, err = labeled.WrapWithLabels(fileKey)
	} else {
		stanzas, err = m.Wrap(fileKey)
	}
	return append(stanzas, &age.Stanza{Type: markStanza, Args: []string{m.mark}}), labels, err
}

// marked returns the keys that seal a repository's key check.
func (k keys) marked(repository string) keys {
	k.recipients = slices.Clone(k.recipients)
	for i, r := range k.recipients {
		if mark := markOf(r, repository); mark != "" {
			k.recipients[i] = markedRecipient{r, mark}
		}
	}
	return k
}

// extraMarks returns the marks of the recipients for which k has no identity.
func (k keys) extraMarks(repository string) (marks []string) {
	known := []string{""}
	for _, own := range (keys{identities: k.identities}).withRecipients().recipients {
		known = append(known, markOf(own, repository))
	}
	for _, r := range k.recipients {
		mark := markOf(r, repository)
		if !slices.Contains(known, mark) && !slices.Contains(marks, mark) {
			marks = append(marks, mark)
		}
	}
	return marks
}

// headerReader is an identity that decrypts nothing, but notes whom a file was encrypted for.
type headerReader struct {
	marks      []string
	recipients int
}

// Unwrap implements age.Identity.
func (h *headerReader) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	for _, s := range stanzas {
		if s.Type == markStanza {
			h.marks = append(h.marks, s.Args...)
		} else {
			h.recipients++
		}
	}
	return nil, age.ErrIncorrectIdentity
}

// checkRecipients returns ErrKey if one of the extra recipients was added after the repository's creation. A repository
// of an earlier release has no marks, so only their number can be compared. Its backups go on, with a warning: they
// were accepted so far, and the members' key restores them.
func (r *Repository) checkRecipients() error {
	extra := r.keys.extraMarks(r.format.id)
	if len(extra) == 0 {
		return nil
	}
	var header headerReader
	// This always fails; checkKeys has shown that the header is valid.
	_, _ = age.Decrypt(bytes.NewReader(r.format.check), &header)

	const problem = "a recipient was added after the repository was created, so it could restore no backup"
	const advice = "remove it from recipients, or use an empty store for a new repository"
	if len(header.marks) == 0 {
		if len(extra) >= header.recipients { // one of those is our own key
			r.log.Warn(problem, "hint", advice)
		}
		return nil
	}
	if slices.ContainsFunc(extra, func(mark string) bool { return !slices.Contains(header.marks, mark) }) {
		return hint.With(fmt.Errorf("%w: %s", ErrKey, problem), advice)
	}
	return nil
}
