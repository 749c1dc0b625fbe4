package drill

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"roundtable/chain/k1"
	"roundtable/node/nodeapi"
)

// With Options.Contracts the chain runs the system contract of public chains instead of the sandbox's own: producers
// are registered and elected, and a block is final only with the votes of more than two thirds of them.

const (
	tokenAccount = "eosio.token"
	voterAccount = "voter"

	// The token is SYS, with four decimals. The contract elects producers once 150 million tokens are staked and used
	// to vote.
	tokenSymbol = 4 | 'S'<<8 | 'Y'<<16 | 'S'<<24
	tokenSupply = 1_000_000_000
	voterStake  = 100_000_000 // staked for each of CPU and NET

	// systemBootTimeout bounds the bootstrap. The contract holds an election once a minute.
	systemBootTimeout = 5 * time.Minute
)

// systemAccounts are the accounts that the system contract expects.
var systemAccounts = []nodeapi.Name{
	tokenAccount, "eosio.bpay", "eosio.vpay", "eosio.saving", "eosio.names", "eosio.ram", "eosio.ramfee", "eosio.stake",
	"eosio.rex", "eosio.fees", "eosio.reserv",
}

// batch collects the actions of one transaction, and the first error.
type batch struct {
	actions []nodeapi.Action
	err     error
}

// call adds an action, authorized by the active permission of the account "by".
func (s *batch) call(contract, action, by nodeapi.Name, arguments func(*nodeapi.Packer)) *batch {
	var p nodeapi.Packer
	arguments(&p)
	data, err := p.Bytes()
	auth := []nodeapi.Permission{{Actor: by, Name: "active"}}
	return s.add(err, nodeapi.Action{Account: contract, Name: action, Auth: auth, Data: data})
}

func (s *batch) add(err error, actions ...nodeapi.Action) *batch {
	s.actions = append(s.actions, actions...)
	s.err = errors.Join(s.err, err)
	return s
}

// deploy adds the code and the ABI of a compiled contract: DIR/NAME/NAME.wasm and .abi.
func (s *batch) deploy(account nodeapi.Name, dir, name string) *batch {
	code, err1 := os.ReadFile(filepath.Join(dir, name, name+".wasm"))
	abi, err2 := packABI(filepath.Join(dir, name, name+".abi"))
	return s.add(errors.Join(err1, err2)).call(systemAccount, "setcode", account, func(p *nodeapi.Packer) {
		p.Name(account)
		p.Uint16(0) // type and version of the virtual machine
		p.Blob(code)
	}).call(systemAccount, "setabi", account, func(p *nodeapi.Packer) {
		p.Name(account)
		p.Blob(abi)
	})
}

func packTokens(p *nodeapi.Packer, whole uint64) {
	p.Uint64(whole * 10_000)
	p.Uint64(tokenSymbol)
}

// bootSystemContract deploys the contracts, elects the producers and switches to instant finality. The switch needs our
// producer's blocks and votes, so it completes only after the members have started.
func (s *Sandbox) bootSystemContract(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, systemBootTimeout)
	defer cancel()
	accounts := new(batch)
	for _, name := range append([]nodeapi.Name{voterAccount}, systemAccounts...) {
		account, err := newAccount(name, s.genesisKey().Public())
		accounts.add(err, account)
	}
	type step struct {
		name string
		*batch
	}
	steps := []step{
		{"accounts", accounts},
		{"token contract", new(batch).deploy(tokenAccount, s.opts.Contracts, "eosio.token")},
		{"tokens", issueTokens()},
		{"system contract", new(batch).deploy(systemAccount, s.opts.Contracts, "eosio.system")},
		{"stake", stakeTokens()},
		{"election", s.election()},
	}
	for _, m := range s.finalizers() { // the first key that an account registers is its active one
		steps = append(steps, step{"finalizer key of " + m.ID, registerFinalizer(policyEntry{s.Producer, m.finalizer})})
	}
	for _, f := range s.others.finalizers[:len(s.others.names)] {
		steps = append(steps, step{"finalizer key of " + f.description, registerFinalizer(f)})
	}
	permission, err := s.permitActivation()
	steps = append(steps, step{"permission", new(batch).add(err, permission...)},
		step{"instant finality", new(batch).call(systemAccount, "switchtosvnn", systemAccount, func(*nodeapi.Packer) {})})
	for _, step := range steps {
		err := step.err
		if err == nil {
			err = s.Transact(ctx, step.actions...)
		}
		if err != nil {
			return fmt.Errorf("drill: bootstrap: %s: %w", step.name, err)
		}
	}
	return nil
}

