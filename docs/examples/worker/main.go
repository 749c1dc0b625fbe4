// Command worker stores each block in blocks.db. Usage: worker NAME, with SERVERS and NODE in the environment.
package main

import (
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
	if stop(); !interrupted {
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
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv("NODE")+"/v1/chain/get_block_info",
		strings.NewReader(fmt.Sprintf(`{"block_num": %d}`, num)))
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the node answers %s", resp.Status)
	}
	var block struct{ ID, Timestamp, Producer string }
	if err := json.NewDecoder(resp.Body).Decode(&block); err != nil {
		return err
	}
	insert := fmt.Sprintf("INSERT OR REPLACE INTO blocks VALUES (%d, %s, %s, %s)",
		num, quote(block.ID), quote(block.Timestamp), quote(block.Producer))
	out, err := exec.CommandContext(ctx, "sqlite3", "-cmd", ".timeout 10000", "blocks.db", insert).CombinedOutput()
	if err != nil {
		return fmt.Errorf("sqlite3: %w: %s", err, out)
	}
	return nil
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

func read(file string) []byte {
	content, err := os.ReadFile(file)
	if err != nil {
		log.Fatal(err)
	}
	return content
}
