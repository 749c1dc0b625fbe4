// Package config loads one manager's configuration from config.toml, the environment (ROUNDTABLE_<SECTION>_<KEY>) and
// the caller's flags, in increasing order of precedence.
//
// It defines the keys, their defaults and their valid values. It is strict: an unknown key, a value of the wrong type
// or one that would break a guarantee prevents startup. All problems are reported together, with file, key, value and a
// hint. The package opens no sockets, starts nothing, changes no files, and holds no secrets, since private keys are
// referenced by path. Read config.go first, then validate.go. shared.go finds the settings that members compare.
package config
