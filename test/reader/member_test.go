package reader

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

func TestAReaderAmongProducers(t *testing.T) {
	t.Parallel()
	whole := newRig(t, 2, "")
	step := func(name string, do func(r *rig)) {
		if !t.Run(name, func(t *testing.T) { r := whole.in(t); do(r); r.servesAll(2) }) {
			t.FailNow()
		}
	}
	step("it cannot sign", func(r *rig) {
		_, err := r.API().Handoff(r.T.Context(), wire.HandoffRequest{To: r.reader.ID})
		if !box.IsRefusal(err, http.StatusConflict, "is a reader") {
			r.T.Errorf("a handoff to the reader: %v", err)
		}
		ini := kit.ReadFile(r.T, filepath.Join(r.reader.Home, "node", "config", "config.ini"))
		if strings.Contains(ini, "producer-name") || strings.Contains(ini, "signature-provider") {
			r.T.Errorf("its config.ini:\n%s", ini)
		}
		if _, err := os.Lstat(filepath.Join(r.reader.Home, "gate.sock")); !errors.Is(err, os.ErrNotExist) {
			r.T.Errorf("its gate: %v", err)
		}
	})
	step("a rolling restart", func(r *rig) {
		before := r.nodePID()
		r.RunOperation(box.Restart(wire.RestartRequest{Rolling: true}), patience)
		if r.nodePID() == before {
			r.T.Error("its node was not restarted")
		}
	})
	step("an upgrade", func(r *rig) {
		versions, err := filepath.Glob(filepath.Join(r.reader.Home, "versions", "v*"))
		box.Must(r.T, err)
		before, tag := r.nodePID(), filepath.Base(versions[len(versions)-1])
		r.RunOperation(box.Upgrade(wire.UpgradeRequest{Tag: tag, Members: []string{r.reader.ID}}), patience)
		box.Must(r.T, r.Runs(r.T.Context(), r.reader, tag))
		if r.nodePID() == before {
			r.T.Error("its node was not restarted")
		}
	})
	step("a backup", func(r *rig) {
		before := r.nodePID()
		r.RunOperation(box.Backup(wire.BackupRequest{Kind: "data", Member: r.reader.ID}), patience)
		if r.nodePID() == before {
			r.T.Error("its node was not stopped")
		}
	})
	step("its process is killed", func(r *rig) {
		before := r.nodePID()
		r.signalChild(syscall.SIGKILL)
		r.await("a restart", func(s wire.Reader) bool { return s.Restarts == 1 && s.State == wire.ReaderRunning })
		if r.nodePID() != before {
			r.T.Error("its node was restarted, too")
		}
	})
	step("its manager crashes", func(r *rig) {
		before := r.nodePID()
		r.AwaitNewManager(r.reader, func() error { return syscall.Kill(r.reader.PID(), syscall.SIGKILL) })
		r.servesAll(2)
		if r.nodePID() != before {
			r.T.Error("its node was restarted, too")
		}
	})
	step("its node is killed", func(r *rig) { box.Must(r.T, r.KillNode(r.T.Context(), r.reader)) })
	whole.CheckSlots(true)
}

func TestAHolderBecomesAReader(t *testing.T) {
	t.Parallel()
	b := box.New(t, built, drill.Options{Managers: 3, Secure: true})
	b.Up()
	holder, listen := b.Get(b.View().Holder()), box.FreeAddress(t)
	box.Must(t, b.KillMember(t.Context(), holder))
	box.EditConfig(t, holder, map[string]string{
		`\[manager\]\n`:             "[manager]\nreader = true\n",
		`\[signer\]\n(\w+ = .*\n)*`: fmt.Sprintf("[reader]\nlisten = %q\n", listen),
	})
	box.Must(t, b.StartMember(holder))
	b.AwaitOtherHolder(holder.ID)

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(b.CA().Cert())
	r := &rig{Box: b, reader: holder, url: "https://" + listen, client: h2Client(t, &tls.Config{RootCAs: roots})}
	r.awaitSeen("its new role", func(_ drill.Overview, m wire.Member) bool { return m.Role == wire.RoleReader })
	first := r.await("its first block", func(s wire.Reader) bool { return s.Head != 0 && s.Listen != "" }).First
	if _, err := r.fetch(t.Context(), first); !errors.Is(err, errUnauthenticated) {
		t.Errorf("without a token: %v", err)
	}

	token := box.Call(t, b.Other(holder.ID).APIClient().CreateToken, wire.TokenRequest{Name: "indexer", Role: "read"})
	r.token = token.Token
	b.Eventually(patience, "a new token counts", func(ctx context.Context) error {
		_, err := r.fetch(ctx, first)
		return err
	})
	r.servesAll(first)
	b.CheckSlots(true)
}
