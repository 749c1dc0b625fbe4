package drill

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"roundtable/chain/k1"
	"roundtable/node/nodeapi"
)

const (
	jobPermission = "jobs"
	payeeAccount  = "alice" // starts without tokens
)

// simAccount is an account entry in the stand-in's genesis file.
type simAccount struct {
	Name        string          `json:"name"`
	Balance     int64           `json:"balance,omitempty"` // in 0.0001 SYS
	Permissions []simPermission `json:"permissions,omitempty"`
}

type simPermission struct {
	Name  string   `json:"name"`
	Key   string   `json:"key"`
	Links []string `json:"links"`
}

// JobKeyFile is the key file of our producer's "jobs" permission. On the stand-in's chain it is linked to claimrewards,
// voteproducer, powerup, eosio.token::transfer and delphioracle::write. The file payee.key next to it holds the key of
// alice@jobs, which is linked to transfers. For a real chain, see DeployToken.
func (s *Sandbox) JobKeyFile() string { return filepath.Join(s.JobsDir(), "jobs.key") }

// UnregisterKeyFile is the key file of our producer's "unregprod" permission, which is linked to that action alone. It
// exists on the stand-in's chain only.
func (s *Sandbox) UnregisterKeyFile() string { return filepath.Join(s.Dir, "unregprod.key") }

// withAccounts adds the accounts that jobs need to the stand-in's genesis, and writes their keys.
func (s *Sandbox) withAccounts(genesis []byte) ([]byte, error) {
	if !s.simulated() {
		return genesis, nil
	}
	jobs, err := newKeyFile(s.JobKeyFile())
	if err != nil {
		return nil, err
	}
	unregister, err := newKeyFile(s.UnregisterKeyFile())
	if err != nil {
		return nil, err
	}
	payeeKey, err := newKeyFile(filepath.Join(s.JobsDir(), "payee.key"))
	if err != nil {
		return nil, err
	}
	payee := simAccount{Name: payeeAccount, Permissions: []simPermission{
		{jobPermission, payeeKey.String(), []string{"eosio.token::transfer"}},
	}}
	producer := simAccount{Name: s.Producer, Balance: 1_000_000 * 10_000, Permissions: []simPermission{
		{jobPermission, jobs.String(), []string{
			"eosio::claimrewards", "eosio::voteproducer", "eosio::powerup", "eosio.token::transfer",
			"delphioracle::write",
		}},
		{"unregprod", unregister.String(), []string{"eosio::unregprod"}},
	}}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(genesis, &fields); err != nil {
		return nil, fmt.Errorf("drill: genesis: %w", err)
	}
	if fields["sim_accounts"], err = json.Marshal([]simAccount{producer, payee}); err != nil {
		return nil, fmt.Errorf("drill: genesis: %w", err)
	}
	return json.MarshalIndent(fields, "", "  ")
}

// DeployToken makes transfers work on a real chain as they do on the stand-in. The chain's only producer must be eosio,
// and the members must be running. It deploys eosio.token from contracts (see Options.Contracts), issues tokens, and
// creates the account alice and the "jobs" permission.
func (s *Sandbox) DeployToken(ctx context.Context, contracts string) error {
	ctx, cancel := context.WithTimeout(ctx, systemBootTimeout)
	defer cancel()
	key, err := newKeyFile(s.JobKeyFile())
	if err != nil {
		return err
	}
	accounts := new(batch)
	for _, name := range []nodeapi.Name{tokenAccount, payeeAccount} {
		account, err := newAccount(name, s.genesisKey().Public())
		accounts.add(err, account)
	}
	permission := new(batch).call(systemAccount, "updateauth", systemAccount, func(p *nodeapi.Packer) {
		p.Name(systemAccount)
		p.Name(jobPermission)
		p.Name("active") // its parent
		packAuthority(p, key)
	}).call(systemAccount, "linkauth", systemAccount, func(p *nodeapi.Packer) {
		p.Name(systemAccount)
		p.Name(tokenAccount)
		p.Name("transfer")
		p.Name(jobPermission)
	})
	token := new(batch).deploy(tokenAccount, contracts, "eosio.token")
	for _, step := range []*batch{accounts, token, issueTokens(), permission} {
		err := step.err
		if err == nil { // on a busy machine, transactions time out
			err = Poll(ctx, time.Second, func(ctx context.Context) error {
				return s.push(ctx, s.Members[0], step.actions...)
			})
		}
		if err != nil {
			return fmt.Errorf("drill: deploying the token: %w", err)
		}
	}
	return nil
}

func newKeyFile(file string) (k1.PublicKey, error) {
	key, err := k1.Generate(rand.Reader)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(file), 0o700)
	}
	if err == nil {
		err = os.WriteFile(file, []byte(key.Export()+"\n"), 0o600)
	}
	if err != nil {
		return k1.PublicKey{}, fmt.Errorf("drill: %w", err)
	}
	return key.Public(), nil
}
