package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/test/box"
	"roundtable/test/kit"
)

func hasAlert(o wire.Overview, code string) bool {
	return slices.ContainsFunc(o.Alerts, func(a wire.Alert) bool { return a.Code == code })
}

// statusWith returns the status with which a host answers a token.
func (h *newHost) statusWith(token string) int {
	h.T.Helper()
	address := "https://" + box.Configured(h.T, &drill.Member{Home: h.home}, "api")
	trust := box.Trusting(box.CertificateOf(h.T, h.Members[0]), nil)
	answer, err := h.Direct(client.Config{Servers: []string{address}, Token: token, TLS: trust}).
		Do(h.T.Context(), http.MethodGet, "/cluster", nil)
	box.Must(h.T, err)
	return answer.Status
}

func TestALostClusterComesBack(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Secure: true, Producers: 3})
	chat := b.addChat()
	b.Configure(func(m *drill.Member) string {
		kit.WriteFile(t, filepath.Join(m.Home, "nodeos.ini"), "max-clients = 33\n")
		return "config_template = \"nodeos.ini\"\n"
	}, nil)
	kit.WriteFile(t, filepath.Join(b.JobsDir(), "claim.toml"), "after = \"24h\"\n"+fmt.Sprintf(rollingAction, b.Producer))
	b.Up()
	m1 := b.Members[0]
	b.awaitJob("claim", func(j wire.Job) bool { return j.Counts.Done == 1 })
	b.backUp()
	b.on(m1, "plan", "add", "snapshots", "--kind", "snapshot", "--every", "6h")
	b.on(m1, "config", "set", "slots=5")
	b.AwaitOverview("a counted window", func(o drill.Overview) bool { return o.Round.Signed > 0 })
	b.on(m1, "token", "revoke", fsm.RoleOperate, "--yes")
	saved := b.awaitRecord("the revocation", func(s *fsm.State) bool { return len(s.Tokens) == 2 })
	questions := [][]string{{"config", "get", "slots"}, {"token", "list", "--output", "json"}}
	var answers []string
	for _, q := range questions {
		answers = append(answers, b.on(m1, q...))
	}
	b.destroyAllHosts()

	first := b.initHost("new1", b.restoreFlags()...)
	first.start()
	if o := first.awaitFit(1); o.Hold == nil || !hasAlert(o, wire.AlertHeld) {
		t.Errorf("got the hold %+v and the alerts %q, want a held cluster", o.Hold, o.Alarms)
	}
	if got := first.statusWith(b.Token(fsm.RoleAdmin)); got != http.StatusServiceUnavailable {
		t.Errorf("the held cluster answers a token with %d", got)
	}
	join := joinString.FindString(first.run("members", "add", "m2"))
	second := b.initHost("new2", append(b.restoreFlags(), "--join", join)...)
	second.start()
	first.awaitFit(2)
	messages := len(chat.messages())
	if shown := first.takeOver(); !strings.Contains(shown, "claim") || !strings.Contains(shown, "admin") {
		t.Errorf("takeover does not show the jobs and tokens:\n%s", shown)
	}

	for i, q := range questions {
		if diff := cmp.Diff(answers[i], second.run(q...)); diff != "" {
			t.Errorf("%q has changed:\n%s", q, diff)
		}
	}
	for role, want := range map[string]int{fsm.RoleAdmin: http.StatusOK, fsm.RoleOperate: http.StatusUnauthorized} {
		if got := first.statusWith(b.Token(role)); got != want {
			t.Errorf("the token %s gets %d, want %d", role, got, want)
		}
	}
	if got := second.run("config", "ini"); !strings.Contains(got, "max-clients = 33") {
		t.Errorf("the second node lacks the lines of nodeos.ini:\n%s", got)
	}
	first.run("plan", "run", "snapshots", "--wait")
	now := b.awaitRecord("the new generation", func(s *fsm.State) bool { return s.Generation.Number > 0 && s.JobsWait() == "" })
	if got, want := now.Jobs["claim"], saved.Jobs["claim"]; got.Succeeded != want.Succeeded || b.payments() != 1 {
		t.Errorf("got the job %+v and %d payments, want %+v and 1", got, b.payments(), want)
	}
	if got, want := signedSlots(now), signedSlots(saved); got < want || want == 0 {
		t.Errorf("the totals have %d signed slots, and had %d", got, want)
	}
	first.run("job", "run", "claim", "--no-wait")
	b.Eventually(restorePatience, "a payment with the restored key", func(context.Context) error {
		if got := b.payments(); got != 2 {
			return fmt.Errorf("got %d payments, want 2", got)
		}
		return nil
	})
	first.run("notify", "test")
	if len(chat.messages()) == messages {
		t.Error("the restored cluster does not reach the chat")
	}
}

