package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// command runs the binary to completion and returns its exit code and complete output.
func command(t *testing.T, args ...string) (code int, output string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // a rollout also waits for upgrade.min_ready
	defer cancel()
	c := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), args...)
	out, err := c.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) || ctx.Err() != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return c.ProcessState.ExitCode(), string(out)
}

// occupy listens on an address for the rest of the test.
func occupy(t *testing.T, address string) {
	t.Helper()
	l, err := net.Listen("tcp", address)
	box.Must(t, err)
	t.Cleanup(func() { l.Close() })
}

// newKey creates a private key that must not appear in any log.
func newKey(t *testing.T) (wif, public string) {
	t.Helper()
	key, err := k1.Generate(rand.Reader)
	box.Must(t, err)
	return key.Export(), key.Public().String()
}

// TestRefusedStart starts the real binary with invalid input: exit code 1, an error that names the cause, a hint, no private key, and no changes.
func TestRefusedStart(t *testing.T) {
	t.Parallel()
	secret, public := newKey(t)
	for _, c := range []struct {
		name  string
		spoil func(t *testing.T, b *sandbox, m *drill.Member)
		want  []string // texts in the output
	}{
		{"unknown key", func(t *testing.T, _ *sandbox, m *drill.Member) {
			box.EditConfig(t, m, map[string]string{`(?m)^id =`: "idd = \"x\"\nid ="})
		}, []string{"manager.idd", "unknown key", "did you mean manager.id?"}},
		{"unknown section", func(t *testing.T, _ *sandbox, m *drill.Member) {
			box.EditConfig(t, m, map[string]string{`\[signer\]`: "[leese]\nslots = 4\n[signer]"})
		}, []string{"leese", "unknown key", "did you mean [lease]?"}},
		{"loose permissions", func(t *testing.T, b *sandbox, _ *drill.Member) {
			box.Must(t, os.Chmod(b.KeyFile(), 0o644))
		}, []string{"signer.key_file", "chmod 600"}},
		{"not a key", func(t *testing.T, b *sandbox, _ *drill.Member) { kit.WriteFile(t, b.KeyFile(), secret[:40]+"\n") }, []string{"producer.key", "line 1"}},
		{"a public key", func(t *testing.T, b *sandbox, _ *drill.Member) { kit.WriteFile(t, b.KeyFile(), public+"\n") }, []string{"producer.key", "only public keys"}},
		{"an empty key file", func(t *testing.T, b *sandbox, _ *drill.Member) { kit.WriteFile(t, b.KeyFile(), "# none\n") }, []string{"producer.key", "no key in it"}},
		{"no key file", func(t *testing.T, _ *sandbox, m *drill.Member) {
			box.EditConfig(t, m, map[string]string{`key_file = .*`: `key_file = "nowhere"`})
		}, []string{"signer.key_file", "no such file"}},
		{"API port in use", func(t *testing.T, _ *sandbox, m *drill.Member) { occupy(t, box.Configured(t, m, "api")) }, []string{"manager.api", "in use"}},
		{"raft port in use", func(t *testing.T, _ *sandbox, m *drill.Member) { occupy(t, box.Configured(t, m, "raft")) }, []string{"raft", "in use"}},
		{"gossip port in use", func(t *testing.T, _ *sandbox, m *drill.Member) { occupy(t, box.Configured(t, m, "gossip")) }, []string{"gossip", "in use"}},
		{"a key in the template", func(t *testing.T, _ *sandbox, m *drill.Member) {
			kit.WriteFile(t, filepath.Join(m.Home, "template.ini"), "signature-provider = "+public+"=KEY:"+secret+"\n")
			box.EditConfig(t, m, map[string]string{`\[node\]`: "[node]\nconfig_template = \"template.ini\""})
		}, []string{"signature-provider", "would bypass the gate", "[signer]"}},
		{"a key in the arguments", func(t *testing.T, _ *sandbox, m *drill.Member) {
			box.EditConfig(t, m, map[string]string{`args = \[`: `args = ["--signature-provider", "` + public + "=KEY:" + secret + `", `})
		}, []string{"node.args", "signature-provider"}},
		{"no nodeos", func(t *testing.T, _ *sandbox, m *drill.Member) {
			box.EditConfig(t, m, map[string]string{`path = .*`: `path = "/nowhere/nodeos"`})
		}, []string{"node.path", "/nowhere/nodeos"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			b := layOut(t, drill.Options{Managers: 1})
			m := b.Members[0]
			c.spoil(t, b, m)
			before := kit.FileTree(t, b.Dir)
			code, out := command(t, "run", "--home", m.Home)
			if code != 1 {
				t.Errorf("exit code %d", code)
			}
			for _, want := range append(c.want, "error: ", "hint: ") {
				if !strings.Contains(out, want) {
					t.Errorf("%q is not in what it printed", want)
				}
			}
			if strings.Contains(out, secret[:40]) {
				t.Error("the private key was printed")
			}
			after := kit.FileTree(t, b.Dir)
			for file, text := range before {
				if filepath.Base(file) == "found" && c.name == "gossip port in use" {
					continue // the group was founded before the refusal and exists at the next start: the permission is used up
				}
				if after[file] != text {
					t.Errorf("%s was changed", file)
				}
			}
			for file, text := range after {
				if before[file] == "" && strings.Contains(text, secret[:40]) {
					t.Errorf("%s holds the private key", file)
				}
			}
			if t.Failed() {
				t.Logf("it printed:\n%s", out)
			}
		})
	}
}

