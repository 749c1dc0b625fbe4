package install

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"roundtable/test/fakes"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// A step is a command on a host, or an edit.
const (
	maxSteps     = 65
	membersSteps = 24 // until the checklist, with the package and the files that the guide asks for
)

// TestChecklist moves a running producer into a cluster by docs/install.md, follows the production checklist, and then
// lives through a first month. With -v, it prints each screen.
func TestChecklist(t *testing.T) {
	t.Attr("ci", "both-setups")
	nodeos := filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
	needLinkFaults(t)
	fakes.InstallS3()
	oldestDebian.need(t, "v0.0.1", "v0.0.2")
	s := newSite(t, build(t, "v0.0.1"), nodeos)
	s.moveIn()
	s.hosts[0].expect("roundtable doctor | grep ^missing || true",
		`(?s)repository.*notifications.*heartbeat.*finalizer.*backup.*backup plan.*claim.*prometheus`)

	s.chain.step("the checklist")
	o := &operator{site: s, list: read(t, "install.md", "## Production checklist"), steps: membersSteps}
	o.configure()
	s.expectOneStartEach()
	o.putToWork()
	o.list.complete()
	t.Logf("the setup took %d steps", o.steps)
	if o.steps > maxSteps {
		t.Errorf("got %d steps, want at most %d", o.steps, maxSteps)
	}
	s.liveAMonth()
}

// operator follows the checklist on bp1, and counts the steps.
type operator struct {
	*site
	list  *chapter
	steps int
}

// lines counts the commands of a block, also those that share a line, and returns its lines.
func (o *operator) lines(block string) []string {
	lines := strings.Split(block, "\n")
	o.steps += len(lines) + strings.Count(block, " && ") + strings.Count(block, " | ")
	return lines
}

// run types a block, and pastes the next secret into each command that reads one.
func (o *operator) run(block string, secrets ...string) {
	o.t.Helper()
	for _, line := range o.lines(block) {
		switch {
		case strings.HasPrefix(line, "cleos "): // the genesis has its effect: see permission
		case strings.Contains(line, "home put - "):
			o.hosts[0].typeWithInput(line, secrets[0])
			secrets = secrets[1:]
		default:
			o.hosts[0].typeIn(line)
		}
	}
}

func (o *operator) appendTo(file, text string) {
	o.t.Helper()
	o.steps++
	o.hosts[0].enter("cat >> "+file, "\n"+text+"\n")
}

// configure follows the steps 1 to 4.
func (o *operator) configure() {
	const config = "/var/lib/roundtable/config.toml"
	take := o.list.take
	o.run(take("1.", 0), o.switchKey.Export(), o.jobKey.Export())
	o.run(take("2.", 0), o.inbox.url+"/chat", o.inbox.url+"/heartbeat", o.credentials())
	o.run("mv backup.key safe.key")

	settings := take("3.", 0, "https://s3.example.com", o.s3, "eu-central-1", "us-east-1")
	beforeRepository, repository, _ := strings.Cut(settings, "[backup.")
	o.appendTo(config, "[backup."+repository+"\n"+beforeRepository) // the pager belongs to [notify]
	o.addPager()
	o.hosts[0].resave(config)
	o.run(take("3.", 1))
	o.inbox.await(o.hosts[0], "/chat")
	o.inbox.await(o.hosts[0], "/heartbeat")

	o.awaitLack("m2", "notifications", "backup", "finalizer")
	o.run(take("4.", 0))
	o.awaitEqualSettings()
}

// putToWork follows the steps 5 to 8.
func (o *operator) putToWork() {
	bp1, take := o.hosts[0], o.list.take
	o.produceOnM1()
	o.run(take("5.", 0))

	o.appendTo("claim.toml", take("6.", 0))
	bp1.resave("claim.toml")
	o.run(take("6.", 1))
	bp1.until("the rewards are claimed", "roundtable job show claim --output json", `"outcome": "done"`)

	o.run(take("7.", 0))
	o.run(`sed -i -E 's/- m([123]):/- bp\1.example.org:/' prometheus/targets.yml`)
	o.steps += 2 // move the folder and start Prometheus, for which curl stands in
	bp1.expect(`cd prometheus; for target in $(grep -o 'bp.*:9080' targets.yml); do
		curl -fsS --cacert secrets/ca.pem --oauth2-bearer "$(cat secrets/token)" https://$target/metrics |
			grep -c ^roundtable_
	done`, `^\d+\n\d+\n\d+$`)

	for _, line := range o.lines(take("8.", 0)) {
		bp1.typeIn(line + " || true")
		bp1.expectComplete(line)
	}
}

