package standin

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Besides the policy, the --sim-finalizers file holds the system contract's finalizer key state:
//
//	+registered NAME KEY          a finkeys row; with no rows, there is no table and every key is accepted
//	+permission NAME PERM PUBKEY  an extra permission of an account
//	+unlinked NAME                no permission of the account is linked to actfinkey
//	+threshold N                  votes needed for a certificate, instead of two thirds
//	+delay N                      delay key activation by N certified blocks, to imitate the wait for finality
//	+proposed NAME KEY BLOCK      written by actfinkey: the key becomes active when this block is certified

// contractState is the --sim-finalizers file, split into lines and words.
type contractState [][]string

func readContractState(file string) (c contractState) {
	for line := range strings.Lines(readSimFile(file)) {
		if words := strings.Fields(line); len(words) > 1 {
			c = append(c, words)
		}
	}
	return c
}

// lines returns the arguments of each line that begins with word and has that many arguments.
func (c contractState) lines(word string, arguments int) (found [][]string) {
	for _, words := range c {
		if words[0] == word && len(words) == 1+arguments {
			found = append(found, words[1:])
		}
	}
	return found
}

// number returns the integer argument of the line that begins with word, or 0.
func (c contractState) number(word string) (n int) {
	for _, args := range c.lines(word, 1) {
		n, _ = strconv.Atoi(args[0])
	}
	return n
}

func (c contractState) policy() (policy []finalizerKey) {
	for _, words := range c {
		if len(words) == 2 && words[0][0] != '+' {
			policy = append(policy, finalizerKey{words[0], words[1]})
		}
	}
	return policy
}

// refusal returns why the contract rejects actfinkey, or "".
func (c contractState) refusal(name, key string) string {
	active := c.lines(name, 1)
	if len(active) == 0 {
		return "finalizer " + name + " has not registered any finalizer keys"
	}
	registered := c.lines("+registered", 2)
	if len(registered) > 0 && !slices.ContainsFunc(registered, func(r []string) bool { return r[0] == name && r[1] == key }) {
		return "finalizer key was not registered: " + key
	}
	newest := active[0][0]
	for _, p := range c.lines("+proposed", 3) {
		if p[0] == name {
			newest = p[1]
		}
	}
	if newest == key {
		return "finalizer key was already active: " + key
	}
	return ""
}

// isDueProposal reports whether a line is a proposal that takes effect once the given block is certified.
func isDueProposal(words []string, certified uint32) bool {
	if words[0] != "+proposed" || len(words) != 4 {
		return false
	}
	block, err := strconv.ParseUint(words[3], 10, 32)
	return err == nil && block <= uint64(certified)
}

// promoted returns the state with all due proposals applied to the policy.
func (c contractState) promoted(certified uint32) (next contractState) {
	for _, words := range c {
		if !isDueProposal(words, certified) {
			next = append(next, words)
			continue
		}
		if i := slices.IndexFunc(next, func(w []string) bool { return w[0] == words[1] }); i >= 0 {
			next[i] = words[1:3]
		}
	}
	return next
}

// change rewrites the file under a lock, since other nodes share it. f.mu must be held.
func (f *finalizers) change(edit func(contractState) contractState) error {
	lock, err := os.OpenFile(f.file+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	var text strings.Builder
	for _, words := range edit(readContractState(f.file)) {
		text.WriteString(strings.Join(words, " ") + "\n")
	}
	f.lastRead = time.Time{}
	fresh := f.file + ".new"
	// Nodes run by other users must be able to read it, whatever our umask.
	return errors.Join(os.WriteFile(fresh, []byte(text.String()), 0o644), os.Chmod(fresh, 0o644), os.Rename(fresh, f.file))
}

// promote activates the proposed keys that were waiting for a certificate. f.mu must be held.
func (f *finalizers) promote(certified uint32) {
	if slices.ContainsFunc(f.state, func(words []string) bool { return isDueProposal(words, certified) }) {
		_ = f.change(func(c contractState) contractState { return c.promoted(certified) }) // retried at the next block
	}
}

// propose records an accepted actfinkey.
func (f *finalizers) propose(name, key string, head uint32) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.change(func(c contractState) contractState {
		block := 0
		if delay := c.number("+delay"); delay > 0 {
			block = int(head) + delay
		}
		return append(c, []string{"+proposed", name, key, strconv.Itoa(block)}).promoted(0)
	})
}

// contract reads the contract's state, which is empty on a chain without finalizers.
func (f *finalizers) contract() contractState {
	if f == nil {
		return nil
	}
	return readContractState(f.file)
}

// finkeyRows returns the finkeys table in --sim-table format.
func (f *finalizers) finkeyRows() string {
	var text strings.Builder
	for i, r := range f.contract().lines("+registered", 2) {
		fmt.Fprintf(&text, `{"code":"eosio","scope":"eosio","table":"finkeys","key":"%d",`+
			`"row":{"id":%d,"finalizer_name":%s,"finalizer_key":%s}}`+"\n", i, i, quoteJSON(r[0]), quoteJSON(r[1]))
	}
	return text.String()
}

// permissionsJSON returns an account's extra permissions for get_account, each preceded by a comma.
func (f *finalizers) permissionsJSON(account string) string {
	var text strings.Builder
	for _, p := range f.contract().lines("+permission", 3) {
		if p[0] == account {
			fmt.Fprintf(&text, `,{"perm_name":%s,"parent":"active","required_auth":{"threshold":1,`+
				`"keys":[{"key":%s,"weight":1}],"accounts":[],"waits":[]}}`, quoteJSON(p[1]), quoteJSON(p[2]))
		}
	}
	return text.String()
}
