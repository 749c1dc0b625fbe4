// Package announce notifies operators of failovers and alerts, through a webhook or a program of their own.
//
// Every member keeps a log of what each receiver was told, and merges its peers' logs into it. Once a second it
// compares the facts, which are the alerts and the history, with that log. Whatever differs is due. Nothing is queued,
// so a failed delivery leaves the difference in place for the next attempt. When it is unknown whether a message
// arrived, it is sent again.
//
// The live member with the lowest ID sends what is due. The others wait, and send it if the log still lacks it.
//
// Nothing in the manager waits for this package: it polls published state and sends in the background.
//
// Read log.go for the log, tracker.go for the facts, due.go and repeat.go for the difference, senders.go for which
// member sends, and webhook.go and format.go for how. heartbeat.go is separate: it tells an outside monitor that all
// is well.
package announce