// expectComplete runs doctor, and wants each item of the checklist to be ok. The exit code is ignored, since it also
// depends on this machine's disk and clock.
func (m *machine) expectComplete(doctor string) {
	m.t.Helper()
	out := m.run(doctor + " || true")
	if strings.Contains(out, "\nmissing ") {
		m.t.Errorf("%s: got this report, want nothing missing:\n%s", doctor, out)
	}
	for _, item := range []string{
		"finalizer", "notifications", "heartbeat", "repository", "backup", "record", "backup plan", "job", "claim", "prometheus",
	} {
		if !strings.Contains(out, fmt.Sprintf("\n%-8s %-14s ", "ok", item)) {
			m.t.Errorf("%s: got this report, want %q to be ok:\n%s", doctor, item, out)
		}
	}
}

func (s *site) awaitLack(member string, groups ...string) {
	s.t.Helper()
	for _, group := range groups {
		s.hosts[0].until("status names what is missing", "roundtable status || true", member+" lacks .*"+group)
	}
}

// produceOnM1 makes m2 and m3 fit standbys.
func (s *site) produceOnM1() {
	s.t.Helper()
	bp1 := s.hosts[0]
	bp1.until("three members are fit", "roundtable members", `(?s)( yes\b.*){3}`)
	if bp1.run("roundtable lease --output json | jq -r .holder") != "m1" {
		bp1.typeIn("roundtable handoff m1 --wait")
	}
}

// rotateSecret checks that the procedure brings a changed s3.env to every host.
func (s *site) rotateSecret() {
	s.hosts[0].write("s3.env", "600", "# rotated\n"+s.credentials()+"\n")
	s.hosts[0].resave("s3.env")
	s.hosts[0].typeIn(read(s.t, "backups.md", "## Rotate the S3 secret").take("", 0))
	s.everywhere("grep -q rotated /var/lib/roundtable/s3.env")
}

// replaceHost returns the new host of m2, whose old one is lost.
func (s *site) replaceHost() *machine {
	s.hosts[0].until("m2 is missed", "roundtable status || true", "m2 is not alive")
	return s.replaceM2("bp4", func() {})
}

// replaceM2 follows "Replace a member", and returns the new host. It calls afterRemoval before that host joins.
func (s *site) replaceM2(name string, afterRemoval func()) *machine {
	bp1 := s.hosts[0]
	host := s.newHost(name + ".example.org")
	bp1.trustedBy(host)
	s.hosts[1] = host

	page := read(s.t, "troubleshooting.md", "## Replace a member")
	invitation := bp1.typeIn(page.take("", 0, "m3", "m2"))
	afterRemoval()
	join := read(s.t, "install.md", "## Three hosts").take("2.", 1, "bp2", name,
		"snapshot.bin", setup.SnapshotName("snapshot.bin"))
	s.register(s.keyIn(host.typeWithJoinString(join, invitation), "regfinkey"))
	s.awaitLack("m2", "notifications", "backup", "jobs", "finalizer")

	bp1.typeIn(page.take("", 1, "bp3", name))
	page.complete()
	s.copyCAKey(host) // the old host had the second copy
	s.awaitEqualSettings()
	bp1.until("status says how m2 gets the others' nodeos", "roundtable status || true",
		`(?s)on m2, first .*upgrade.source.*roundtable upgrade v1.2.3`)
	s.allowDownloads(host)
	bp1.typeIn(read(s.t, "operate.md", "## Upgrade nodeos").take("", 1))
	return host
}

// relyOn leaves a backup and the job to m2 alone.
func (s *site) relyOn(m2 *machine) {
	bp1 := s.hosts[0]
	s.produceOnM1()
	m2.expectComplete("roundtable doctor")
	s.restore("m3", "m2")

	// mybp may not claim again today, so the job now claims for another account with the same key.
	s.produceOnM1()
	bp1.typeIn("roundtable maintenance on m3; sed -i s/mybp/alpha/ claim.toml; roundtable job add claim.toml")
	if screen := bp1.typeIn("roundtable job run claim"); !regexp.MustCompile(`\bm2\b`).MatchString(screen) {
		s.t.Errorf("got this screen, want a run on m2:\n%s", screen)
	}
	bp1.typeIn("roundtable maintenance off m3")
}

// restore gives a standby a new backup of another member.
func (s *site) restore(member, from string) {
	made := s.hosts[0].typeIn("roundtable backup create --kind snapshot --member " + from + " --wait")
	backup := regexp.MustCompile(`done:\s+(\S+):`).FindStringSubmatch(made)
	if backup == nil {
		s.t.Fatalf("got this screen, want the backup's name:\n%s", made)
	}
	s.hosts[0].typeIn("roundtable backup restore " + backup[1] + " --member " + member + " --wait")
}