func signedSlots(s *fsm.State) (n int) {
	for _, hour := range s.Round.Hours {
		n += hour.Signed
	}
	return n
}

func TestARehearsalAndOldHostsAreHarmless(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Secure: true, Producers: 3})
	chat := b.addChat()
	kit.WriteFile(t, filepath.Join(b.JobsDir(), "pay.toml"), "every = \"5s\"\n"+fmt.Sprintf(rollingAction, b.Producer))
	b.Up()
	b.awaitJob("pay", func(j wire.Job) bool { return j.Counts.Done > 0 })
	b.backUp()
	b.rehearse(chat)

	b.destroyAllHosts()
	oldSignatures := b.signatures(filepath.Join(b.Dir, "m?"))
	restored := b.initHost("new1", b.restoreFlags()...)
	restored.start()
	restored.awaitFit(1)
	restored.takeOver()
	restored.awaitPayment(restored.awaitPayment(-1))
	others := restored.othersPayments()

	for _, m := range b.Members {
		box.EditConfig(t, m, map[string]string{`/backups"`: `/unmounted"`})
	}
	for _, m := range slices.Backward(b.Members) { // the first majority has no CA key
		box.Must(t, b.StartMember(m))
		box.AwaitSlot(drill.SlotNow() + 3*12 + 12) // more than a round
	}
	for _, m := range b.Members[1:] {
		box.EditConfig(t, m, map[string]string{`/unmounted"`: `/backups"`})
	}
	b.hostAt(b.Members[0].Home).await("the hold of the old hosts", func(o wire.Overview) bool {
		return o.Hold != nil && o.Hold.TakenOverAt != ""
	})

	if got := b.signatures(filepath.Join(b.Dir, "m?")); got != oldSignatures {
		t.Errorf("the old hosts signed %d blocks", got-oldSignatures)
	}
	if got := restored.othersPayments(); got != others {
		t.Errorf("the old hosts paid %d times", got-others)
	}
	if o := restored.awaitFit(1); o.Hold != nil || hasAlert(o, wire.AlertDoubleSigned) {
		t.Errorf("the restored cluster has the alerts %q", o.Alarms)
	}
}

// rehearse restores the cluster beside the living one, which must not notice.
func (b *sandbox) rehearse(chat *chat) {
	t := b.T
	t.Helper()
	h := b.initHost("rehearsal", b.restoreFlags()...)
	stop := h.start()
	h.awaitFit(1)
	for _, change := range [][]string{{"backup", "create", "--kind", "snapshot"}, {"backup", "sweep"}, {"job", "run", "pay"}} {
		if out, err := b.Command(append(change, "--home", h.home)...); err == nil || !strings.Contains(out, "held") {
			t.Errorf("%q: got %v and %q, want a refusal", change, err, out)
		}
	}
	b.on(b.Members[0], "token", "create", "later", "--role", "read")
	h.await("the sight of a newer record", func(o wire.Overview) bool {
		return slices.ContainsFunc(o.Alarms, func(text string) bool { return strings.Contains(text, "a newer record") })
	})
	if out, err := b.Command("takeover", "--yes", "--home", h.home); err == nil || !strings.Contains(out, "a newer record") {
		t.Fatalf("a takeover with an outdated record: got %v and %q", err, out)
	}
	box.AwaitSlot(drill.SlotNow() + 3*12)
	stop()

	_, newest, err := b.newestRecord(t.Context())
	box.Must(t, err)
	if strings.Contains(newest.Config, "roundtable init") || b.signatures(h.home) > 0 {
		t.Error("the rehearsal wrote a record, or signed a block")
	}
	chat.checkSilent(t)
	b.CheckSlots(false)
	if got := b.hostAt(b.Members[0].Home).othersPayments(); got != 0 {
		t.Errorf("the rehearsal paid %d times", got)
	}
}

