package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"roundtable/chain/k1"
	"roundtable/cmd/roundtable/exit"
	"roundtable/node/gate"
	"roundtable/node/nodeapi"
)

// checkInstalledKey compares a ready member's key file with the keys on chain. A member can be ready despite a wrong
// file, because the manager retains an earlier key while the chain needs it, and a producer outside the schedule needs
// no key.
func checkInstalledKey(ctx context.Context, con *console, home string) error {
	c, err := loadConfig(home)
	if c == nil {
		return err
	}
	if !c.MaySign() || c.Signer.Kind == "keosd" || err != nil {
		return nil //nolint:nilerr // status reports an invalid file
	}
	file, err := gate.NewFileSigner(c.Signer.KeyFile)
	if err != nil {
		return err
	}
	wanted, scheduled, err := keysOnChain(ctx, c.Node.HTTP, c.Node.Producers)
	if err != nil {
		con.err.Line("warning: could not check the key file against the chain: %v", err)
		return nil
	}
	isWanted := func(key string) bool { return slices.Contains(wanted, key) }
	if len(wanted) == 0 || slices.ContainsFunc(file.Keys(), isWanted) {
		return nil
	}
	text := fmt.Sprintf("the key file has the private key of %s, but the chain expects %s",
		strings.Join(file.Keys(), ", "), strings.Join(wanted, ", "))
	const fix = "run this command again with the right --key-file; to change keys, put both keys in that file"
	if scheduled {
		return exit.New(exit.Failed, text, fix)
	}
	con.err.Line("warning: %s. Register the new key with regproducer, or correct --key-file", text)
	return nil
}

// keysOnChain returns the accounts' active and registered signing keys, and whether any account is scheduled.
func keysOnChain(ctx context.Context, address string, accounts []string) (keys []string, scheduled bool, err error) {
	api, err := nodeapi.New(nodeapi.Config{Addr: address, Timeout: chainAPITimeout})
	if err != nil {
		return nil, false, err
	}
	defer api.Close()
	schedules, err := api.Schedule(ctx)
	if err != nil {
		return nil, false, err
	}
	var rawKeys []string
	for _, p := range schedules.Active.Producers {
		if slices.Contains(accounts, p.Name) {
			rawKeys = append(rawKeys, p.Keys...)
			scheduled = true
		}
	}
	for _, account := range accounts {
		if p, found, err := api.Registration(ctx, account); err != nil {
			return nil, false, err
		} else if found {
			rawKeys = append(rawKeys, p.Keys...)
		}
	}
	for _, text := range rawKeys {
		if key, err := k1.ParsePublic(text); err == nil && !slices.Contains(keys, key.String()) {
			keys = append(keys, key.String())
		}
	}
	return keys, scheduled, nil
}
