package main

import (
	"os"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/view"
	"roundtable/internal/security"
	"roundtable/manager"
)

func certificateCACommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ca", Short: "Rotate the cluster's CA without downtime", Args: onlyArgs(),
		Long: `Replaces the cluster's CA while the cluster runs. No manager is restarted, and connections stay
open.

  1. On the member with the CA key, generate the new CA:
       roundtable certificate ca new --home DIR
  2. On each other member, start trusting the new CA:
       roundtable certificate renew --home DIR --server https://FOUNDER:9080
  3. On the member with the CA key, start signing with the new CA:
       roundtable certificate ca use --home DIR
  4. On every member, get a certificate from the new CA; the founder needs no --server:
       roundtable certificate renew --home DIR --server https://FOUNDER:9080
  5. On every member, stop trusting the old CA:
       roundtable certificate ca forget --home DIR

Between the steps, "roundtable certificate show" lists the CAs that a member trusts and the one that
signed its certificate. Clients (--ca FILE) need the new ca.pem after step 1.

If the CA key is lost, begin on any member. In place of step 2, copy its tls/ca.pem to the others.`,
		Example: "roundtable certificate ca new --home /var/lib/roundtable",
		RunE:    showHelp,
	}
	step := func(use, short string, do func(con *console, f security.Files, cluster string) error) *cobra.Command {
		return atHome(&cobra.Command{
			Use: use, Short: short, Args: cobra.NoArgs, Example: "roundtable certificate ca " + use + " --home /var/lib/roundtable",
		}, func(cmd *cobra.Command, _ []string, con *console) error {
			c, err := homeConfig(homeOf(cmd))
			if err != nil {
				return err
			}
			printCluster(con.err, c.Cluster.Name, c.Manager.Home)
			return do(con, manager.Files(c), c.Cluster.Name)
		})
	}
	cmd.AddCommand(
		step("new", "Generate a new CA and trust it alongside the current one",
			func(con *console, f security.Files, cluster string) error {
				if err := f.NewCA(cluster, con.now()); err != nil {
					return err
				}
				next := "renew all other members' certificates"
				if !hasCAKey(f) {
					next = "copy that file to all other members" // a renewal would need the old key
				}
				con.out.Line("the next CA is in %s alongside the current one; now %s so that they trust it", f.CA, next)
				return nil
			}),
		step("use", "Sign with the new CA, once every member trusts it",
			func(con *console, f security.Files, _ string) error {
				if err := f.UseCA(); err != nil {
					return err
				}
				con.out.Line("the next CA now signs; renew every member's certificate, starting with this one")
				return nil
			}),
		step("forget", "Stop trusting the old CA, once every member has a certificate from the new one",
			func(con *console, f security.Files, _ string) error {
				gone, err := f.ForgetCAs()
				if err != nil {
					return err
				}
				con.out.Line("%s removed from %s", view.Plural(len(gone), "CA"), f.CA)
				if _, err := os.Stat(security.NextKeyFile(f.CAKey)); err == nil && len(gone) > 0 {
					con.out.Line("the new CA was never used, and is no longer trusted here; to replace the CA, begin again")
				} else if len(gone) > 0 {
					con.out.Line("a member that still has a certificate from the old CA will be cut off when it next connects")
				}
				switch last := f.LastCA(); last {
				case "":
				case f.CAKey:
					con.out.Line("the old CA's key is still in %s: replace it with a copy of the new key", last)
				default:
					con.out.Line("the old CA's key is still in %s: remove it", last)
				}
				return nil
			}),
	)
	return cmd
}
