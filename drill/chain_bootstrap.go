package drill

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/chain/k1"
	"roundtable/node/finalizer"
	"roundtable/node/nodeapi"
)

// A real nodeos starts a chain with one producer, eosio, and without instant finality. Everything else is set up by
// transactions, which this file signs with the genesis key.

// systemAccount is the privileged account. The genesis key controls it.
const systemAccount = "eosio"

// bootstrapTimeout limits a chain's bootstrap. The schedule changes only between rounds, which last 6 s.
const bootstrapTimeout = 60 * time.Second

var systemAuth = []nodeapi.Permission{{Actor: systemAccount, Name: "active"}}

// bootstrap sets the chain's producers and, with instant finality, its finalizers. It uses the other producers' node,
// which is the only one producing until then.
func (s *Sandbox) bootstrap(parent context.Context) error {
	ctx, cancel := context.WithTimeout(parent, bootstrapTimeout)
	defer cancel()
	first, others, err := s.features(ctx)
	if err != nil {
		return fmt.Errorf("drill: bootstrap: %w", err)
	}
	if err := s.post(ctx, s.others.NodeHTTP()+"/v1/producer/schedule_protocol_feature_activations",
		fmt.Sprintf(`{"protocol_features_to_activate":[%q]}`, first), new(any)); err != nil {
		return fmt.Errorf("drill: bootstrap: %w", err)
	}
	begin := []nodeapi.Action{setCode(bootCode), {Account: systemAccount, Name: "activate", Auth: systemAuth, Data: others}}
	for _, name := range s.Schedule() { // the accounts must exist before another transaction can name them
		account, err := newAccount(nodeapi.Name(name), s.genesisKey().Public())
		if err != nil {
			return err
		}
		begin = append(begin, account)
	}
	steps, err := s.bootSteps(begin)
	if err != nil {
		return err
	}
	if err := Poll(ctx, 100*time.Millisecond, s.featureActive("PREACTIVATE_FEATURE")); err != nil {
		return fmt.Errorf("drill: bootstrap: %w", err)
	}
	if s.opts.Contracts != "" {
		steps = steps[:1]
	}
	for _, step := range steps {
		// Transactions can time out on a busy machine, so retry. Do so at most once per block, because nodeos blocks
		// accounts whose transactions keep failing.
		err := Poll(ctx, 500*time.Millisecond, func(ctx context.Context) error {
			return s.push(ctx, s.others.Member, step.actions...)
		})
		if err == nil {
			err = Poll(ctx, 100*time.Millisecond, step.done)
		}
		if err != nil {
			return fmt.Errorf("drill: bootstrap: %s: %w", step.name, err)
		}
	}
	if s.opts.Contracts != "" {
		return s.bootSystemContract(parent)
	}
	return nil
}

// bootStep is a bootstrap transaction, and a check that it took effect.
type bootStep struct {
	name    string
	actions []nodeapi.Action
	done    func(context.Context) error
}

// bootSteps returns the bootstrap steps; the first sends the actions in begin. Each depends on the previous one.
func (s *Sandbox) bootSteps(begin []nodeapi.Action) ([]bootStep, error) {
	producers, err := s.producersAction(s.Schedule())
	if err != nil {
		return nil, err
	}
	if !s.opts.Savanna {
		return []bootStep{
			{"protocol features", begin, s.featureActive("WTMSIG_BLOCK_SIGNATURES")},
			{"producers", []nodeapi.Action{setCode(producersCode), producers}, s.scheduleActive(s.Schedule())},
		}, nil
	}
	finality, err := s.finalityActions()
	return []bootStep{
		{"protocol features", begin, s.featureActive("SAVANNA")},
		{"finalizers", finality, s.finalityActive},
		{"producers", []nodeapi.Action{producers}, s.scheduleActive(s.Schedule())},
	}, err
}

// features returns the digest of PREACTIVATE_FEATURE, which allows other protocol features to be activated, and the
// other features' digests in dependency order.
func (s *Sandbox) features(ctx context.Context) (first string, others []byte, err error) {
	var list []nodeapi.Feature
	if err := Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error {
		return s.post(ctx, s.others.NodeHTTP()+"/v1/producer/get_supported_protocol_features", "{}", &list)
	}); err != nil {
		return "", nil, err
	}
	for _, f := range list {
		if f.Name() == "PREACTIVATE_FEATURE" {
			first = f.Digest
			continue
		}
		digest, err := hex.DecodeString(f.Digest)
		if err != nil {
			return "", nil, fmt.Errorf("protocol feature %s: %w", f.Name(), err)
		}
		others = append(others, digest...)
	}
	if first == "" {
		return "", nil, errors.New("the node does not support PREACTIVATE_FEATURE")
	}
	return first, others, nil
}

// policyEntry is an entry of a finalizer policy.
type policyEntry struct {
	description string // nodeos treats it as a producer's name
	key         finalizer.KeyPair
}

// packPolicy packs a finalizer policy whose members have equal weight. Finality needs two thirds of the votes.
func packPolicy(finalizers []policyEntry) ([]byte, error) {
	var p nodeapi.Packer
	p.Uint64(uint64((2*len(finalizers) + 2) / 3))
	p.Len(len(finalizers))
	for _, f := range finalizers {
		p.String(f.description)
		p.Uint64(1)
		p.Blob(f.key.Point)
	}
	return p.Bytes()
}

// finalizers returns the nodes that hold one of our producer's finalizer keys. The first node's key is active
// initially.
func (s *Sandbox) finalizers() []*Member {
	if s.outside == nil {
		return s.Members
	}
	return append([]*Member{s.outside.Member}, s.Members...)
}

