package cures

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
)

// TestARealStateFills fills the state databases of all members with accounts. The other producers have more room.
func TestARealStateFills(t *testing.T) {
	t.Attr("ci", "real")
	nodeos := os.Getenv("ROUNDTABLE_TEST_NODEOS")
	if nodeos == "" {
		t.Skip("needs ROUNDTABLE_TEST_NODEOS")
	}
	for name, left := range map[string]int{"is nearly full": 2 << 20, "is full": -1 << 20} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row{codes: "state_full", shape: drill.Options{Nodeos: nodeos, Producers: 4}, play: func(c *cluster) {
				for _, m := range c.Members {
					c.appendTo(iniOf(m), "database-map-mode = mapped_private\nchain-state-db-size-mb = 80\n"+
						"chain-state-db-guard-size-mb = 70\n")
				}
				c.up()
				c.fillState(70<<20 + left)
				if left < 0 {
					c.alert("no_holder")
				}
				c.alert("state_full", name).follow("config set").ends()
				c.AwaitHealthy()
			}}.check(t)
		})
	}
}

// fillState stores ABIs until the members' states have that many bytes free.
func (c *cluster) fillState(free int) {
	const each = 200 << 10
	_, body, err := box.HTTP(c.T.Context(), "POST", c.last.NodeHTTP()+"/v1/db_size/get")
	c.must(err)
	var size struct {
		Free int `json:"free_bytes"`
	}
	c.must(json.Unmarshal([]byte(body), &size))
	for i := range (size.Free - free) / each {
		name := nodeapi.Name(fmt.Sprintf("filler%c%c", 'a'+i/26, 'a'+i%26))
		var account, abi nodeapi.Packer
		account.Name("eosio")
		account.Name(name)
		for range 2 { // eosio@active alone is its owner and its active permission
			account.Uint32(1)
			account.Raw([]byte{0, 1})
			account.Name("eosio")
			account.Name("active")
			account.Uint16(1)
			account.Len(0)
		}
		abi.Name(name)
		abi.Blob(make([]byte, each))
		c.transact("newaccount", "eosio", &account)
		c.transact("setabi", name, &abi)
	}
}

func (c *cluster) transact(name, actor nodeapi.Name, p *nodeapi.Packer) {
	ctx, cancel := context.WithTimeout(c.T.Context(), patience)
	defer cancel()
	data, err := p.Bytes()
	c.must(err)
	c.must(c.Transact(ctx, nodeapi.Action{Account: "eosio", Name: name, Auth: []nodeapi.Permission{{Actor: actor, Name: "active"}}, Data: data}))
}
