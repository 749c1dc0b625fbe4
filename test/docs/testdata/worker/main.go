// Command worker stores each block, its transactions and their actions in blocks.db.
// Usage: worker NAME, with SERVERS and NODE in the environment.
package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"roundtable/api/client"
	"roundtable/api/wire"
)

func main() {
	if len(os.Args) != 2 || os.Getenv("NODE") == "" {
		log.Fatal("usage: worker NAME, with SERVERS and NODE in the environment")
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(read("ca.pem"))
	cluster, err := client.New(client.Config{
		Servers: strings.Fields(os.Getenv("SERVERS")),
		Token:   strings.TrimSpace(string(read("worker.token"))),
		TLS:     &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS13},
	})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = cluster.Work(ctx, client.Worker{
		Name: os.Args[1], Can: []string{"blocks"}, Do: attempt, OnError: func(err error) { log.Print(err) },
	})
	interrupted := ctx.Err() != nil
	stop()
	if !interrupted {
		log.Fatal(err)
	}
}

func attempt(ctx context.Context, a *client.Attempt) error {
	for num := a.From; num <= a.To; num++ {
		if err := store(ctx, num); err != nil {
			return fmt.Errorf("block %d: %w", num, err)
		}
		a.Report(wire.WorkReport{Cursor: num})
	}
	return nil
}

func store(ctx context.Context, num uint32) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv("NODE")+"/v1/chain/get_block",
		strings.NewReader(fmt.Sprintf(`{"block_num_or_id": %d}`, num)))
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the node returned %s", resp.Status)
	}
	var b block
	if err := json.NewDecoder(resp.Body).Decode(&b); err != nil {
		return err
	}
	inserts, err := b.inserts(num)
	if err != nil {
		return err
	}
	sqlite := exec.CommandContext(ctx, "sqlite3", "-bail", "-cmd", ".timeout 10000", "blocks.db")
	sqlite.Stdin = strings.NewReader("BEGIN IMMEDIATE;" + schema + inserts + "COMMIT;")
	if out, err := sqlite.CombinedOutput(); err != nil {
		return fmt.Errorf("sqlite3: %w: %s", err, out)
	}
	return nil
}

const schema = `
CREATE TABLE IF NOT EXISTS transactions (id TEXT, block INTEGER, status TEXT, PRIMARY KEY (id, block));
CREATE TABLE IF NOT EXISTS actions (
	block INTEGER, trx TEXT, position INTEGER, contract TEXT, name TEXT, data TEXT, PRIMARY KEY (block, trx, position));
`

type block struct {
	ID, Timestamp, Producer string
	Transactions            []struct {
		Status string
		Trx    json.RawMessage // a transaction, or only the ID of a deferred one
	}
}

type transaction struct {
	ID          string
	Transaction struct {
		Actions []struct {
			Account, Name string
			Data          json.RawMessage // a hex string if the node cannot decode it
		}
	}
}

// inserts returns idempotent SQL that stores a block.
func (b block) inserts(num uint32) (string, error) {
	var sql strings.Builder
	fmt.Fprintf(&sql, "INSERT OR REPLACE INTO blocks VALUES (%d, %s, %s, %s);\n",
		num, quote(b.ID), quote(b.Timestamp), quote(b.Producer))
	for _, receipt := range b.Transactions {
		var t transaction
		if json.Unmarshal(receipt.Trx, &t.ID) != nil {
			if err := json.Unmarshal(receipt.Trx, &t); err != nil {
				return "", err
			}
		}
		fmt.Fprintf(&sql, "INSERT OR REPLACE INTO transactions VALUES (%s, %d, %s);\n",
			quote(t.ID), num, quote(receipt.Status))
		if receipt.Status != "executed" {
			continue
		}
		for i, a := range t.Transaction.Actions {
			fmt.Fprintf(&sql, "INSERT OR REPLACE INTO actions VALUES (%d, %s, %d, %s, %s, %s);\n",
				num, quote(t.ID), i, quote(a.Account), quote(a.Name), quote(cmp.Or(string(a.Data), "null")))
		}
	}
	return sql.String(), nil
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

func read(file string) []byte {
	content, err := os.ReadFile(file)
	if err != nil {
		log.Fatal(err)
	}
	return content
}