// TestRefusedRequests sends invalid requests to a running cluster with the real command: the documented exit code, an error with a hint, and
// an unchanged lease.
func TestRefusedRequests(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	o := b.View()
	holder := b.Get(o.Holder())
	standby := b.Other(holder.ID)
	third := b.Other(holder.ID, standby.ID)
	refuse := func(t *testing.T, code int, want []string, args ...string) {
		t.Helper()
		began := time.Now()
		o, err := b.Overview(t.Context())
		box.Must(t, err)
		before := o.Lease.Epoch
		got, out := command(t, args...)
		if got != code {
			t.Errorf("exit code %d, not %d", got, code)
		}
		for _, w := range append(want, "error: ", "hint: ") {
			if !strings.Contains(out, w) {
				t.Errorf("%q is not in what it printed", w)
			}
		}
		o, err = b.Overview(t.Context())
		if err != nil || len(o.Operations) > 0 {
			t.Errorf("operations %v, %v", o.Operations, err)
		} else if o.Lease.Epoch != before {
			box.ErrorUnlessStalledAt(t, b.ForSubtest(t).Failovers(began), "epoch %d before, %d after", before, o.Lease.Epoch)
		}
		if t.Failed() {
			t.Logf("it printed:\n%s", out)
		}
	}
	t.Run("home in use", func(t *testing.T) {
		refuse(t, 1, []string{"in use by another manager"}, "run", "--home", standby.Home)
		box.Eventually(t, 10*time.Second, "one holder", b.CheckOneHolder)
	})
	t.Run("unknown member", func(t *testing.T) {
		refuse(t, 1, []string{"nobody"}, "handoff", "--to", "nobody", "--server", standby.API)
	})
	t.Run("the holder itself", func(t *testing.T) {
		refuse(t, 1, []string{"already holds the lease"}, "handoff", "--to", holder.ID, "--server", standby.API)
	})
	t.Run("usage", func(t *testing.T) {
		refuse(t, 2, []string{"--when"}, "handoff", "--when", "never", "--server", standby.API)
	})
	t.Run("unknown field", func(t *testing.T) {
		a, err := standby.APIClient().Do(t.Context(), http.MethodPost, "/cluster/handoff", []byte(`{"too":"m2"}`))
		box.Must(t, err)
		if a.Status != http.StatusBadRequest || !bytes.Contains(a.Body, []byte("too")) || !bytes.Contains(a.Body, []byte(`"hint":"`)) {
			t.Errorf("%d %s", a.Status, a.Body)
		}
	})
	t.Run("nobody there", func(t *testing.T) {
		refuse(t, 3, []string{"no manager answered"}, "status", "--server", "http://"+box.FreeAddress(t))
	})
	t.Run("unfit target", func(t *testing.T) {
		box.Must(t, b.KillMember(t.Context(), third))
		box.Eventually(t, 10*time.Second, "the others to notice", func(ctx context.Context) error {
			o, err := box.OverviewOf(ctx, holder)
			if err != nil {
				return err
			}
			for _, v := range o.Members {
				if v.ID == third.ID && v.Fit {
					return fmt.Errorf("%s is fit", v.ID)
				}
			}
			return b.CheckOneHolder(ctx)
		})
		refuse(t, 1, []string{third.ID, "handoff.unfit"}, "handoff", "--to", third.ID, "--server", holder.API)
	})
	t.Run("no leader", func(t *testing.T) {
		box.Must(t, b.KillMember(t.Context(), standby))
		box.Eventually(t, 10*time.Second, "the last one to step down", func(ctx context.Context) error {
			o, err := box.OverviewOf(ctx, holder)
			if err != nil {
				return err
			}
			if o.Leader != "" {
				return fmt.Errorf("%s leads", o.Leader)
			}
			return nil
		})
		refuse(t, 1, []string{"no_leader", "majority"}, "handoff", "--to", standby.ID, "--server", holder.API)
	})
	for _, m := range []*drill.Member{standby, third} {
		box.Must(t, b.StartMember(m))
	}
	b.AwaitHealthy()
	b.CheckSlots(true)
}

// TestWrongKey configures a manager with a valid key that is not the producer's: its node cannot sign, production never moves to it, and the
// reason is visible.
func TestWrongKey(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := layOut(t, drill.Options{})
	wrong := b.Members[0]
	secret, _ := newKey(t)
	kit.WriteFile(t, filepath.Join(wrong.Home, "wrong.key"), secret+"\n")
	box.EditConfig(t, wrong, map[string]string{`key_file = .*`: `key_file = "wrong.key"`})
	box.Must(t, b.Start())
	var o drill.Overview
	took := box.Eventually(t, 40*time.Second, "a holder with the right key, and a reason for the other", func(ctx context.Context) (err error) {
		if o, err = b.Overview(ctx); err != nil {
			return err
		}
		if o.Holder() == "" || o.Holder() == wrong.ID {
			return fmt.Errorf("%q holds: %s", o.Holder(), o.Lease.Reason)
		}
		i := slices.IndexFunc(o.Members, func(m wire.Member) bool { return m.ID == wrong.ID })
		if i < 0 || o.Members[i].Fit || !strings.Contains(o.Members[i].Reason, "key") { // preceded by "the node is starting"
			return fmt.Errorf("what is wrong with %s is not said: %+v", wrong.ID, o.Members)
		}
		return b.CheckHead(ctx, b.Get(o.Holder()))
	})
	i := slices.IndexFunc(o.Members, func(m wire.Member) bool { return m.ID == wrong.ID })
	t.Logf("after %v: %s", took.Round(time.Millisecond), o.Members[i].Reason)
	if found := box.Grep(t, b.Dir, secret); len(found) != 1 {
		t.Errorf("the private key stands in %v", found)
	}
}
