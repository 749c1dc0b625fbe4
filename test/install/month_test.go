package install

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// An incident may take this many chat messages, with its all-clear.
const messagesPerIncident = 4

// A lost vote has a cure of its own, so it is never folded into the message about its cause.
const messagesPerLostVote = 2

// everyTurn is long enough for each of three members to send what it thinks is due, even without a leader.
const everyTurn = 100 * time.Second

var saysProducing = regexp.MustCompile(`Producing on m\d`)

// liveAMonth does an operator's work by the manual, with three incidents in between. It judges the messages of each
// part, and the slots and votes of all but the losses of hosts. With -v, it prints the messages.
func (s *site) liveAMonth() {
	s.expectMessages("the checklist", 0)
	s.planned("three reboots", s.rebootAll)
	s.planned("nodeos by apt", s.upgradeNodeosByApt)
	s.planned("nodeos from upgrade.source", s.upgradeNodeosFromSource)
	s.planned("a restore of the primary", func() { s.produceOnM1(); s.restore("m3", "m2") })
	s.planned("an upgrade of Roundtable", func() { s.upgradeRoundtable(build(s.t, "v0.0.2")) })
	s.planned("rotations", func() { s.rotateSecret(); s.rotateChatToken() })

	bp1 := s.hosts[0]
	s.chain.step("a handoff")
	s.produceOnM1()
	bp1.typeIn("roundtable handoff m2 --wait")
	s.judge()
	power(false, s.hosts[1])
	s.inbox.await(bp1, `/chat .*Producing (on m\d \(bp\d|so far).*m2 is on bp2.example.org`)
	box.Eventually(s.t, 3*time.Minute, "a page for the dead host", func(context.Context) error {
		if open := s.openIncidents(); !strings.Contains(fmt.Sprint(open), "member_down/m2") {
			return fmt.Errorf("got the incidents %q", open)
		}
		return nil
	})
	s.votes.await()
	s.chain.step("the replacement of a host")
	bp4 := s.replaceHost()
	s.relyOn(bp4)
	s.expectMessages("a dead holder and its replacement", messagesPerIncident)
	s.planned("a move to a new host", s.moveToNewHost)
	s.breakALink()
	s.judge()

	s.loseTheMajority()
	s.planned("leaving", s.moveOut)
	s.judge()
	s.t.Logf("the month had %d messages, and leaves the incidents %q", s.messagesSeen, s.openIncidents())
}

// moveToNewHost replaces m2 while it runs. The operator is slow to stop its old service.
func (s *site) moveToNewHost() {
	s.produceOnM1()
	old := s.hosts[1]
	s.replaceM2("bp5", func() {
		time.Sleep(everyTurn)
		if screen := old.typeIn("roundtable status || true"); strings.Contains(screen, "roundtable recover") {
			s.t.Errorf("got this screen on the removed member, want no advice to recover:\n%s", screen)
		}
		old.typeIn("systemctl disable --now roundtable")
	})
}

// breakALink parts the holder from a standby for a while. Both still reach the leader, so production continues.
func (s *site) breakALink() {
	const part = "a broken link"
	s.chain.step(part)
	s.produceOnM1()
	bp1 := s.hosts[0]
	bp1.typeIn("roundtable leader transfer --to m3")
	repair := bp1.dropTrafficWith(s.hosts[1])
	time.Sleep(everyTurn)
	messages := s.inbox.bodies("/chat")[s.messagesSeen:]
	if len(messages) == 0 || strings.Contains(strings.Join(messages, "\n"), "resolved") {
		s.t.Errorf("got the messages %q while the link is down, want a warning and no all-clear", messages)
	}
	repair()
	s.expectMessages(part, messagesPerIncident)
}

// loseTheMajority cuts the power of both attached hosts for a while.
func (s *site) loseTheMajority() {
	attached := []*machine{s.hosts[2], s.hosts[0]} // in the order of their first start, so that each gets its address back
	power(false, attached...)
	s.inbox.await(s.hosts[1], "/chat .*quorum lost")
	for _, m := range attached {
		power(true, m)
		m.up()
	}
	s.well("after the outage")
	s.expectMessages("a lost majority", messagesPerIncident+messagesPerLostVote)
	s.votes.await()
}

