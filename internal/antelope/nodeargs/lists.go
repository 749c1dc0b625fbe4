package nodeargs

// MissingEntries returns the list entries, such as actor-blacklist lines, that were removed between two versions of a
// config.ini. It omits private keys, and returns nothing for an invalid file.
func MissingEntries(before, after string) (lines []string) {
	oldSettings, _ := ParseINI(before)
	newSettings, err := ParseINI(after)
	if err != nil {
		return nil
	}
	kept := map[Setting]bool{}
	for _, s := range newSettings {
		kept[s] = true
	}
	for _, s := range oldSettings {
		if secret := s.Key == "signature-provider" || s.Key == "peer-private-key"; Composes(s.Key) && !kept[s] && !secret {
			lines = append(lines, s.Key+" = "+s.Value)
		}
	}
	return lines
}
