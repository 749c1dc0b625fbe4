package drill

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"roundtable/node/k1"
)

// simAccount is an account of the stand-in's chain, as its genesis lists it.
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

// JobKeyFile has the key of our producer's permission jobs. On the stand-in's chain it is linked to claimrewards,
// voteproducer, eosio.token::transfer, delphioracle::write and eosmechanics::cpu. A real chain has no such permission.
func (s *Sandbox) JobKeyFile() string { return filepath.Join(s.JobsDir(), "jobs.key") }

// UnregisterKeyFile has the key of our producer's permission unregprod, which is linked to that action alone. It exists
// on the stand-in's chain only.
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
	producer := simAccount{Name: s.Producer, Balance: 1_000_000 * 10_000, Permissions: []simPermission{
		{"jobs", jobs.String(), []string{
			"eosio::claimrewards", "eosio::voteproducer", "eosio.token::transfer", "delphioracle::write", "eosmechanics::cpu",
		}},
		{"unregprod", unregister.String(), []string{"eosio::unregprod"}},
	}}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(genesis, &fields); err != nil {
		return nil, fmt.Errorf("drill: genesis: %w", err)
	}
	if fields["sim_accounts"], err = json.Marshal([]simAccount{producer, {Name: "alice"}}); err != nil {
		return nil, fmt.Errorf("drill: genesis: %w", err)
	}
	return json.MarshalIndent(fields, "", "  ")
}

// newKeyFile writes a new private key, and returns its public key.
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
