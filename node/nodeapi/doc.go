// Package nodeapi calls the HTTP API of a nodeos (Client), and builds and signs transactions for it (the tx files).
// It does not parse ABIs: the caller packs an action's data (see Packer).
//
//	auth := []nodeapi.Permission{{Actor: "bp", Name: "finkey"}}
//	act := nodeapi.Action{Account: "eosio", Name: "actfinkey", Auth: auth, Data: data}
//	info, err := client.Info(ctx)
//	signed, err := nodeapi.Sign(info, time.Minute, key, act)
//	_, err = client.SendTransaction(ctx, signed)
//
// Transactions are little endian throughout; see nodeos' libraries/chain/include/eosio/chain/transaction.hpp.
// "Fact N" in comments refers to docs/design/nodeos.md.
package nodeapi
