package install

import (
	"regexp"
	"strings"
	"time"

	"roundtable/test/setup"
)

// primaryRestart is the only step that may lose votes: nobody else has the primary's key, or may activate another.
const primaryRestart = "attach the primary"

// moveIn follows "Move an existing producer", and finishes the setup.
func (s *site) moveIn() {
	backup, fresh, primary := s.hosts[0], s.hosts[1], s.hosts[2]
	guide := read(s.t, "install.md", "## Move an existing producer")
	s.votes.await()

	s.chain.step("attach the backup")
	key := newFinalizerKey(s.t)
	backup.enter("cat >> /etc/nodeos/config.ini", key.Provider()+"\n")
	s.register(key.Public)
	invitation := backup.typeIn(guide.take("1.", 0))
	if items := strings.Count(invitation, "\n- "); items < 10 {
		s.t.Errorf("got a plan of %d lines, want one for each item:\n%s", items, invitation)
	}
	backup.expectNoTakeoverHint()

	s.chain.step("add the new host")
	s.register(s.keyIn(fresh.typeWithJoinString(guide.take("2.", 0, "snapshot.bin", setup.SnapshotName("snapshot.bin")), invitation), "regfinkey"))
	invitation = backup.typeIn(guide.take("3.", 0))

	primary.run("runuser -u nodeos -- taskset -cp 0 $(systemctl show -P MainPID nodeos)")
	s.chain.step(primaryRestart)
	primary.typeWithJoinString(guide.take("3.", 1), invitation)
	guide.complete()

	s.chain.step("finish the setup")
	s.votes.await()
	primary.typeIn("roundtable status || true")
	primary.until("the main thread has its CPU again", "roundtable doctor | grep ' cpu ' || true", `^ok .* runs on 0$`)
	backup.until("each member has a finalizer key, and the primary's is active", "roundtable members",
		`(?s)m1 [^\n]* standby .*m2 [^\n]* standby .*m3 [^\n]* active `)
	backup.awaitWindow()
	backup.typeIn(read(s.t, "install.md", "## Three hosts").take("4.", 0))
	s.copyCAKey(fresh)
	backup.typeIn("roundtable members")
}

// expectNoTakeoverHint reads status while a plain nodeos produces, once the member's node has seen a window of it.
func (m *machine) expectNoTakeoverHint() {
	m.t.Helper()
	m.until("the plain node is seen", "roundtable lease --output json", `"seen": true`)
	if screen := m.typeIn("roundtable status || true"); strings.Contains(screen, "try: roundtable takeover") {
		m.t.Errorf("got this screen, want no offer of a takeover:\n%s", screen)
	}
}

func (s *site) copyCAKey(to *machine) {
	to.write("ca.key", "600", s.hosts[0].run("cat /var/lib/roundtable/tls/ca.key")+"\n")
	to.resave("ca.key")
	to.typeIn(read(s.t, "security.md", "## Change keys").take("CA", 0))
}

// expectOneStartEach wants that no member has restarted its node yet.
func (s *site) expectOneStartEach() {
	for _, m := range s.hosts {
		m.expect("journalctl -u roundtable -o cat | grep -c 'node started, paused'", "^1$")
	}
}

// moveOut gives production and the vote back to the primary. Before the other hosts leave, they lose their majority for a
// while, which is no longer worth a message.
func (s *site) moveOut() {
	backup, fresh, primary := s.hosts[0], s.hosts[1], s.hosts[2]
	detach := read(s.t, "install.md", "## Detach").take("", 0)
	screen := primary.typeIn(detach)
	if !regexp.MustCompile(`(?s)v1\.2\.[23].*v1\.2\.[23].*\[y/N\]`).MatchString(screen) {
		s.t.Errorf("got this screen, want both versions of nodeos before the question:\n%s", screen)
	}
	s.activate(s.keyIn(screen, "actfinkey"))
	backup.until("no member has the active key", "roundtable members | grep -c ' active ' || true", "^0$")
	backup.expectNoTakeoverHint()

	fresh.typeIn("systemctl stop roundtable")
	backup.until("the last member has no majority", "roundtable status || true", "quorum lost")
	time.Sleep(30 * time.Second)
	fresh.typeIn("systemctl start roundtable")
	backup.until("the majority is back", "roundtable members", `(?s)( yes\b.*){2}`)
	if screen := backup.typeIn(detach); strings.Contains(screen, "eosio actfinkey") {
		s.t.Errorf("got this screen, want no advice to take the vote from the primary:\n%s", screen)
	}
	for _, m := range s.hosts {
		m.typeIn(read(s.t, "install.md", "## Uninstall").take("", 0))
	}
	const paused = "curl -fsS 127.0.0.1:8888/v1/producer/paused"
	backup.expect(paused, "^true$")
	primary.expect(paused, "^false$")
}
