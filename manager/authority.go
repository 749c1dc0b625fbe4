package manager

import (
	"context"
	"encoding/base64"
	"net"
	"time"

	"roundtable/fsm"
	"roundtable/internal/security"
)

// authority gives the API access to the cluster's CA.
type authority struct{ *manager }

// Sign issues a member's certificate if this member has the CA's key.
func (a authority) Sign(request []byte, member string) (security.Issued, error) {
	return a.certs.Sign(request, member)
}

// Gossip returns the gossip keys and addresses for a new member. It uses the advertised host names, because gossip only
// knows the IP addresses that they once resolved to.
func (a authority) Gossip() (keys string, addresses []string) {
	addresses = []string{a.cfg.GossipAddr()}
	state, _ := a.cluster.View()
	nodes := a.cluster.Nodes()
	for _, id := range state.MemberIDs() {
		host, _, err := net.SplitHostPort(state.Members[id].Raft)
		_, port, portErr := net.SplitHostPort(nodes[id].Gossip)
		if id != a.cfg.Manager.ID && err == nil && portErr == nil {
			addresses = append(addresses, net.JoinHostPort(host, port))
		}
	}
	for _, key := range a.gossipKeys {
		keys += base64.StdEncoding.EncodeToString(key) + "\n"
	}
	return keys, addresses
}

const alarmTimeout = 10 * time.Second

const maxAlarms = 8

// Alarm adds an alarm to the history without waiting, because the caller still has a request to answer.
func (a authority) Alarm(name, subject, text string) {
	a.raiseAlarm(fsm.RaiseAlarm{Name: name, Subject: subject, Text: text})
}

// raiseAlarm queues an alarm for the history. It never blocks.
func (m *manager) raiseAlarm(c fsm.RaiseAlarm) {
	select {
	case m.alarms <- c:
	default:
		m.log.Warn("cannot add an alarm to the history: the queue is full",
			"alarm", c.Name, "subject", c.Subject, "text", c.Text)
	}
}

// recordAlarms adds queued alarms to the history, one at a time, until ctx ends.
func (m *manager) recordAlarms(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case c := <-m.alarms:
			bounded, cancel := context.WithTimeout(ctx, alarmTimeout)
			key := "alarm-" + c.Name + "-" + c.Subject + "-" + m.clock.Now().UTC().Format(time.RFC3339)
			if _, err := m.cluster.Propose(bounded, c, key); err != nil {
				m.log.Warn("cannot add an alarm to the history",
					"alarm", c.Name, "subject", c.Subject, "text", c.Text, "err", err)
			}
			cancel()
		}
	}
}
