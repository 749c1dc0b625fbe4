package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/internal/security"
	"roundtable/test/box"
	"roundtable/test/kit"
)

var joinString = regexp.MustCompile(`rtj1_\S+`)

// TestCommandsOverTLS uses a cluster like a remote operator: with the cluster's CA and a token for each role, as contexts; and invites a
// member, which joins with the printed string.
func TestCommandsOverTLS(t *testing.T) {
	t.Parallel()
	s := layOutSecured(t, drill.Options{})
	s.start()
	c := cli{t, t.TempDir()}
	ca, one, two := security.InHome(s.Members[0].Home).CA, s.Members[0], s.Members[1]
	for role, token := range s.tokens {
		file := filepath.Join(t.TempDir(), "token")
		kit.WriteFile(t, file, token+"\n")
		c.want(0, fmt.Sprintf("context add %s --server %s,%s --ca %s --token-file %s", role, one.API, two.API, ca, file), "added")
	}
	c.want(0, "context use operate", "current")

	c.want(0, "status", "cluster   sandbox")
	c.want(0, "maintenance on --member "+two.ID, "maintenance is on for "+two.ID)
	c.want(0, "maintenance off --member "+two.ID, "maintenance is off")
	c.want(0, "handoff --wait", " done: ")
	c.want(0, "status --context read", "cluster   sandbox")
	c.want(1, "handoff --context read", "this needs the role operate")
	c.want(1, "token list", "this needs the role admin")
	c.want(0, "token list --context admin", "operate")
	c.want(0, "token list --home "+two.Home, "operate") // the home's owner needs no token

	bare := "status --server " + one.API
	c.want(3, bare, "--ca FILE")
	c.want(1, bare+" --ca "+ca, "--token-file")
	c.want(0, bare+" --context read", "cluster   sandbox")
	c.want(1, bare+" --ca "+ca+" --token "+s.ended, "unauthenticated")
	c.want(1, "status --server http://"+strings.TrimPrefix(one.API, "https://"), "use https://")
	if _, out, errs := c.run("history --lines 200"); !strings.Contains(out, "token:operate") {
		t.Errorf("the history does not name who acted: %s%s", out, errs)
	}

	s.invite(c)
}

// invite adds a witness with a token, which needs a word on a host for its vote, and removes it again.
func (s *secured) invite(c cli) {
	t := s.T
	adding := c.prepare("members", "add", "m4", "--wait", "--timeout", "60s", "--context", "admin")
	out, err := adding.StdoutPipe()
	box.Must(t, err)
	adding.Stderr = os.Stderr
	box.Must(t, adding.Start())
	lines := bufio.NewScanner(out)
	join := ""
	for join == "" && lines.Scan() {
		join = joinString.FindString(lines.Text())
	}
	if join == "" {
		t.Fatalf("no join string: %v", adding.Wait())
	}
	home := filepath.Join(s.Dir, "m4")
	args := []string{"init", "--home", home, "--join", join, "--advertise", "127.0.0.1", "--witness"}
	for _, flag := range []string{"--api", "--raft", "--gossip"} {
		args = append(args, flag, box.FreeAddress(t))
	}
	if out, err := c.prepare(args...).CombinedOutput(); err != nil {
		t.Fatalf("init --join: %v: %s", err, out)
	}
	manager := c.prepare("run", "--home", home)
	log, err := os.Create(filepath.Join(home, "manager.log"))
	box.Must(t, err)
	defer log.Close()
	manager.Stderr = log
	box.Must(t, manager.Start())
	defer func() {
		_ = manager.Process.Kill() // it may have exited already
		_ = manager.Wait()         // its exit status does not matter
	}()
	c.want(1, "members promote m4 --context admin", "member.unconfirmed")
	box.Eventually(t, 30*time.Second, "status to say that m4 waits", func(context.Context) error {
		const line = "member m4 was invited with a token and has no vote until it is confirmed on the host of another member; try: roundtable members promote m4"
		if _, out, errs := c.run("status --context read"); !strings.Contains(out, line) {
			return fmt.Errorf("%s%s", out, errs)
		}
		return nil
	})
	c.want(0, "members promote m4 --home "+s.Members[0].Home, "m4 will become a voter")
	said := ""
	for lines.Scan() {
		said += lines.Text() + "\n"
	}
	if err := adding.Wait(); err != nil || !strings.Contains(said, "m4 has joined and votes") {
		t.Errorf("members add --wait: %v: %s", err, said)
	}
	c.want(0, "members --home "+home, "witness")
	if code, out, _ := c.run("init --home " + home + "2 --join " + join); code == 0 || strings.Contains(out, join) {
		t.Errorf("the join string was taken twice: exit code %d: %s", code, out)
	}
	if found := box.Grep(t, s.Dir, join); len(found) > 0 {
		t.Errorf("the join string stands in %v", found)
	}
	c.want(0, "members remove m4 --yes --wait --timeout 30s --context admin", "m4 is out of the raft group")
	box.Eventually(t, 10*time.Second, "m4 to be gone in everybody's eyes", func(ctx context.Context) error {
		for _, m := range s.Members {
			if o, err := s.local(m).Overview(ctx); err != nil || len(o.Members) != len(s.Members) {
				return errors.Join(err, fmt.Errorf("%s sees %d members", m.ID, len(o.Members)))
			}
		}
		return nil
	})
}
