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
		Long: `Starts docker-compose.yml as a separate project on free ports. The drill hands production over (with
TLS and a token), runs docker kill on the holder and docker network disconnect on the next holder,
and restarts both. It then checks the nodes' ledgers, the chains and the raft logs, and removes the
project.

Requires the image from "make image", a Docker engine, and docker compose or docker-compose.

The exit code is 0 if no slot was signed twice, the handoff and the restarts missed no slot, and the
kill and the disconnect missed at most 2 each.

` + stallHelp,
		Args: cobra.NoArgs, Example: "roundtable drill compose --json compose.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkReportFile("--json", file, o.Dir); err != nil {
				return err
			}
			ctx, stop := interruptible(cmd)
			defer stop()
			r, err := drill.RunCompose(ctx, o, cmd.OutOrStdout())
			if file != "" && len(r.Events) > 0 {
				if failed := writeReport(file, r.WriteJSON); failed != nil {
					return failed
				}
			}
			return markNotJudged(err)
		},
	}
	f := c.Flags()
	f.StringVar(&o.File, "file", "docker-compose.yml", "Compose file")
	f.StringVar(&o.Image, "image", "roundtable:local", "image of the managers; it is never pulled")
	f.StringVar(&o.Project, "project", "", "Compose project name (default: generated)")
	f.StringVar(&o.Dir, "dir", "", "keep logs and ledgers here (default: kept only on failure)")
	f.StringVar(&file, "json", "", "write a JSON report to this file")
	return c
}

// drillChainCommand lets a drill read the blocks of a node that is reachable only from inside its container.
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
	c.Flags().Uint32Var(&from, "from", 2, "first block to print; block 1 is the genesis block")
	return c
}
