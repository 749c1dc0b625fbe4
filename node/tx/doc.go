// Package tx builds, packs and signs transactions. It does no networking; node.Client sends the result of Sign. It does
// not parse ABIs: the caller packs an action's data (see Packer).
//
//	act := tx.Action{Account: "eosio", Name: "actfinkey", Auth: []tx.Permission{{Actor: "bp", Name: "finkey"}}, Data: data}
//	info, err := client.Info(ctx)
//	signed, err := tx.Sign(info, time.Minute, key, act)
//	_, err = client.SendTransaction(ctx, signed)
//
// The format is little endian throughout; see nodeos' libraries/chain/include/eosio/chain/transaction.hpp.
package tx
