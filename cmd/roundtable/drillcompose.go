package main

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"roundtable/drill"
)

func drillComposeCommand() *cobra.Command {
	var o drill.Compose
	var file string
	c := &cobra.Command{
		Use:   "compose",
		Short: "Run a drill on docker-compose.yml in a separate Compose project",
		Long: `Starts docker-compose.yml as a separate project on free ports and runs a handoff over TLS with a
token, docker kill of the holder, docker network disconnect of the next one, and a restart of each.
Then checks the nodes' ledgers, the chains and the raft logs, and removes everything.

Requires the image from "make image", a Docker engine, and docker compose or docker-compose. Exit
code 0 if nothing was signed twice, handoff and restarts missed no slot, and kill and disconnect at
most 7 each. Slots missed while this machine stalls are shown but not judged.`,
		Args: cobra.NoArgs, Example: "roundtable drill compose --json compose.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := interruptible(cmd)
			defer stop()
			r, err := drill.RunCompose(ctx, o, cmd.OutOrStdout())
			if file != "" && len(r.Events) > 0 {
				if failed := writeReport(file, r.WriteJSON); failed != nil {
					return failed
				}
			}
			return err
		},
	}
	f := c.Flags()
	f.StringVar(&o.File, "file", "docker-compose.yml", "Compose file")
	f.StringVar(&o.Image, "image", "roundtable:local", "manager image, never pulled")
	f.StringVar(&o.Project, "project", "", "Compose project name (default: generated)")
	f.StringVar(&o.Dir, "dir", "", "keep logs and ledgers here (default: kept only on failure)")
	f.StringVar(&file, "json", "", "JSON report file")
	return c
}

// drillChainCommand lets the checker read a node that is reachable only from its own container.
func drillChainCommand() *cobra.Command {
	var node string
	var from uint32
	c := &cobra.Command{
		Use: "chain", Short: "Print a node's blocks as JSON for the checker", Args: cobra.NoArgs,
		Example: "roundtable drill chain --node http://127.0.0.1:8888",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := interruptible(cmd)
			defer stop()
			chain, err := drill.ReadChain(ctx, &http.Client{Timeout: 10 * time.Second}, node, from)
			if err != nil {
				return err
			}
			return json.NewEncoder(cmd.OutOrStdout()).Encode(chain)
		},
	}
	c.Flags().StringVar(&node, "node", "http://127.0.0.1:8888", "nodeos API URL")
	c.Flags().Uint32Var(&from, "from", 2, "first block; 1 is genesis")
	return c
}
