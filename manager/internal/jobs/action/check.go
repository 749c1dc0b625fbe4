package action

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"roundtable/chain/abi"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/k1"
	"roundtable/node/tx"
)

// maxData leaves room in a committed transaction for its header, names and lengths.
const maxData = fsm.MaxTransaction - 64

// Check tells whether this member could send an action: its key, permission and link, and its data if it has any. The
// error is a *Problem or matches ErrUnchecked. It does not matter whether the contract would accept the action now.
func (s *Sender) Check(ctx context.Context, spec fsm.ActionSpec) error {
	if _, err := s.key(ctx, spec); err != nil {
		return err
	}
	dataType, err := s.dataType(ctx, spec)
	if err != nil {
		return err
	}
	act := withData(spec, nil)
	if spec.Data != "" {
		if act, err = encode(spec, dataType, []byte(spec.Data)); err != nil {
			return err
		}
	}
	// An older nodeos does not list links, but every one checks them before it runs the contract.
	info, err := s.cfg.Node.Info(ctx)
	if err == nil {
		err = s.dryRun(ctx, info, act)
	}
	var refused refusedError
	switch {
	case err == nil:
	case !errors.As(err, &refused):
		return unchecked(err)
	case refused.Name == "irrelevant_auth_exception":
		return unlinked(spec)
	}
	return nil
}

func unchecked(err error) error { return fmt.Errorf("%w: %w", ErrUnchecked, err) }

// key returns the job's key, if it may sign the action.
func (s *Sender) key(ctx context.Context, spec fsm.ActionSpec) (*k1.PrivateKey, error) {
	if !filepath.IsAbs(spec.KeyFile) {
		spec.KeyFile = filepath.Join(s.cfg.Dir, spec.KeyFile)
	}
	var blockKeys []string
	if s.cfg.BlockKeys != nil {
		blockKeys = s.cfg.BlockKeys()
	}
	return Authorize(ctx, s.cfg.Node, spec, blockKeys)
}

// dataType returns the type of the action's data in the contract's present ABI.
func (s *Sender) dataType(ctx context.Context, spec fsm.ActionSpec) (none abi.Type, err error) {
	const hint = "check account and name under [action]"
	var answer struct {
		ABI string `json:"abi"`
	}
	err = s.cfg.Node.Call(ctx, "/v1/chain/get_raw_abi", map[string]string{"account_name": spec.Account}, &answer)
	switch {
	case errors.Is(err, node.ErrNoTable):
		return none, &Problem{fmt.Sprintf("the chain has no account %s", spec.Account), hint}
	case err != nil:
		return none, unchecked(err)
	}
	// Versions of nodeos differ in their padding.
	packed, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(answer.ABI, "="))
	switch {
	case err != nil:
		return none, unchecked(fmt.Errorf("the ABI of %s: %w", spec.Account, err))
	case len(packed) == 0:
		return none, &Problem{fmt.Sprintf("the account %s has no ABI", spec.Account), hint}
	}
	contract, err := abi.Parse(packed)
	if err != nil {
		return none, &Problem{
			fmt.Sprintf("the ABI of %s is not usable: %v", spec.Account, err), "tell the contract's owner",
		}
	}
	dataType, ok := contract.Action(spec.Name)
	if !ok {
		return none, &Problem{fmt.Sprintf("the contract %s has no action %s", spec.Account, spec.Name), hint}
	}
	return dataType, nil
}

// encode returns the action with its data, given as JSON.
func encode(spec fsm.ActionSpec, dataType abi.Type, data []byte) (tx.Action, error) {
	packed, err := dataType.Encode(data)
	switch {
	case err != nil:
		return tx.Action{}, &Problem{
			fmt.Sprintf("the data does not fit %s::%s: %v", spec.Account, spec.Name, err),
			"compare it with: cleos get abi " + spec.Account,
		}
	case len(packed) > maxData:
		return tx.Action{}, &Problem{
			fmt.Sprintf("the data takes %d bytes, and the limit is %d", len(packed), maxData),
			"split it over several jobs",
		}
	}
	return withData(spec, packed), nil
}

func withData(spec fsm.ActionSpec, packed []byte) tx.Action {
	return tx.Action{
		Account: tx.Name(spec.Account), Name: tx.Name(spec.Name), Data: packed,
		Auth: []tx.Permission{{Actor: tx.Name(spec.Actor), Name: tx.Name(spec.Permission)}},
	}
}
