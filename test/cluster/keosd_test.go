package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
	"roundtable/test/fakes"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// TestKeysInKeosd runs a cluster whose members have their keys in a keosd each. One whose wallet is locked is not fit and says what to do;
// production leaves a member whose keosd ends; and both come back automatically.
func TestKeysInKeosd(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{})
	key, err := k1.ParsePrivate(strings.TrimSpace(setup.Load(t, b.KeyFile())))
	box.Must(t, err)
	signers := map[string]*fakes.Keosd{}
	for _, m := range b.Members {
		k := fakes.NewKeosd(t, kit.LoopbackAddress(t))
		k.Import("bp", key)
		k.Start()
		signers[m.ID] = k
		box.EditConfig(t, m, map[string]string{`kind = "file"\nkey_file = .*`: fmt.Sprintf("kind = \"keosd\"\nurl = %q", k.URL)})
	}
	fit := func(m *drill.Member, want string) { // "": fit
		t.Helper()
		b.Eventually(30*time.Second, m.ID+" is fit, or not: "+want, func(ctx context.Context) error {
			o, err := b.Overview(ctx)
			for _, v := range o.Members {
				if v.ID == m.ID && v.Fit == (want == "") && strings.Contains(v.Reason, want) {
					return nil
				}
			}
			return fmt.Errorf("%+v, %w", o.Members, err)
		})
	}
	late := b.Members[2]
	signers[late.ID].Lock("bp")
	box.Must(t, b.Start())
	fit(late, "cleos wallet unlock")
	signers[late.ID].Unlock("bp")
	b.AwaitHealthy()
	b.First = drill.SlotNow() + 1

	holder := b.Get(b.View().Holder())
	stopped := time.Now()
	signers[holder.ID].Stop()
	b.AwaitOtherHolder(holder.ID)
	failover := box.Since(stopped)
	fit(holder, "start it, or correct signer.url")
	if log := kit.ReadFile(t, filepath.Join(holder.Home, "manager.log")); strings.Contains(log, "went by unsigned") {
		box.ErrorUnlessStalledAt(t, []stall.Period{failover}, "%s kept the lease after its signer had refused", holder.ID)
	}
	signers[holder.ID].Start()
	signers[holder.ID].Unlock("bp")
	b.AwaitHealthy()
	b.CheckSlots(true)
	for _, m := range b.Members {
		text, err := os.ReadFile(filepath.Join(m.Home, "node", "config", "config.ini"))
		if err != nil || !strings.Contains(string(text), key.Public().String()+"=KEOSD:unix://") || strings.Contains(string(text), "=KEY:") {
			t.Errorf("%s: %v\n%s", m.ID, err, text)
		}
	}
}
