package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/manager/announce"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// chat is a service that messages are posted to.
type chat struct {
	*httptest.Server
	mu   sync.Mutex
	list []announce.Message
}

func newChat(t *testing.T) *chat {
	c := &chat{}
	c.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m announce.Message
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			t.Error(err)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.list = append(c.list, m)
		w.WriteHeader(http.StatusNoContent)
	}))
	t.Cleanup(c.Close)
	return c
}

func (c *chat) messages() []announce.Message {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.list)
}

// onsets returns when the events of a message began. That of missed slots is only known to a window.
func onsets(t *testing.T, m announce.Message) (periods []stall.Period) {
	t.Helper()
	for _, e := range m.Events {
		p := stall.At(box.ParseTime(t, cmp.Or(e.Since, m.At)))
		if e.Code == wire.AlertSlotsMissed {
			p.To = p.To.Add(box.WindowTime)
		}
		periods = append(periods, p)
	}
	return periods
}

// causeOf returns when a stall may have caused a message: at the start of one of its events, or else when it was sent.
func causeOf(t *testing.T, m announce.Message) stall.Period {
	t.Helper()
	periods := onsets(t, m)
	if i := slices.IndexFunc(periods, box.Stalled); i >= 0 {
		return periods[i]
	}
	return stall.At(box.ParseTime(t, m.At))
}

// TestPeopleAreTold: the holder, which is also the member that tells, is killed. Exactly one message tells of the failover and names it; a second one says
// that it is back. The URL of the chat stands in its file alone.
func TestPeopleAreTold(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Secure: true})
	c := newChat(t)
	const secret = "hook/s3cr3t-t0k3n"
	b.Configure(nil, func(m *drill.Member) string {
		kit.WriteFile(t, filepath.Join(m.Home, "webhook"), c.URL+"/"+secret+"\n")
		return "[notify]\nwebhook_file = \"webhook\"\n"
	})
	b.Up()
	m1 := b.Get("m1")
	b.holds(m1)
	count := func(want int) {
		t.Helper()
		if got := c.messages(); len(got) != want {
			var events []stall.Period
			for _, m := range got {
				events = append(events, causeOf(t, m))
			}
			box.ErrorUnlessSurplusStalled(t, events, want, "%d messages, want %d: %+v", len(got), want, got)
		}
	}
	arrives := func(within time.Duration, what string, is func(announce.Message) bool) (m announce.Message) {
		t.Helper()
		b.Eventually(within, what, func(context.Context) error {
			got := c.messages()
			i := slices.IndexFunc(got, is)
			if i < 0 {
				return fmt.Errorf("there are only %+v", got)
			}
			m = got[i]
			return nil
		})
		t.Log(m.Text)
		return m
	}
	time.Sleep(12 * time.Second) // a manager that has just started sends nothing yet
	count(0)

	box.Must(t, b.KillMember(t.Context(), m1))
	failover := arrives(30*time.Second, "a message of the failover", func(m announce.Message) bool {
		return slices.ContainsFunc(m.Events, func(e announce.Event) bool { return e.Code == "failover" && e.Member == "m1" })
	})
	if len(failover.Events) != 1 || !strings.Contains(failover.Title, "m1") {
		box.ErrorUnlessSurplusStalled(t, onsets(t, failover), 1, "%+v", failover)
	}
	time.Sleep(30 * time.Second) // no other member may repeat it, although alerts get worse with time
	count(1)

	b.startMember(m1)
	arrives(2*time.Minute, "a message of its return", func(m announce.Message) bool {
		open := func(e announce.Event) bool { return e.State != announce.Ended && e.Cause != "failover" }
		return len(m.Events) > 0 && !slices.ContainsFunc(m.Events, open)
	})
	for _, m := range b.others(m1.ID) {
		box.Must(t, b.KillMember(t.Context(), m))
	}
	arrives(time.Minute, "a message of the lost quorum from the member that is left", func(m announce.Message) bool {
		return m.Teller == "m1" && m.Severity == wire.Critical && strings.Contains(m.Text, "no member may sign")
	})
	count(3)
	for _, file := range box.Grep(t, b.Dir, secret) {
		if filepath.Base(file) != "webhook" {
			t.Errorf("the URL stands in %s", file)
		}
	}
}

func TestCrashLoopsAndDeadChannelsAreReported(t *testing.T) {
	t.Parallel()
	o := startOutage(t, drill.Options{})
	o.chat.Close()
	standby := o.Other(o.here.ID)
	for range 3 {
		box.Must(t, o.KillNode(t.Context(), standby))
		time.Sleep(2 * time.Second) // until the cluster has noticed
		box.Must(t, o.Settle(t.Context()))
	}
	o.Eventually(2*time.Minute, "both alerts", func(context.Context) error {
		got := o.runOn(o.here, "status --output json")
		if !strings.Contains(got, `"crash_loop"`) || !strings.Contains(got, `"notification_failed"`) {
			return errors.New(o.runOn(o.here, "status"))
		}
		return nil
	})
}