// awaitPayment waits until the job pay has been done more than a number of times, and returns the new number.
func (h *newHost) awaitPayment(before int) (done int) {
	h.T.Helper()
	h.Eventually(restorePatience, "a payment", func(ctx context.Context) error {
		j, err := h.api.Job(ctx, "pay")
		if done = int(j.Counts.Done); err == nil && done <= before {
			err = fmt.Errorf("%+v; waits: %q; firing: %+v", j.Counts, j.Waits, j.Firing)
		}
		return err
	})
	return done
}

// othersPayments returns how many more payments the chain has than this host's cluster has counted. It disables the job
// for a moment, so that no run is under way.
func (h *newHost) othersPayments() (n int) {
	h.T.Helper()
	h.run("job", "disable", "pay")
	h.Eventually(restorePatience, "the end of the last payment", func(ctx context.Context) error {
		j, err := h.api.Job(ctx, "pay")
		if err == nil && j.Firing != nil {
			err = fmt.Errorf("the firing %+v runs", j.Firing)
		}
		n = h.payments() - int(j.Counts.Done)
		return err
	})
	h.run("job", "enable", "pay")
	return n
}

func TestARecordKeepsSecretsAndCannotBeChanged(t *testing.T) {
	t.Parallel()
	const planted = "planted-secret"
	b := layOut(t, drill.Options{Secure: true, Managers: 1, Savanna: true, Producers: 3})
	m1 := b.Members[0]
	kit.WriteFile(t, filepath.Join(m1.Home, "webhook"), "http://127.0.0.1:1/"+planted+"\n")
	b.Configure(nil, func(*drill.Member) string { return "[notify]\nwebhook_file = \"webhook\"\n" })
	b.Up()
	b.awaitRecord("a member", func(s *fsm.State) bool { return len(s.Members) == 1 })
	b.on(m1, "token", "create", planted, "--role", "read")
	b.awaitRecord("the token", func(s *fsm.State) bool { return len(s.Tokens) == 4 })
	b.Stop(m1)

	name, r, err := b.newestRecord(t.Context())
	box.Must(t, err)
	secretOf := func(file string) string { return strings.Fields(strings.ReplaceAll(kit.ReadFile(t, file), " ", ""))[1] }
	hostKeys := []string{
		strings.TrimSpace(kit.ReadFile(t, b.KeyFile())), strings.TrimSpace(kit.ReadFile(t, m1.Files().GossipKey)),
		secretOf(m1.Files().CAKey), secretOf(m1.Files().Key), "PVT_BLS_",
	}
	for _, secret := range slices.Concat(hostKeys, []string{planted, strings.TrimSpace(kit.ReadFile(t, b.JobKeyFile()))}) {
		if found := box.Grep(t, b.Repository(), secret); len(found) > 0 {
			t.Errorf("a secret is in %v", found)
		}
	}
	for _, key := range hostKeys {
		if strings.Contains(string(r.State)+string(r.Settings)+r.NodeINI+r.Config+r.CAs, key) {
			t.Errorf("the opened record has the key %.12s...", key)
		}
	}

	refuses := func(want string, flags ...string) string {
		t.Helper()
		home := t.TempDir()
		out, err := b.Command(slices.Concat([]string{"init"}, b.hostFlags(home), b.restoreFlags(), flags)...)
		left, _ := os.ReadDir(home)
		if err == nil || !strings.Contains(out, want) || len(left) > 0 {
			t.Errorf("got %v, the files %v and %q, want %q", err, left, out, want)
		}
		return out
	}
	otherCA := security.InHome(t.TempDir())
	_, _, err = security.Found(otherCA, "sandbox", time.Now())
	box.Must(t, err)
	refuses("no record in the repository was sealed with this CA key", "--ca-key", otherCA.CAKey)

	file := filepath.Join(b.Repository(), "records", name.String())
	sealed := []byte(kit.ReadFile(t, file))
	sealed[len(sealed)/2]++
	box.Must(t, os.WriteFile(file, sealed, 0o600))
	older := name
	older.Number--
	if out := refuses("damaged, or was changed"); !strings.Contains(out, older.String()) {
		t.Errorf("the refusal does not name the record before:\n%s", out)
	}
	b.initHost("new1", append(b.restoreFlags(), "--record", older.String())...)
}

