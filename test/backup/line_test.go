package backup

import (
	"crypto/rand"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/fakes"
)

// TestBackupOnASharedLine puts the holder and the store at one site, and the other members at another. A standby's
// backup then fills the line that every lease extension must cross: one way with the upload, and the other with the
// readback and a restore. The line's buffer is bloated, as on many uplinks.
func TestBackupOnASharedLine(t *testing.T) {
	t.Attr("clusters", "all") // the simulated line keeps a core busy
	if os.Geteuid() != 0 {
		t.Skip("only root can create networks")
	}
	fakes.InstallS3()
	t.Parallel()
	const size = 192 << 20 // more packs than transfers, so that the readback overlaps the upload
	config := fakes.LineConfig{Rate: 50e6 / 8, RoundTrip: 40 * time.Millisecond, Buffer: time.Second, MTU: 1500}

	d := onServer(t)
	b := layOut(t, drill.Options{Namespaces: true}, d)
	for _, m := range b.Members { // the holder is not known yet
		b.repository(m.ID, strings.Replace(d.section(), d.server.URL, "http://"+storeAddress(m).String(), 1))
	}
	// A backup takes unknown files only from the default state folder.
	b.AddNodeArgs(func(*drill.Member) []string { return []string{"--state-dir", "state"} })
	b.up()
	holder, standby := b.Get(b.View().Holder()), b.standby()
	noise := make([]byte, size)
	_, _ = rand.Read(noise)
	box.Must(t, os.WriteFile(filepath.Join(standby.Home, "node/data/state/noise.bin"), noise, 0o600))
	b.serveStoreAt(holder)
	others := []*fakes.Host{b.host(standby), b.host(b.standby(standby.ID))}
	line, err := fakes.ConnectHosts(t.Context(), config, others, []*fakes.Host{b.host(holder)})
	box.Must(t, err)
	defer func() { box.Must(t, line.Close()) }()

	before, began := b.View(), time.Now()
	b.First = drill.SlotNow() + 1
	request := wire.BackupRequest{Kind: fsm.CopiesData, Member: standby.ID, Repository: holder.ID}
	b.RunOperation(box.Backup(request), 3*time.Minute)
	b.RunOperation(box.Restore(b.newest(fsm.CopiesData).ID, wire.RestoreRequest{Member: standby.ID}), 3*time.Minute)

	report, after := b.CheckSlots(false), b.View()
	t.Logf("missed %d of %d slots; term %d, then %d", len(report.MissedSlots), report.SlotsDue, before.Term, after.Term)
	if after.Term != before.Term {
		box.ErrorUnlessStalledAt(t, b.Logged(began, "no leader|new leader"),
			"got term %d, want %d", after.Term, before.Term)
	}
	if failovers := b.Failovers(began); len(failovers) > 0 {
		box.ErrorUnlessStalledAt(t, failovers, "got %d failovers, want none", len(failovers))
	}
	for name, s := range map[string]fakes.LineStats{"upload": line.Out.Stats(), "download": line.Back.Stats()} {
		t.Logf("%s: %d bytes, %d dropped, a mean queue of %v", name, s.Bytes, s.Dropped, s.MeanQueue)
		full := 0
		for _, bytes := range s.PerSecond {
			if bytes > config.Rate*8/10 {
				full += bytes
			}
		}
		if full < s.Bytes/2 {
			box.ErrorUnlessStalledAt(t, []stall.Period{box.Since(began)},
				"%s: got %d bytes at over 80%% of the line's rate, want at least %d", name, full, s.Bytes/2)
		}
		if want := 100 * time.Millisecond; s.MeanQueue > want {
			t.Errorf("%s: got a mean queue of %v, want at most %v", name, s.MeanQueue, want)
		}
	}
}

// storeAddress is where serveStoreAt listens. The port is below those of a sandbox.
func storeAddress(m *drill.Member) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddrPort(m.P2P()).Addr(), 900)
}

// host returns the network namespace of a running member.
func (b *sandbox) host(m *drill.Member) *fakes.Host {
	b.T.Helper()
	h, err := fakes.HostOf(m.PID(), storeAddress(m).Addr())
	box.Must(b.T, err)
	b.T.Cleanup(func() { _ = h.Close() })
	return h
}

// serveStoreAt makes the depot's server reachable in a member's namespace.
func (b *sandbox) serveStoreAt(m *drill.Member) {
	b.T.Helper()
	target, err := url.Parse(b.depot.server.URL)
	box.Must(b.T, err)
	var listener net.Listener
	box.Must(b.T, b.host(m).Run(func() (err error) {
		listener, err = net.ListenTCP("tcp", net.TCPAddrFromAddrPort(storeAddress(m)))
		return err
	}))
	proxy := &http.Server{Handler: httputil.NewSingleHostReverseProxy(target), ReadHeaderTimeout: time.Minute}
	go func() { _ = proxy.Serve(listener) }()
	b.T.Cleanup(func() { _ = proxy.Close() })
}