// planned does a part of the month that may cost no message, slot or vote.
func (s *site) planned(part string, do func()) {
	s.t.Helper()
	s.chain.step(part)
	do()
	s.expectMessages(part, 0)
}

// judge ends the steps so far, once the peer has another block and vote of ours: only those show a gap at the end.
func (s *site) judge() {
	s.t.Helper()
	now := uint64(chain.SlotAt(time.Now().UnixMilli()))
	box.Eventually(s.t, time.Minute, "another block of ours", func(context.Context) error {
		if last := slices.Max(s.chain.signed(s.t)); last <= now {
			time.Sleep(time.Second)
			return fmt.Errorf("got the slot %d, want one after %d", last, now)
		}
		return nil
	})
	s.votes.await()
	s.votes.judge(s.chain)
	s.t.Logf("the chain has %d blocks of ours", s.chain.judge(s.t))
}

// addPager installs the PagerDuty example on bp1, whose config.toml ends with [notify].
func (s *site) addPager() {
	script := kit.ReadFile(s.t, "../../docs/examples/pagerduty.sh")
	s.hosts[0].write("pagerduty.sh", "700", strings.Replace(script, "https://events.pagerduty.com", s.inbox.url, 1))
	s.hosts[0].run(`roundtable home put pagerduty.sh; echo 'on_event = "pagerduty.sh"' >> /var/lib/roundtable/config.toml`)
}

func (s *site) openIncidents() []string {
	open := map[string]bool{}
	for _, body := range s.inbox.bodies("/v2/enqueue") {
		var request struct {
			Action string `json:"event_action"`
			Key    string `json:"dedup_key"`
		}
		box.Must(s.t, json.Unmarshal([]byte(body), &request))
		if open[request.Key] = true; request.Action == "resolve" {
			delete(open, request.Key)
		}
	}
	return slices.Sorted(maps.Keys(open))
}

// expectMessages waits until the pager has no incident, and counts the chat's messages since the last call. Those of
// notify test do not count. A late one counts for the next part.
func (s *site) expectMessages(part string, most int) {
	s.t.Helper()
	box.Eventually(s.t, 4*time.Minute, part+": no open incident", func(context.Context) error {
		if open := s.openIncidents(); len(open) > 0 {
			return fmt.Errorf("got %q, after the messages %q", open, s.inbox.bodies("/chat")[s.messagesSeen:])
		}
		return nil
	})
	time.Sleep(2 * time.Second) // the chat is a receiver of its own
	if most > 0 {
		time.Sleep(15 * time.Second) // other members take their turns to end consequences
	}
	messages := s.inbox.bodies("/chat")[s.messagesSeen:]
	s.messagesSeen += len(messages)
	s.t.Logf("%s:\n%s", part, strings.Join(messages, "\n"))
	messages = slices.DeleteFunc(messages, func(m string) bool { return strings.Contains(m, "a test message from") })
	if len(messages) > most {
		s.t.Errorf("%s: got %d messages, want at most %d", part, len(messages), most)
	}
	if len(messages) > 0 && !saysProducing.MatchString(messages[len(messages)-1]) {
		s.t.Errorf("%s: got the last message %q, want one that says that we produce", part, messages[len(messages)-1])
	}
}

func (s *site) rebootAll() {
	page := read(s.t, "operate.md", "## Reboot a host")
	stop, await := page.take("", 1, "reboot", ""), page.take("", 2)
	for _, m := range s.hosts {
		m.typeIn(stop)
		m.reboot()
		m.typeIn(await)
		m.until("three members are fit", "roundtable members", `(?s)( yes\b.*){3}`)
	}
}

