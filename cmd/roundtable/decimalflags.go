package main

import (
	"errors"
	"math/big"
	"regexp"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// pflag reads an integer as Go does, so that a leading zero makes it octal. But operators copy block numbers from the
// names of files, such as 0000012300.dbin.zst. So every integer flag is decimal, like the arguments and the API.

var integerType = regexp.MustCompile(`^u?int\d*$`)

// useDecimalFlags makes the integer flags of a command and of all commands below it decimal.
func useDecimalFlags(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		if integerType.MatchString(f.Value.Type()) {
			f.Value = decimalValue{f.Value}
		}
	}
	cmd.Flags().VisitAll(wrap)
	cmd.PersistentFlags().VisitAll(wrap)
	for _, sub := range cmd.Commands() {
		useDecimalFlags(sub)
	}
}

// decimalValue wraps one of pflag's integers.
type decimalValue struct{ pflag.Value }

func (d decimalValue) Set(text string) error {
	n, ok := new(big.Int).SetString(text, 10)
	if !ok {
		return errors.New("expected a whole number in decimal digits")
	}
	if err := d.Value.Set(n.String()); err != nil {
		return errors.New("the number is out of range")
	}
	return nil
}
