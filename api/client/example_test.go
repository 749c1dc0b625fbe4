package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"

	"roundtable/api/client"
	"roundtable/api/wire"
)

// Hand production over to m2 and wait for the result.
func Example() {
	ca, err := os.ReadFile("ca.pem")
	if err != nil {
		log.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	c, err := client.New(client.Config{
		Servers: []string{"https://m1.example.org:9080", "https://m2.example.org:9080"},
		Token:   os.Getenv("ROUNDTABLE_TOKEN"),
		TLS:     &tls.Config{RootCAs: roots},
		Notify:  func(n client.Notice) { log.Print(n) },
	})
	if err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	started, err := c.Handoff(ctx, wire.HandoffRequest{To: "m2"}, client.IdempotencyKey("ticket-4711"))
	switch {
	case errors.Is(err, client.ErrUnknownOutcome):
		log.Fatalf("run this again, which is safe with the same key: %v", err)
	case err != nil:
		log.Fatalf("the handoff was not started: %v", err)
	}
	op, err := c.Wait(ctx, started.Operation, nil)
	if err != nil {
		log.Fatal(err)
	}
	log.Printf("%s produces now", op.To)
}

// A worker for the jobs that have needs = "index". It follows their range of blocks, and resumes at its last report.
func ExampleClient_Work() {
	c, err := client.New(client.Config{
		Servers: []string{"https://bp1:9080", "https://bp2:9080", "https://bp3:9080"},
		Token:   os.Getenv("ROUNDTABLE_TOKEN"), // from: roundtable token create indexer --role worker
	})
	if err != nil {
		log.Fatal(err)
	}
	index := func(ctx context.Context, a *client.Attempt) error {
		for block := a.From; block <= a.To; block++ {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			fmt.Println("indexing block", block) // may happen twice for a block
			a.Report(wire.WorkReport{Cursor: block})
		}
		return nil
	}
	log.Print(c.Work(context.Background(), client.Worker{
		Name: "indexer-1", Can: []string{"index"}, Do: index, OnError: func(err error) { log.Print(err) },
	}))
}
