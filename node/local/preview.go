package local

import (
	"context"
	"log/slog"

	"roundtable/config"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/nodeapi"
)

// SettingsOf returns Node.Settings without opening the signer. UnknownKey stands in for the signer's keys.
func SettingsOf(c *config.Config) node.Settings {
	return (&Node{cfg: c, keys: []string{UnknownKey}}).Settings()
}

// CheckSigner returns the error with which Open would refuse the signer. It does not contact an external one.
func CheckSigner(c *config.Config) (err error) {
	if c.Signer.Kind == "keosd" {
		_, err = gate.OpenKeosd(c.Signer.URL, c.Signer.Timeout.D())
		return err
	}
	_, err = openKeyFile(c.Signer.KeyFile, c.Manager.ID, slog.New(slog.DiscardHandler))
	return err
}

// CheckFinalizerAt runs only the read-only part of control.Finalizer's Check. The dry run would send a signed
// actfinkey to the API, and a third party could then broadcast it.
func CheckFinalizerAt(ctx context.Context, api *nodeapi.Client, c config.Finalizer,
	keys []string) (unregistered []string, problem string, err error) {
	f := &keyActivator{client: api, cfg: c}
	registered, err := f.registeredKeys(ctx)
	if err != nil {
		return nil, "", err
	}
	for _, key := range keys {
		if registered != nil && !registered[key] {
			unregistered = append(unregistered, key)
		}
	}
	if err = f.checkPermission(ctx); err == nil {
		err = f.checkLeastPrivilege(ctx)
	}
	problem, err = splitProblem(err)
	return unregistered, problem, err
}
