package install

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/fakes"
	"roundtable/test/setup"
)

const (
	shareURL = "file:///mnt/backups"
	// guideRepository is the repository in the commands of docs/backups.md.
	guideRepository = "'s3://my-bucket/roundtable?region=eu-central-1' --env-file s3.env"

	maxRestoreCommands = 8

	dailyPayment = `after = "24h"
[action]
account = "eosio.token"
name = "transfer"
permission = "eosio@jobs"
key_file = "jobs.key"
data = { from = "eosio", to = "mybp", quantity = "1.0000 SYS", memo = "" }
`
)

// loseAndRestore gives the cluster work, destroys its hosts, and follows "Restore a lost cluster" on new ones.
func (s realSite) loseAndRestore(old []*machine) {
	t := s.T
	inbox := newInbox(t, s.gateway)
	tokens := s.putToWork(old, inbox.url)
	const facts = `roundtable config get; roundtable token list --output json; cat /var/lib/roundtable/{webhook,nodeos.ini}
		roundtable plan list --output json | grep -E '"(id|every)"'; roundtable job show pay --output json | grep '"done"'`
	before := old[0].run(facts)
	balance := s.balance()
	caKey := old[0].run("cat /var/lib/roundtable/tls/ca.key")
	power(false, old...)

	hosts := s.bootHosts("bp4", "bp5", "bp6")
	for _, m := range hosts {
		m.run(read(t, "install.md", "## The package").take("", 0))
		m.write("ca.key", "600", caKey+"\n")
		m.write("producer.key", "600", setup.Load(t, s.KeyFile())+"\n")
	}
	bp4 := hosts[0]
	guide := read(t, "backups.md", "## Restore a lost cluster")
	found, invite, _ := strings.Cut(guide.take("", 0, guideRepository, shareURL, "bp1", "bp4"), "\nroundtable members")
	printed := []string{bp4.run(found)}
	for i, m := range hosts[1:] {
		invitation := bp4.run("roundtable members" + strings.Replace(invite, "m2", fmt.Sprint("m", i+2), 1))
		join := guide.take("", 1, guideRepository, shareURL, "bp2", fmt.Sprint("bp", i+5))
		printed = append(printed, invitation, m.enter(join, lastLine(invitation)+"\n"))
	}
	printed = append(printed, bp4.run(guide.take("", 2)+" --yes 2>&1"))
	guide.complete()
	t.Logf("the restore took %d commands:\n%s", len(printed), strings.Join(printed, "\n"))
	if len(printed) > maxRestoreCommands {
		t.Errorf("got %d commands, want at most %d", len(printed), maxRestoreCommands)
	}
	for _, out := range printed {
		if strings.Contains(out, "cleos push") {
			signPrinted(s.Box, out)
		}
	}

	bp4.until("production is back", "roundtable status || true", `(?im)^(production +)?producing`)
	bp4.until("jobs may run", "roundtable job show pay | grep -c 'not yet recorded' || true", "^0$")
	if after := hosts[2].run(facts); after != before {
		t.Errorf("after the restore:\n%s\nbefore:\n%s", after, before)
	}
	const ask = "curl -s -o /dev/null -w '%{http_code}' --cacert /var/lib/roundtable/tls/ca.pem " +
		"https://bp5.example.org:9080/cluster --oauth2-bearer "
	bp4.expect(ask+tokens[0], "^200$")
	bp4.expect(ask+tokens[1], "^401$")
	bp4.expect("roundtable round --output json", `"signed": [1-9]`)
	if got := s.balance(); got != balance {
		t.Errorf("the payee has %s, and had %s", got, balance)
	}
	hosts[1].run("roundtable notify test; roundtable plan run snapshots --wait; roundtable job run pay")
	inbox.await(bp4, "/chat")
	if s.balance() == balance {
		t.Error("the restored cluster does not pay")
	}
	t.Log(bp4.run("roundtable status || true; roundtable history --incidents"))
}

