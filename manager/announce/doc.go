// Package announce notifies operators of failovers and alerts, through a webhook or a program of their own.
//
// Every member logs what was sent to each receiver, and merges in its peers' logs. Once a second it compares the alerts
// and the cluster's history with that log. Any difference is due to be sent, and a failed delivery leaves it for the
// next attempt. At most maxPending history lines wait; older ones are dropped, and the next message counts them. A
// message that may not have arrived is sent again.
//
// The live member with the lowest ID sends what is due. The others wait, and send it if the log still does not show it
// as sent.
//
// Nothing in the manager waits for this package: it polls published state and sends in the background.
//
// Three rules follow, which property_test.go enforces. If production has been out for two minutes, the last message
// says so. If it has been fine for two minutes, the last message says that, and no critical alert claims an outage.
// While no fact changes, nothing is sent but the repeats.
//
// The comparison has three steps, which steps.go runs. settle.go notes what holds and since when. want.go says from that
// what the receiver should know: each alert's severity and cause. compare.go finds where the log differs, also for the
// verdict on production.
//
// Read log.go for the log, views.go for how members agree on the facts, senders.go for which member sends, text.go for
// the words, and webhook.go and format.go for delivery. heartbeat.go is separate: it tells an outside monitor that all
// is well.
package announce
