package finalizer

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/internal/durable"
)

// KeyStatus is a key's status: whether a home's node may use it.
type KeyStatus string

// The standings. They are stored in the home.
const (
	Unknown KeyStatus = ""      // the operator supplied it, and the chain has not shown whether it is in use
	InUse   KeyStatus = "taken" // another node has voted with it. Only an operator clears this: that node may return
	Free    KeyStatus = "free"  // no other node votes with it; this node gets it at its next start
	Own     KeyStatus = "own"   // it was generated here, or this node has run with it
)

// Usable reports whether the node may be started with the key.
func (s KeyStatus) Usable() bool { return s == Free || s == Own }

// InUseHint says what an operator can do about a key that is InUse. all lists the keys in the member's configuration.
func InUseHint(home, key string, all []string) string {
	text := "delete its line from your " + Source(home, key)
	if !slices.ContainsFunc(all, func(other string) bool { return other != key && StatusOf(home, other) != InUse }) {
		text += " and give this member its own key, as roundtable init --start does"
	}
	return text + "; or stop the other node for good, then run on this host: roundtable finalizer reset"
}

const standingsFolder = "finalizer-checks"

// standingPath gives each key its own file, because both init and a running manager write standings.
func standingPath(home, key string) string {
	return filepath.Join(home, standingsFolder, fmt.Sprintf("%.8x", sha256.Sum256([]byte(key))))
}

// StatusOf returns the recorded standing of a key. It is Unknown if it cannot be read.
func StatusOf(home, key string) KeyStatus { return readStanding(standingPath(home, key)) }

func readStanding(path string) KeyStatus {
	text, _ := os.ReadFile(path)
	if s := KeyStatus(strings.TrimSpace(string(text))); s == InUse || s.Usable() {
		return s
	}
	return Unknown
}

// SetStatus records the standing of a key.
func SetStatus(home, key string, s KeyStatus) error {
	if StatusOf(home, key) == s {
		return nil
	}
	return durable.Write(standingPath(home, key), []byte(s+"\n"))
}

// ForgetFree makes all Free keys Unknown, except the watched ones. Another node may begin to vote with such a key.
func ForgetFree(home string, watched []string) error {
	dir := filepath.Join(home, standingsFolder)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		isWatched := slices.ContainsFunc(watched, func(key string) bool { return standingPath(home, key) == path })
		if !isWatched && readStanding(path) == Free {
			err = errors.Join(err, durable.Remove(path))
		}
	}
	return err
}
