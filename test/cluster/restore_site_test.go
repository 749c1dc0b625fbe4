package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/backup/record"
	"roundtable/backup/store"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
)

const restorePatience = 2 * time.Minute

// newHost is a member that init has made, beside the sandbox's own.
type newHost struct {
	*sandbox
	home string
	api  *client.Client
}

func (b *sandbox) caKeyFile() string { return b.Members[0].Files().CAKey }

// restoreFlags are those that take the sandbox's record.
func (b *sandbox) restoreFlags() []string {
	return []string{"--restore", "file://" + b.Repository(), "--ca-key", b.caKeyFile()}
}

// hostFlags are those that any new member needs on this machine.
func (b *sandbox) hostFlags(home string) []string {
	flags := []string{
		"--home", home, "--advertise", "127.0.0.1", "--key-file", b.KeyFile(), "--nodeos", filepath.Join(built, "simnodeos"),
	}
	for _, port := range []string{"--api", "--raft", "--gossip", "--p2p", "--http"} {
		flags = append(flags, port, box.FreeAddress(b.T))
	}
	for _, arg := range b.OutsideArgs(home) {
		flags = append(flags, "--node-arg="+arg)
	}
	return flags
}

// initHost runs init in a new home. The home is in the sandbox's folder, so that its signatures are checked too.
func (b *sandbox) initHost(name string, flags ...string) *newHost {
	b.T.Helper()
	home := filepath.Join(b.Dir, name)
	box.Must(b.T, os.Mkdir(home, 0o700))
	out, err := b.Command(append(append([]string{"init"}, b.hostFlags(home)...), flags...)...)
	box.Must(b.T, err)
	b.T.Log(out)
	return b.hostAt(home)
}

func (b *sandbox) hostAt(home string) *newHost {
	return &newHost{b, home, b.Direct(client.Config{Servers: []string{"unix://" + filepath.Join(home, "api.sock")}})}
}

// start runs the host's manager until the test ends, or stop is called.
func (h *newHost) start() (stop func()) {
	h.T.Helper()
	log, err := os.Create(filepath.Join(h.home, "manager.log"))
	box.Must(h.T, err)
	defer log.Close()
	ctx, cancel := context.WithCancel(context.Background())
	cmd := cli{h.T, h.Dir}.prepareIn(ctx, "run", "--home", h.home)
	cmd.Stderr = log
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	box.Must(h.T, cmd.Start())
	stop = func() {
		cancel()
		_ = cmd.Wait() // it fails if it is called again
	}
	h.T.Cleanup(stop)
	return stop
}

func (h *newHost) run(args ...string) string {
	h.T.Helper()
	out, err := h.Command(append(args, "--home", h.home)...)
	box.Must(h.T, err)
	return out
}

func (h *newHost) await(what string, ok func(wire.Overview) bool) (o wire.Overview) {
	h.T.Helper()
	h.Eventually(restorePatience, what, func(ctx context.Context) (err error) {
		if o, err = h.api.Overview(ctx); err == nil && !ok(o) {
			err = fmt.Errorf("got the alerts %q and the members %+v", o.Alarms, o.Members)
		}
		return err
	})
	return o
}

// awaitFit waits until the cluster has a number of members, and all could produce.
func (h *newHost) awaitFit(members int) wire.Overview {
	h.T.Helper()
	return h.await(fmt.Sprint(members, " fit members"), func(o wire.Overview) bool {
		fit := 0
		for _, m := range o.Members {
			if m.Fit && m.Suffrage == "voter" {
				fit++
			}
		}
		return fit == members && len(o.Members) == members
	})
}

// takeOver ends the hold, and waits for a signed block.
func (h *newHost) takeOver() string {
	h.T.Helper()
	out := h.run("takeover", "--yes")
	h.await("a block of the restored cluster", func(o wire.Overview) bool {
		return o.Production.Verdict == wire.VerdictProducing && h.signatures(filepath.Join(h.Dir, "new*")) > 0
	})
	return out
}

// signatures counts the blocks that the homes which match a pattern have signed.
func (b *sandbox) signatures(homes string) int {
	b.T.Helper()
	ledger, err := drill.ReadLedgers(filepath.Join(homes, "ledger.jsonl"))
	if !errors.Is(err, os.ErrNotExist) {
		box.Must(b.T, err)
	}
	return len(ledger)
}

// payments returns how often the payee has been paid, according to the other producers' node.
func (b *sandbox) payments() int {
	b.T.Helper()
	api, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(b.Rest().NodeHTTP(), "http://")})
	box.Must(b.T, err)
	defer api.Close()
	var balance []string
	query := map[string]string{"code": "eosio.token", "account": "alice"}
	box.Must(b.T, api.Call(b.T.Context(), "/v1/chain/get_currency_balance", query, &balance))
	if len(balance) == 0 {
		return 0
	}
	n, err := strconv.Atoi(strings.TrimSuffix(balance[0], ".0000 SYS"))
	box.Must(b.T, err)
	return n
}

// newestRecord opens the record that a restore would use.
func (b *sandbox) newestRecord(ctx context.Context) (name record.Name, r record.Record, err error) {
	key, err := security.ParseCAKey([]byte(kit.ReadFile(b.T, b.caKeyFile())))
	if err != nil {
		return name, r, err
	}
	bucket, err := store.Open(ctx, "file://"+b.Repository(), store.Options{})
	if err != nil {
		return name, r, err
	}
	defer func() { _ = bucket.Close() }()
	all, err := record.List(ctx, bucket, "")
	if err != nil {
		return name, r, err
	}
	if name, err = record.Choose(all, record.KeyID(&key.PublicKey), ""); err != nil {
		return name, r, err
	}
	r, err = record.Read(ctx, bucket, name, key)
	return name, r, err
}

// awaitRecord waits until the newest record has a state as wanted, and returns that.
func (b *sandbox) awaitRecord(what string, ok func(*fsm.State) bool) (s *fsm.State) {
	b.T.Helper()
	b.Eventually(restorePatience, "a record with "+what, func(ctx context.Context) error {
		_, r, err := b.newestRecord(ctx)
		if err == nil {
			s, err = fsm.Unmarshal(r.State)
		}
		if err == nil && !ok(s) {
			err = errors.New("the newest record is older")
		}
		return err
	})
	return s
}

// on runs a command on a host of the sandbox.
func (b *sandbox) on(m *drill.Member, args ...string) string {
	b.T.Helper()
	return b.hostAt(m.Home).run(args...)
}

// backUp makes a snapshot backup, and waits until the record has it.
func (b *sandbox) backUp() {
	b.T.Helper()
	b.RunOperation(box.Backup(wire.BackupRequest{Kind: fsm.CopiesSnapshot}), restorePatience)
	b.awaitRecord("the backup", func(s *fsm.State) bool {
		for _, backup := range s.Backups {
			if backup.State == fsm.BackupDone {
				return true
			}
		}
		return false
	})
}

func (b *sandbox) destroyAllHosts() {
	b.T.Helper()
	for _, m := range b.Members {
		box.Must(b.T, b.KillMember(b.T.Context(), m))
	}
}
