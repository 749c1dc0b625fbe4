package nodeapi

import (
	"slices"

	"roundtable/chain/k1"
)

// Among returns the producer's keys that are also in keys. The argument and the result use the EOS... format.
func (p Producer) Among(keys []string) (found []string) {
	for _, text := range p.Keys {
		if key, ok := legacyForm(text, keys); ok && slices.Contains(keys, key) {
			found = append(found, key)
		}
	}
	return found
}

// SignableWith reports whether the given keys (in EOS... format) meet the producer's threshold. A non-K1 producer key
// cannot be compared, and is assumed present.
func (p Producer) SignableWith(keys []string) bool {
	weight := uint32(0)
	for i, text := range p.Keys {
		if key, ok := legacyForm(text, keys); ok && !slices.Contains(keys, key) {
			continue
		}
		if i < len(p.Weights) {
			weight += p.Weights[i]
		} else {
			weight++
		}
	}
	return len(p.Keys) == 0 || weight >= max(p.Threshold, 1)
}

// legacyForm converts a K1 key to the EOS... format. It skips the expensive parsing for known keys.
func legacyForm(text string, known []string) (string, bool) {
	if slices.Contains(known, text) {
		return text, true
	}
	key, err := k1.ParsePublic(text)
	return key.String(), err == nil
}
