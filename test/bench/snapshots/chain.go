package main

import (
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/internal/child"
	"roundtable/node/nodeapi"
)

//go:embed rows.wat
var contractText string

const (
	account     = "eosio"
	httpAddress = "127.0.0.1:18888"
	stepTimeout = 2 * time.Minute
)

// chain is a nodeos that produces a chain of its own, whose system account has the contract.
type chain struct {
	key    *k1.PrivateKey
	client *nodeapi.Client
	close  func() error
}

func startChain(ctx context.Context, nodeos, folder string) (*chain, error) {
	assemble := exec.CommandContext(ctx, "wat2wasm", "-", "--output=-")
	assemble.Stdin = strings.NewReader(contractText)
	contract, err := assemble.Output()
	if err != nil {
		return nil, fmt.Errorf("wat2wasm: %w", err)
	}
	c := new(chain)
	if c.key, err = k1.Generate(rand.Reader); err != nil {
		return nil, err
	}
	if c.client, err = nodeapi.NewRemote("http://"+httpAddress, stepTimeout); err != nil {
		return nil, err
	}
	if err := c.startNode(ctx, nodeos, filepath.Join(folder, "node")); err != nil {
		return nil, err
	}
	var p nodeapi.Packer
	p.Name(account)
	p.Uint16(0) // type and version of the virtual machine
	p.Blob(contract)
	if err := c.transact(ctx, "setcode", &p); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// startNode starts nodeos in a new folder, which close deletes. Its log stays beside that folder.
func (c *chain) startNode(ctx context.Context, nodeos, dir string) error {
	genesis, err := drill.Genesis(c.key.Public().String(), time.Now())
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	genesisFile := filepath.Join(dir, "genesis.json")
	if err := os.WriteFile(genesisFile, genesis, 0o600); err != nil {
		return err
	}
	log, err := os.Create(dir + ".log")
	if err != nil {
		return err
	}
	defer log.Close()
	ctx, kill := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, nodeos, "--data-dir", dir, "--config-dir", dir, "--genesis-json", genesisFile,
		"--enable-stale-production", "--producer-name", account,
		"--signature-provider", c.key.Public().String()+"=KEY:"+c.key.Export(),
		"--plugin", "eosio::chain_api_plugin", "--plugin", "eosio::producer_api_plugin",
		"--http-server-address", httpAddress, "--p2p-listen-endpoint", "127.0.0.1:0",
		"--chain-state-db-size-mb", "2048", "--resource-monitor-not-shutdown-on-threshold-exceeded")
	cmd.Stderr = log
	node, err := child.Start(cmd, child.Options{DeathSignal: syscall.SIGKILL})
	if err != nil {
		kill()
		return err
	}
	c.close = func() error {
		kill()
		_ = node.Wait() // it was killed
		return os.RemoveAll(dir)
	}
	return nil
}

func (c *chain) order(ctx context.Context, orders []order) error {
	var p nodeapi.Packer
	for _, o := range orders {
		p.Uint64(o.table)
		p.Uint64(o.key)
		p.Uint64(o.rows)
		p.Uint64(o.seed)
	}
	return c.transact(ctx, "rows", &p)
}

// transact sends an action until it is accepted, since the node may be starting, or the block may be full.
func (c *chain) transact(ctx context.Context, name nodeapi.Name, p *nodeapi.Packer) error {
	data, err := p.Bytes()
	if err != nil {
		return err
	}
	action := nodeapi.Action{
		Account: account, Name: name, Auth: []nodeapi.Permission{{Actor: account, Name: "active"}}, Data: data,
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return drill.Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error {
		info, err := c.client.Info(ctx)
		if err != nil {
			return err
		}
		signed, err := nodeapi.Sign(info, time.Minute, c.key, action)
		if err != nil {
			return err
		}
		_, err = c.client.SendTransaction(ctx, signed)
		return err
	})
}

// snapshot writes a snapshot that has every transaction so far.
func (c *chain) snapshot(ctx context.Context, path string) error {
	before, err := c.client.Info(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := drill.Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error {
		info, err := c.client.Info(ctx)
		if err == nil && info.HeadNum <= before.HeadNum+1 {
			return errors.New("the last transaction may be in no block yet")
		}
		return err
	}); err != nil {
		return err
	}
	s, err := c.client.CreateSnapshot(ctx)
	if err != nil {
		return err
	}
	return os.Rename(s.Path, path)
}
