package config

import "roundtable/internal/fsutil"

// Warnings reports settings that work, but probably do not do what was intended. See Problems.
func (c *Config) Warnings() error {
	var found problems
	for _, stray := range c.strays {
		used, _ := fsutil.Abs(stray.Path) // it exists, so the current folder is known
		found.add(c, stray.key, "write the full path of the one that you mean",
			"a relative path should lead to %s, but %s is used, as in earlier releases", stray.Meant, used)
	}
	return found.join()
}
