// Command snapshots has a real nodeos write chain snapshots of two million contract rows, for the benchmark of backups.
// Each snapshot follows from the one before by transactions that change, add and delete rows. It needs wat2wasm.
//
//	go run ./test/bench/snapshots NODEOS FOLDER
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
)

const (
	tables       = 100
	rowsPerTable = 20_000
	rowsAtOnce   = 1000 // in one transaction
)

// change is what happens between two snapshots.
type change struct {
	name      string
	rows      int // a third each is changed, added and deleted
	tableStep int // they are spread evenly over each table whose number is a multiple of this
}

var changes = []change{
	{"2-a-fifth-of-the-tables", tables * rowsPerTable * 3 / 100, 5},
	{"3-few-rows-everywhere", tables * rowsPerTable / 2000, 1},
	{"4-everywhere", tables * rowsPerTable * 3 / 100, 1},
}

// order is one order to the contract: see rows.wat.
type order struct{ table, key, rows, seed uint64 }

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: snapshots NODEOS FOLDER")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(nodeos, folder string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c, err := startChain(ctx, nodeos, folder)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	random := rand.New(rand.NewPCG(1, 1))
	for table := range uint64(tables) {
		for row := uint64(0); row < rowsPerTable; row += rowsAtOnce {
			if err := c.order(ctx, []order{{table, 2 * row, rowsAtOnce, random.Uint64()}}); err != nil {
				return err
			}
		}
	}
	if err := c.snapshot(ctx, filepath.Join(folder, "1-first.bin")); err != nil {
		return err
	}
	for _, change := range changes {
		for orders := range slices.Chunk(change.orders(random), rowsAtOnce) {
			if err := c.order(ctx, orders); err != nil {
				return err
			}
		}
		if err := c.snapshot(ctx, filepath.Join(folder, change.name+".bin")); err != nil {
			return err
		}
	}
	return nil
}

func (c change) orders(random *rand.Rand) []order {
	all := make([]order, c.rows)
	for i := range all {
		table := random.IntN(tables/c.tableStep) * c.tableStep
		o := order{table: uint64(table), key: 2 * random.Uint64N(rowsPerTable), rows: 1, seed: random.Uint64()}
		switch i % 3 {
		case 1:
			o.key++ // the first rows have even keys
		case 2:
			o.seed = 0
		}
		all[i] = o
	}
	return all
}
