package install

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/test/box"
	"roundtable/test/files"
)

// An incident may take this many chat messages, with its all-clear.
const messagesPerIncident = 4

// liveAMonth does an operator's work by the manual, with two incidents in between, and judges the messages of each
// part. With -v, it prints them all.
func (s *site) liveAMonth() {
	s.expectMessages("the checklist", 0)
	s.rebootAll()
	s.expectMessages("three reboots", 0)
	s.upgradeNodeosByApt()
	s.expectMessages("nodeos by apt", 0)
	s.upgradeRoundtable(build(s.t, "v0.0.2"))
	s.expectMessages("an upgrade of Roundtable", 0)
	s.rotateSecret()
	s.rotateChatToken()
	s.expectMessages("rotations", 0)

	bp1 := s.hosts[0]
	s.produceOnM1()
	bp1.run("roundtable handoff m3 --wait")
	power(false, s.hosts[2])
	s.inbox.await(bp1, `/chat .*Still producing, on m\d \(bp\d.*m3 is on bp3.example.org`)
	box.Eventually(s.t, 3*time.Minute, "a page for the dead host", func(context.Context) error {
		if open := s.openIncidents(); !strings.Contains(fmt.Sprint(open), "member_down/m3") {
			return fmt.Errorf("got the incidents %q", open)
		}
		return nil
	})
	bp4 := s.replaceHost()
	s.relyOn(bp4)
	s.expectMessages("a dead holder and its replacement", messagesPerIncident)

	power(false, s.hosts[:2]...)
	s.inbox.await(bp4, "/chat .*quorum lost")
	for _, m := range s.hosts[:2] { // in order, so that each gets its address back
		power(true, m)
		m.up()
	}
	s.well("after the outage")
	s.expectMessages("a lost majority", messagesPerIncident)

	s.leaveWithTheVote()
	s.expectMessages("leaving", 0)
}

// addPager installs the PagerDuty example on bp1, whose config.toml ends with [notify].
func (s *site) addPager() {
	script := files.Read(s.t, "../../docs/examples/pagerduty.sh")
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
}

func (s *site) rebootAll() {
	page := read(s.t, "operate.md", "## Reboot a host")
	stop, await := page.take("", 1, "reboot", ""), page.take("", 2)
	for _, m := range s.hosts {
		m.run(stop)
		power(false, m)
		power(true, m)
		m.up().run(await)
		m.until("three members are fit", "roundtable members", `(?s)( yes\b.*){3}`)
	}
}

// upgradeNodeosByApt installs a package with a changed nodeos on one host after another.
func (s *site) upgradeNodeosByApt() {
	const section = "Upgrade nodeos with apt"
	page := read(s.t, "operate.md", "## Upgrade nodeos")
	install := page.take(section, 0)
	for _, m := range s.hosts {
		m.write("/root/spring/usr/bin/nodeos", "755", s.chain.nodeos+"\n# the next release\n")
		m.write("/root/spring/DEBIAN/control", "644",
			"Package: antelope-spring\nVersion: 2\nArchitecture: all\nMaintainer: none\nDescription: the stand-in\n")
		m.run("chmod -R a+rX spring; dpkg-deb --build spring antelope-spring_NEW.deb; " + install)
	}
	s.hosts[0].until("status warns at once", "roundtable status || true", "was replaced")
	s.hosts[0].run(page.take(section, 1))
}

func (s *site) upgradeRoundtable(to release) {
	commands := read(s.t, "operate.md", "## Upgrade Roundtable").take("", 0, "roundtable_NEW.deb", filepath.Base(to.deb))
	s.deb = to.deb
	for _, m := range s.hosts {
		m.put(to.deb, "/root/")
		m.expect(commands, to.version+`(?s).*`+to.version)
	}
}

func (s *site) rotateChatToken() {
	block := read(s.t, "monitoring.md", "## Change the chat's token").take("", 0, "sudo ", "", "bp2", "bp2.example.org")
	put, rest, _ := strings.Cut(block, "\n")
	s.hosts[0].enter(put, s.inbox.url+"/chat?token=new\n")
	s.hosts[0].run(rest)
	s.hosts[0].until("status warns of the third host", "roundtable status || true", `! .*ssh bp3.example.org`)
	time.Sleep(8 * time.Second) // any other warning would be sent by now
	s.hosts[0].run(strings.Replace(lastLine(rest), "bp2", "bp3", 1))
	s.awaitEqualSettings()
}

// leaveWithTheVote purges the hosts with pauses, so that the last one has time to miss the others.
func (s *site) leaveWithTheVote() {
	s.chain.steps = nil // the incidents have cost slots
	s.leave(func(printed string) {
		key := regexp.MustCompile(`actfinkey .*"(PUB_BLS_[^"]+)"`).FindStringSubmatch(printed)
		if key == nil {
			s.t.Fatalf("got this output, want an actfinkey:\n%s", printed)
		}
		s.chain.peer.run(fmt.Sprintf(`policy=$(sed 's/^mybp .*/mybp %s/' %s); echo "$policy" > %[2]s`, key[1], policyFile))
		s.chain.peer.run("chmod a+r " + policyFile) // a member's stand-in has written it, and nodeos has another user now
		s.hosts[2].run("systemctl stop roundtable")
		s.hosts[1].until("the last member has no majority", "roundtable status || true", "quorum lost")
		time.Sleep(30 * time.Second)
	})
	const lastVote = `curl -s 127.0.0.1:8888/v1/chain/get_finalizer_info |
		jq '[.last_tracked_votes[] | select(.description == "mybp").voted_for_block_num] | max'`
	head := s.chain.peer.run("curl -s 127.0.0.1:8888/v1/chain/get_info | jq .head_block_num")
	s.chain.peer.until("the plain node votes", fmt.Sprintf("[ $(%s) -gt %s ] && echo votes", lastVote, head), "votes")
}
