package local

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"roundtable/chain/k1"
	"roundtable/cluster/control"
	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/node/gate"
	"roundtable/node/nodeapi"
)

// keyActivator sends actfinkey, signed with the key of the permission in [finalizer]. The key never leaves this process.
type keyActivator struct {
	client *nodeapi.Client
	cfg    config.Finalizer
	key    atomic.Pointer[k1.PrivateKey]
}

// OpenFinalizer reads the key file. It returns nil if none is configured.
func OpenFinalizer(c config.Finalizer, client *nodeapi.Client) (control.Finalizer, error) {
	if c.KeyFile == "" {
		return nil, nil
	}
	f := &keyActivator{client: client, cfg: c}
	if err := f.readKey(); err != nil {
		return nil, err
	}
	return f, nil
}

// readKey reads the key file. After an error the previous key stays in use.
func (f *keyActivator) readKey() error {
	keys, err := gate.ReadKeys(f.cfg.KeyFile)
	if err != nil {
		return fmt.Errorf("finalizer.key_file: %w", err)
	}
	if len(keys) != 1 {
		return hint.Withf(fmt.Errorf("finalizer.key_file: %s has %d keys", f.cfg.KeyFile, len(keys)),
			"put only the key of %s there", f.permission())
	}
	f.key.Store(keys[0])
	return nil
}

func (f *keyActivator) permission() string { return f.cfg.Account + "@" + f.cfg.Permission }

// Account returns finalizer.account.
func (f *keyActivator) Account() string { return f.cfg.Account }

// activationLifetime is short, so that a delayed transaction cannot undo a later decision.
const activationLifetime = 20 * time.Second

// Activate sends one actfinkey transaction.
func (f *keyActivator) Activate(ctx context.Context, key string) error {
	signed, err := f.sign(ctx, key)
	if err != nil {
		return err
	}
	_, err = f.client.SendTransaction(ctx, signed)
	return f.explain(err)
}

// Rehearse dry-runs the activation on the node.
func (f *keyActivator) Rehearse(ctx context.Context, key string) error {
	signed, err := f.sign(ctx, key)
	if err != nil {
		return err
	}
	return f.explain(f.client.ComputeTransaction(ctx, signed))
}

func (f *keyActivator) sign(ctx context.Context, key string) (nodeapi.Transaction, error) {
	info, err := f.client.Info(ctx)
	if err != nil {
		return nodeapi.Transaction{}, err
	}
	by := nodeapi.Permission{Actor: nodeapi.Name(f.cfg.Account), Name: nodeapi.Name(f.cfg.Permission)}
	var data nodeapi.Packer
	data.Name(by.Actor)
	data.String(key)
	packed, err := data.Bytes()
	if err != nil {
		return nodeapi.Transaction{}, err
	}
	action := nodeapi.Action{Account: systemAccount, Name: "actfinkey", Auth: []nodeapi.Permission{by}, Data: packed}
	_ = f.readKey() // the key may have been rotated; on error the old key is kept, and Check reports it
	return nodeapi.Sign(info, activationLifetime, f.key.Load(), action)
}

// systemAccount hosts the system contract.
const systemAccount = "eosio"

// setupError is a failure that persists until an operator acts. Its message is brief, because it is part of the
// member's health report.
type setupError string

func (e setupError) Error() string { return string(e) }

// Messages for problems that an operator must fix. %s is the permission.
const (
	notLinked    = "%s is not linked to eosio::actfinkey"
	wrongKey     = "finalizer.key_file does not have the key of %s"
	noPermission = "the chain has no permission %s"
	noAccount    = "the chain has no account for %s"
	noCPU        = "the account of %s has too little CPU"
	noNET        = "the account of %s has too little NET"
)

// refusals maps substrings of the chain's error messages to their meaning.
var refusals = []struct{ text, meaning string }{
	{"irrelevant authority", notLinked},
	{"does not have signatures", wrongKey},
	{"non-existent permission", noPermission},
	{"authorizing actor", noAccount},
	{"account cpu limit", noCPU},
	{"leeway_deadline_exception", noCPU},
	{"greylist_cpu_usage_exceeded", noCPU},
	{"tx_net_usage_exceeded", noNET},
	{"greylist_net_usage_exceeded", noNET},
}

func (f *keyActivator) problem(meaning string) setupError {
	text := fmt.Sprintf(meaning, f.permission())
	if meaning == notLinked {
		text += fmt.Sprintf(": cleos set action permission %[1]s eosio actfinkey %[2]s -p %[1]s@active",
			f.cfg.Account, f.cfg.Permission)
	}
	return setupError(text)
}

// explain translates the chain's error for an operator.
func (f *keyActivator) explain(err error) error {
	refused, ok := errors.AsType[*nodeapi.APIError](err)
	if !ok {
		return err
	}
	text := refused.Name + " " + refused.Message
	switch {
	case strings.Contains(text, "already active"), errors.Is(err, nodeapi.ErrDuplicateTransaction):
		return control.ErrActive
	case strings.Contains(text, "not registered"):
		return control.ErrUnregistered
	}
	for _, r := range refusals {
		if strings.Contains(text, r.text) {
			return f.problem(r.meaning)
		}
	}
	text = "the chain refuses actfinkey: " + strings.TrimPrefix(refused.Message, "assertion failure with message: ")
	if strings.HasPrefix(refused.Name, "eosio_assert") || strings.HasSuffix(refused.Name, "list_exception") {
		return setupError(text) // rejected by the contract, or by the node's blacklists and whitelists
	}
	return errors.New(text)
}

// ReadVotes asks the node for the finalizers' votes; those in View may be a few seconds old.
func (n *Node) ReadVotes(ctx context.Context) (control.Votes, error) {
	v, err := n.Monitor.ReadVotes(ctx)
	return control.Votes(v), err
}
