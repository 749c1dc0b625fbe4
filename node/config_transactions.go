package node

import "roundtable/chain/nodeargs"

// checkAcceptsTransactions rejects settings under which nodeos would reject the manager's actfinkey. The command line
// takes precedence over config.ini, and may abbreviate the option.
func checkAcceptsTransactions(ini []Setting, args []string) error {
	const key = "api-accept-transactions"
	value, _ := nodeargs.Lookup(nodeargs.Merge(ini, nodeargs.Parse(args)), key)
	if on, ok := nodeargs.Bool(value); on || !ok { // nodeos itself rejects invalid values
		return nil
	}
	return &ConfigError{
		Key: key, Text: "is off, so nodeos would refuse the actfinkey transaction that [finalizer] needs",
		Hint: "remove this setting, or the [finalizer] section of config.toml",
	}
}