// putToWork sets up a repository, a chat, a plan and a payment. It returns a valid token and a revoked one.
func (s realSite) putToWork(hosts []*machine, inbox string) (tokens []string) {
	bp1 := hosts[0]
	jobKey := newKey(s.T)
	s.allowTransfers(jobKey.Public())
	for _, m := range hosts {
		m.run(read(s.T, "backups.md", "## Set up").take("", 0))
	}
	bp1.enter("roundtable home put - jobs.d/jobs.key", jobKey.Export()+"\n")
	bp1.enter("roundtable home put - webhook", inbox+"/chat\n")
	bp1.run("roundtable backup keygen backup.key; roundtable home put backup.key")
	bp1.enter("cat >> /var/lib/roundtable/config.toml", fmt.Sprintf("\n[notify]\nwebhook_file = \"webhook\"\n"+
		"[backup.repositories.default]\nurl = %q\nencryption_key_file = \"backup.key\"\n", shareURL))
	export := bp1.run("roundtable home export")
	for _, m := range hosts[1:] {
		m.enter("roundtable home import", export+"\n")
	}
	bp1.write("pay.toml", "600", dailyPayment)
	bp1.until("all members have the repository", "roundtable status || true", "(?m)^record .*saved .* ago")
	bp1.run("roundtable job add pay.toml; roundtable plan add snapshots --kind snapshot --every 6h")
	bp1.until("the payment", "roundtable job show pay --output json", `"outcome": "done"`)
	bp1.run("roundtable backup create --kind snapshot --wait")
	for _, name := range []string{"kept", "revoked"} {
		tokens = append(tokens, regexp.MustCompile(`rt1_\w+`).FindString(bp1.run("roundtable token create --role read "+name)))
	}
	const records = "ls /mnt/backups/records/* | tail -n 1"
	bp1.until("the records are up to date", "a=$("+records+"); sleep 5; test $a = $("+records+")", "")
	before := bp1.run(records)
	bp1.run("roundtable token revoke revoked --yes")
	bp1.until("a record with the revocation", "test "+before+" != $("+records+")", "")
	return tokens
}

// allowTransfers gives eosio the permission "jobs", for transfers.
func (s realSite) allowTransfers(key k1.PublicKey) {
	names := func(p *nodeapi.Packer, list ...nodeapi.Name) {
		for _, name := range list {
			p.Name(name)
		}
	}
	var permission, link nodeapi.Packer
	names(&permission, "eosio", "jobs", "active")
	permission.Uint32(1) // the threshold
	permission.Len(1)
	permission.Key(key)
	permission.Uint16(1)
	permission.Len(0) // no accounts
	permission.Len(0) // no waits
	names(&link, "eosio", "eosio.token", "transfer", "jobs")
	ctx, cancel := context.WithTimeout(s.T.Context(), time.Minute)
	defer cancel()
	for i, p := range []*nodeapi.Packer{&permission, &link} {
		data, err := p.Bytes()
		box.Must(s.T, err)
		box.Must(s.T, s.Transact(ctx, nodeapi.Action{
			Account: "eosio", Name: []nodeapi.Name{"updateauth", "linkauth"}[i], Data: data,
			Auth: []nodeapi.Permission{{Actor: "eosio", Name: "active"}},
		}))
	}
}

func (s realSite) balance() string {
	return must(s.T, "curl", "-fsS", "-d", `{"code": "eosio.token", "account": "mybp"}`,
		s.Rest().NodeHTTP()+"/v1/chain/get_currency_balance")
}

// TestAnsibleRestores follows "Restore a lost cluster" in docs/ansible.md.
func TestAnsibleRestores(t *testing.T) {
	t.Attr("ci", "ansible")
	programs := needAnsible(t, oldestAnsible)
	fakes.InstallS3()
	needDebian(t, "v0.0.1")
	d := newDeployment(t, programs, build(t, "v0.0.1"))
	a, bp1 := d.ansible, d.hosts[0]
	store := fakes.S3(t)
	box.Must(t, os.Mkdir(filepath.Join(store.Dir, "my-bucket"), 0o700))
	endpoint := gatewayOf(t, d.docker) + ":9000"
	forward(t, endpoint, strings.TrimPrefix(store.URL, "http://"))
	url := "s3://my-bucket/roundtable?region=us-east-1&endpoint=http://" + endpoint
	a.write("repository.yml", fmt.Sprintf("roundtable_config: {backup: {repositories: {default: {url: %q, env_file: s3.env}}}}\n"+
		"roundtable_files: {s3.env: %q}\n", url, s3Credentials))
	const settings = " -e @repository.yml"
	a.run(d.play + settings)
	bp1.run("roundtable takeover --yes; roundtable plan add snapshots --kind snapshot --every 6h")
	bp1.run("roundtable backup create --kind snapshot --wait")
	bp1.until("a record after the backup", "sleep 5; roundtable status || true", "(?m)^record .*saved .* ago")
	d.everywhere("systemctl kill --signal KILL roundtable; systemctl stop roundtable; rm -rf /var/lib/roundtable/*")

	restore := read(t, "ansible.md", "## Restore a lost cluster").take("", 0, " --ask-vault-pass", "")
	if out := a.run(restore + settings + " -e roundtable_snapshot= -vvv"); !strings.Contains(out, "roundtable takeover") {
		t.Errorf("the playbook does not say how production begins:\n%s", tail(out))
	}
	bp1.expect("roundtable raft; roundtable status || true", `(?s)(voter.*){3}the cluster is held`)
	bp1.run("roundtable takeover --yes; roundtable plan run snapshots --wait")
	bp1.until("it produces", "roundtable round", `ours: [1-9]\d? of 12`)
}