func issueTokens() *batch {
	return new(batch).call(tokenAccount, "create", tokenAccount, func(p *nodeapi.Packer) {
		p.Name(systemAccount)
		packTokens(p, 10*tokenSupply) // maximum supply; the unissued part pays the producers
	}).call(tokenAccount, "issue", systemAccount, func(p *nodeapi.Packer) {
		p.Name(systemAccount)
		packTokens(p, tokenSupply)
		p.String("")
	})
}

// stakeTokens initializes the system contract and stakes tokens for the voter.
func stakeTokens() *batch {
	return new(batch).call(systemAccount, "init", systemAccount, func(p *nodeapi.Packer) {
		p.Len(0) // the version
		p.Uint64(tokenSymbol)
	}).call(systemAccount, "buyram", systemAccount, func(p *nodeapi.Packer) {
		p.Name(systemAccount)
		p.Name(voterAccount)
		packTokens(p, 1000)
	}).call(systemAccount, "delegatebw", systemAccount, func(p *nodeapi.Packer) {
		p.Name(systemAccount)
		p.Name(voterAccount)
		packTokens(p, voterStake)
		packTokens(p, voterStake)
		p.Uint8(1) // transfer the stake to the voter
	})
}

// election registers the producers and votes for all of them.
func (s *Sandbox) election() *batch {
	election := new(batch)
	for _, name := range s.Schedule() {
		registerProducer(election, nodeapi.Name(name), s.keyOf(name))
	}
	return election.call(systemAccount, "voteproducer", voterAccount, func(p *nodeapi.Packer) {
		p.Name(voterAccount)
		p.Uint64(0) // no proxy
		p.Len(len(s.Schedule()))
		for _, name := range s.Schedule() {
			p.Name(nodeapi.Name(name))
		}
	})
}

func registerProducer(s *batch, name nodeapi.Name, key k1.PublicKey) *batch {
	return s.call(systemAccount, "regproducer", name, func(p *nodeapi.Packer) {
		p.Name(name)
		p.Key(key)
		p.String("") // URL
		p.Uint16(0)  // location
	})
}

func registerFinalizer(f policyEntry) *batch {
	return new(batch).call(systemAccount, "regfinkey", nodeapi.Name(f.description), func(p *nodeapi.Packer) {
		p.Name(nodeapi.Name(f.description))
		p.String(f.key.Public)
		p.String(f.key.Proof)
	})
}

// RegisterProducer sends regproducer with a different signing key for our producer. It needs Options.Contracts.
func (s *Sandbox) RegisterProducer(ctx context.Context, key k1.PublicKey) error {
	register := registerProducer(new(batch), nodeapi.Name(s.Producer), key)
	if register.err != nil {
		return register.err
	}
	return s.Transact(ctx, register.actions...)
}

// Transact sends a transaction to the other producers' node on a real chain, retrying until it is accepted or ctx is
// done, because transactions can time out on a busy machine. It is signed with the key that controls every account.
func (s *Sandbox) Transact(ctx context.Context, actions ...nodeapi.Action) error {
	return Poll(ctx, 500*time.Millisecond, func(ctx context.Context) error {
		return s.push(ctx, s.others.Member, actions...)
	})
}

// packABI reads a JSON ABI and packs it for setabi, without its Ricardian contracts and result types.
func packABI(file string) ([]byte, error) {
	var abi struct {
		Version string
		Types   []struct {
			Name string `json:"new_type_name"`
			Type string
		}
		Structs []struct {
			Name, Base string
			Fields     []struct{ Name, Type string }
		}
		Actions []struct{ Name, Type string }
		Tables  []struct {
			Name, Type string
			Index      string `json:"index_type"`
		}
		Variants []struct {
			Name  string
			Types []string
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &abi); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	var p nodeapi.Packer
	p.String(abi.Version)
	p.Len(len(abi.Types))
	for _, t := range abi.Types {
		p.String(t.Name)
		p.String(t.Type)
	}
	p.Len(len(abi.Structs))
	for _, s := range abi.Structs {
		p.String(s.Name)
		p.String(s.Base)
		p.Len(len(s.Fields))
		for _, f := range s.Fields {
			p.String(f.Name)
			p.String(f.Type)
		}
	}
	p.Len(len(abi.Actions))
	for _, a := range abi.Actions {
		p.Name(nodeapi.Name(a.Name))
		p.String(a.Type)
		p.String("") // Ricardian contract
	}
	p.Len(len(abi.Tables))
	for _, t := range abi.Tables {
		p.Name(nodeapi.Name(t.Name))
		p.String(t.Index)
		p.Raw([]byte{0, 0}) // no key names, no key types
		p.String(t.Type)
	}
	p.Raw([]byte{0, 0, 0}) // no Ricardian clauses, error messages or extensions
	p.Len(len(abi.Variants))
	for _, v := range abi.Variants {
		p.String(v.Name)
		p.Len(len(v.Types))
		for _, t := range v.Types {
			p.String(t)
		}
	}
	return p.Bytes()
}
