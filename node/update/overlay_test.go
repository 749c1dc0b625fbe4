package update

import (
	"errors"
	"strings"
	"testing"

	"roundtable/fsm"
	"roundtable/test/noderig"
)

// TestCheckOverlay: valid lines pass; invalid ones and those without effect are refused with the reason.
func TestCheckOverlay(t *testing.T) {
	for _, finalizer := range []bool{false, true} {
		if err := OverlayCheck(finalizer)("api-accept-transactions = false"); (err != nil) != finalizer {
			t.Errorf("no transactions, [finalizer] %v: %v", finalizer, err)
		}
	}
	for _, good := range []string{"", "\n# a note\n", "max-clients = 9\nplugin = eosio::trace_api_plugin\np2p-peer-address = a:1\n", "read-mode = head # behind it", "http-category-address = chain_ro,0.0.0.0:8889", "\ufeffmax-clients = 9"} {
		if err := OverlayCheck(false)(good); err != nil {
			t.Errorf("%q: %v", good, err)
		}
	}
	for lines, want := range map[string]string{
		"max-clients = 9\nmax-clients": "the cluster's overlay: line 2", "signature-provider = PUB_BLS_x=KEY:PVT_BLS_y": "signature-provider", "signature-provider = EOS5=KEY:5Jx": "signature-provider",
		"http-server-address = 0.0.0.0:8888": "http-server-address", "p2p-listen-endpoint = 0.0.0.0:9876": "p2p-listen-endpoint", "producer-name = eve": "producer-name",
		"pause-on-startup = false": "pause-on-startup", "keosd-provider-timeout = 5": "keosd-provider-timeout", "agent-name = x": "agent-name",
		"http-category-address = chain_ro,0.0.0.0:1": "http-category-address", "peer-private-key = [\"EOS5\",\"5Jx\"]": "peer-private-key", "blocks-dir = my disk": "double quotes", "deep-mind = true": "deep-mind", "logconf = x.json": "owns logging.json",
		"finalizers-dir = votes": "record of its votes",
	} {
		err := OverlayCheck(false)(lines)
		var r *fsm.Refusal
		if !errors.As(err, &r) || r.Rule != fsm.ErrConfig.Rule || !strings.Contains(r.Message, want) || strings.Contains(r.Message, "PVT_") || strings.Contains(r.Message, "5Jx") {
			t.Errorf("%q: %v, want %q", lines, err, want)
		}
	}
}

// TestRejectedOverlayIsNotReported: a member that cannot build its configuration must not look as if it had the overlay.
func TestRejectedOverlayIsNotReported(t *testing.T) {
	r := newRig(t)
	h := noderig.Must[*Updater](t)(r.openHome())
	s := clusterSays("max-clients = 7\n", "")
	h.follow(s)
	r.Template("no setting\n")
	if h.checkDisk(); h.View().OverlayRevision != 0 {
		t.Errorf("with a broken template: %+v", h.View())
	}
	r.Template("")
	if h.checkDisk(); h.View().OverlayRevision != s.Cluster.OverlayRevision || h.View().OfferedConfig == "" {
		t.Errorf("with a good one: %+v", h.View())
	}
}