// finalityActions returns the actions that deploy the system contract and set the first finalizer policy, in which
// our first key is active. Our other keys are registered, so that actfinkey can activate one.
func (s *Sandbox) finalityActions() ([]nodeapi.Action, error) {
	actions := []nodeapi.Action{setCode(systemCode)}
	for i, m := range s.finalizers() {
		data, err := packPolicy(append([]policyEntry{{s.Producer, m.finalizer}}, s.others.finalizers...))
		if err != nil {
			return nil, err
		}
		if i == 0 {
			actions = append(actions, nodeapi.Action{Account: systemAccount, Name: "setfinalizer", Auth: systemAuth, Data: data})
		}
		id := strings.TrimPrefix(m.finalizer.Public, "PUB_BLS_")[:8]
		actions = append(actions,
			nodeapi.Action{Account: systemAccount, Name: "regfinkey", Auth: systemAuth, Data: slices.Concat([]byte(id), data)})
	}
	permission, err := s.permitActivation()
	return append(actions, permission...), err
}

// activationPermission is our producer's permission whose only use is to activate another finalizer key.
const activationPermission = "finkey"

// permitActivation returns the actions that create activationPermission, with its own key.
func (s *Sandbox) permitActivation() ([]nodeapi.Action, error) {
	producer := nodeapi.Name(s.Producer)
	var update, link nodeapi.Packer
	update.Name(producer)
	update.Name(activationPermission)
	update.Name("active") // its parent
	packAuthority(&update, s.others.activationKey.Public())
	link.Name(producer)
	link.Name(systemAccount)
	link.Name("actfinkey")
	link.Name(activationPermission)
	permission, err1 := update.Bytes()
	linked, err2 := link.Bytes()
	auth := []nodeapi.Permission{{Actor: producer, Name: "active"}}
	return []nodeapi.Action{
		{Account: systemAccount, Name: "updateauth", Auth: auth, Data: permission},
		{Account: systemAccount, Name: "linkauth", Auth: auth, Data: linked},
	}, errors.Join(err1, err2)
}

// SetSchedule changes the schedule of a real chain, and waits until the new one is active.
func (s *Sandbox) SetSchedule(ctx context.Context, names []string) error {
	ctx, cancel := context.WithTimeout(ctx, bootstrapTimeout)
	defer cancel()
	action, err := s.producersAction(names)
	if err != nil {
		return err
	}
	if err := s.push(ctx, s.others.Member, action); err != nil {
		return err
	}
	return Poll(ctx, 100*time.Millisecond, s.scheduleActive(names))
}

func (s *Sandbox) producersAction(names []string) (nodeapi.Action, error) {
	var p nodeapi.Packer
	p.Len(len(names))
	for _, name := range names {
		p.Name(nodeapi.Name(name))
		p.Len(0) // the only variant of a block signing authority
		p.Uint32(1)
		p.Len(1)
		p.Key(s.keyOf(name))
		p.Uint16(1)
	}
	data, err := p.Bytes()
	return nodeapi.Action{Account: systemAccount, Name: "setprods", Auth: systemAuth, Data: data}, err
}

func (s *Sandbox) keyOf(producer string) k1.PublicKey {
	if producer == s.Producer {
		return s.key.Public()
	}
	return s.others.key.Public()
}

func (s *Sandbox) featureActive(feature string) func(context.Context) error {
	return func(ctx context.Context) error {
		var now struct {
			Features []nodeapi.Feature `json:"activated_protocol_features"`
		}
		if err := s.post(ctx, s.others.NodeHTTP()+"/v1/chain/get_activated_protocol_features",
			`{"limit":1000}`, &now); err != nil {
			return err
		}
		if !slices.ContainsFunc(now.Features, func(f nodeapi.Feature) bool { return f.Name() == feature }) {
			return fmt.Errorf("%s is not active", feature)
		}
		return nil
	}
}

// finalityActive returns nil once a finalizer policy is active.
func (s *Sandbox) finalityActive(ctx context.Context) error {
	_, err := s.activePolicy(ctx)
	return err
}

func (s *Sandbox) scheduleActive(want []string) func(context.Context) error {
	return func(ctx context.Context) error {
		var now nodeapi.Schedules
		if err := s.get(ctx, s.others.NodeHTTP()+"/v1/chain/get_producer_schedule", &now); err != nil {
			return err
		}
		if names := now.Active.Names(); !slices.Equal(names, want) {
			return fmt.Errorf("the producers are %s", strings.Join(names, ", "))
		}
		return nil
	}
}

// setCode returns the action that deploys a contract to the system account.
func setCode(code []byte) nodeapi.Action {
	var p nodeapi.Packer
	p.Name(systemAccount)
	p.Uint16(0) // type and version of the virtual machine
	p.Blob(code)
	data, _ := p.Bytes() // the name is valid
	return nodeapi.Action{Account: systemAccount, Name: "setcode", Auth: systemAuth, Data: data}
}

// newAccount returns the action that creates a single-key account.
func newAccount(name nodeapi.Name, key k1.PublicKey) (nodeapi.Action, error) {
	var p nodeapi.Packer
	p.Name(systemAccount)
	p.Name(name)
	packAuthority(&p, key) // owner
	packAuthority(&p, key) // active
	data, err := p.Bytes()
	return nodeapi.Action{Account: systemAccount, Name: "newaccount", Auth: systemAuth, Data: data}, err
}

// packAuthority packs a single-key authority.
func packAuthority(p *nodeapi.Packer, key k1.PublicKey) {
	p.Uint32(1)
	p.Len(1)
	p.Key(key)
	p.Uint16(1)
	p.Len(0) // no accounts
	p.Len(0) // no waits
}