// TestHomesMadeAtOnceAreRestored does what the guide to Kubernetes does. The founder first waits for the others.
func TestHomesMadeAtOnceAreRestored(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Secure: true, Producers: 3})
	b.backUp()
	b.destroyAllHosts()

	args := slices.Concat([]string{
		"init", "--dir", b.Dir, "--members", "new1=127.0.0.1,new2=127.0.0.1", "--nodeos", filepath.Join(built, "simnodeos"),
	}, b.restoreFlags())
	_, err := b.Command(args...)
	box.Must(t, err)
	gossip := []string{box.FreeAddress(t), box.FreeAddress(t)}
	var hosts []*newHost
	for i, id := range []string{"new1", "new2"} {
		h := b.hostAt(filepath.Join(b.Dir, id))
		changes := map[string]string{
			`(?m)^gossip = .*`: fmt.Sprintf("gossip = %q", gossip[i]), `(?m)^join = .*`: fmt.Sprintf("join = [%q]", gossip[1-i]),
			`"127.0.0.1:9876", |, "127.0.0.1:9876"`: "", `key_file = "keys"`: fmt.Sprintf("key_file = %q", b.KeyFile()),
		}
		for _, key := range []string{"api", "raft", "http", "p2p"} {
			changes[`(?m)^`+key+` = .*`] = fmt.Sprintf("%s = %q", key, box.FreeAddress(t))
		}
		changes[`(?m)^\[node\]$`] = "[node]\nargs = " + strings.ReplaceAll(fmt.Sprintf("%q", b.OutsideArgs(h.home)), `" "`, `", "`)
		box.EditConfig(t, &drill.Member{Home: h.home}, changes)
		h.start()
		hosts = append(hosts, h)
	}
	if o := hosts[1].awaitFit(2); o.Hold == nil {
		t.Fatal("the restored cluster is not held")
	}
	hosts[1].takeOver()
}

func TestANewMemberStartsFromABackup(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Secure: true, Producers: 3})
	b.backUp()
	m1 := b.Members[0]
	join := joinString.FindString(b.on(m1, "members", "add", "m4"))
	h := b.initHost("m4", "--join", join, "--from-backup")
	h.start()
	h.await("the advice to copy the settings", func(o wire.Overview) bool { return hasAlert(o, "settings_differ") })

	export, err := cli{t, b.Dir}.prepare("home", "export", "--home", m1.Home).Output()
	box.Must(t, err)
	importer := cli{t, b.Dir}.prepare("home", "import", "--home", h.home)
	importer.Stdin = strings.NewReader(string(export))
	if out, err := importer.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	h.awaitFit(4)
	if log := kit.ReadFile(t, filepath.Join(h.home, "manager.log")); !strings.Contains(log, "chain snapshot 20") {
		t.Errorf("the node did not start from the backup:\n%s", log)
	}
	if alarms := b.on(m1, "history", "--kind", "alarm", "--output", "json"); strings.Contains(alarms, "bootstrap") {
		t.Errorf("the wait raised an alarm: %s", alarms)
	}
}