// upgradeNodeosByApt installs a package with a changed nodeos on one host after another.
func (s *site) upgradeNodeosByApt() {
	const section = "Upgrade nodeos with apt"
	page := read(s.t, "operate.md", "## Upgrade nodeos")
	deb := packageNodeos(s.t, "1.2.2+1", kit.ReadFile(s.t, s.chain.binary)+"the next release")
	for _, m := range s.hosts {
		m.put(deb, "/root/antelope-spring_NEW.deb")
		m.typeIn(page.take(section, 0))
	}
	s.hosts[0].until("status warns at once", "roundtable status || true", "was replaced")
	s.hosts[0].typeIn(page.take(section, 1))
}

// upgradeNodeosFromSource lets each member download and install a package, in its unit's sandbox.
func (s *site) upgradeNodeosFromSource() {
	// A script would not do: its process would run the old program.
	deb := packageNodeos(s.t, "1.2.3", strings.ReplaceAll(kit.ReadFile(s.t, s.chain.binary), "v1.2.2", "v1.2.3"))
	sum := fmt.Sprintf("%x\n", sha256.Sum256([]byte(kit.ReadFile(s.t, deb))))
	box.Must(s.t, os.WriteFile(deb+".sha256", []byte(sum), 0o600))
	s.source = serve(s.t, s.gateway, http.FileServer(http.Dir(filepath.Dir(deb)))) + "/antelope-spring_{version}.deb"
	for _, m := range s.hosts {
		s.allowDownloads(m)
	}
	s.hosts[0].typeIn(read(s.t, "operate.md", "## Upgrade nodeos").take("", 1))
	s.everywhere("curl -fsS 127.0.0.1:8888/v1/chain/get_info | grep -F v1.2.3")
}

func (s *site) allowDownloads(m *machine) {
	m.enter("cat >> /var/lib/roundtable/config.toml", fmt.Sprintf("\n[upgrade]\nsource = %q\nauto_install = true\n", s.source))
	m.typeIn("roundtable config check")
}

// packageNodeos returns the file of a Debian package with a program as /usr/bin/nodeos.
func packageNodeos(t *testing.T, version, program string) string {
	t.Helper()
	tree, deb := t.TempDir(), filepath.Join(t.TempDir(), "antelope-spring_"+version+".deb")
	for file, content := range map[string]string{
		"usr/bin/nodeos": program,
		"DEBIAN/control": "Package: antelope-spring\nVersion: " + version +
			"\nArchitecture: all\nMaintainer: none\nDescription: the stand-in\n",
	} {
		box.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(tree, file)), 0o700))
		box.Must(t, os.WriteFile(filepath.Join(tree, file), []byte(content), 0o700))
	}
	must(t, "chmod", "-R", "a+rX", tree)
	must(t, "dpkg-deb", "-Zgzip", "-z1", "--root-owner-group", "--build", tree, deb)
	return deb
}

func (s *site) upgradeRoundtable(to release) {
	commands := read(s.t, "operate.md", "## Upgrade Roundtable").take("", 0, "roundtable_NEW.deb", filepath.Base(to.deb))
	s.deb = to.deb
	for _, m := range s.hosts {
		m.put(to.deb, "/root/")
		_, versions, _ := strings.Cut(m.typeIn(commands), "Setting up")
		if strings.Count(versions, to.version) < 2 {
			s.t.Errorf("got this screen, want %s for the command and the manager:\n%s", to.version, versions)
		}
	}
}

func (s *site) rotateChatToken() {
	block := read(s.t, "monitoring.md", "## Change the chat's token").take("", 0, "sudo ", "", "bp2", "bp2.example.org")
	put, rest, _ := strings.Cut(block, "\n")
	s.hosts[0].typeWithInput(put, s.inbox.url+"/chat?token=new")
	s.hosts[0].typeIn(rest)
	s.hosts[0].until("status warns of the third host", "roundtable status || true", `! .*ssh bp3.example.org`)
	time.Sleep(8 * time.Second) // any other warning would be sent by now
	s.hosts[0].typeIn(strings.Replace(lastLine(rest), "bp2", "bp3", 1))
	s.awaitEqualSettings()
}
