package nodeapi

import (
	"errors"
	"fmt"

	"roundtable/chain"
)

// Name is the name of an account, an action or a permission, as text.
type Name string

// ErrName means that a string is not a valid name.
var ErrName = errors.New("not a name: up to 12 of a-z, 1-5 and dots, no dot at the end")

// Value returns the name's 64-bit encoding: 5 bits per character, most significant first.
func (n Name) Value() (uint64, error) {
	v, ok := chain.ParseName(string(n))
	if !ok || n == "" || len(n) > 12 {
		return 0, fmt.Errorf("%w: %.20q", ErrName, string(n))
	}
	return v, nil
}
