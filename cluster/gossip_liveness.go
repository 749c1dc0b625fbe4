package cluster

import "roundtable/cluster/health"

// A report travels in two parts. The heartbeat carries the fields that the lease needs, all of bounded size, so that it
// always fits into one packet. Everything else is in the details, a document of any size (gossip_documents.go).

// textPending replaces a message that the heartbeat marks as set but whose text has not arrived yet.
const textPending = "no details yet"

// copyLiveness copies the heartbeat's fields. Add a field only if lease decisions need its latest value.
func copyLiveness(to, from *health.Report) {
	to.At = from.At
	to.OffsetMs = from.OffsetMs
	to.Stalled = from.Stalled
	to.Leaving = from.Leaving
	to.Node = from.Node
	to.NodeSince = from.NodeSince
	to.Fit = from.Fit
	to.Paused = from.Paused
	to.Forked = from.Forked
	to.Chain = from.Chain
	to.Head = from.Head
	to.LIB = from.LIB
	to.Signed = from.Signed
	to.Confirmed = from.Confirmed
	to.Foreign = from.Foreign
	to.Epoch = from.Epoch
	to.LeaseEnd = from.LeaseEnd
	to.NextEpoch = from.NextEpoch
	to.Stability.NotYetStable, to.Stability.Untried = from.Stability.NotYetStable, from.Stability.Untried
}

// leaseRelevantMessages returns the message fields whose presence matters to the lease. The heartbeat says only which
// are set.
func leaseRelevantMessages(r *health.Report) [5]*string {
	return [...]*string{&r.Reason, &r.Sealed, &r.Unsure, &r.LogProblem, &r.DisagreesWith}
}

// splitReport returns the two parts of a report. Both include the incarnation, and neither has the notification log.
func splitReport(r health.Report) (liveness, details health.Report) {
	liveness.Incarnation = r.Incarnation
	copyLiveness(&liveness, &r)
	for i, text := range leaseRelevantMessages(&r) {
		if *text != "" {
			*leaseRelevantMessages(&liveness)[i] = "1"
		}
	}
	copyLiveness(&r, &health.Report{})
	r.Told = nil
	return liveness, r
}

// joinReport reverses splitReport. The details may be older or newer than the heartbeat, which takes precedence.
func joinReport(liveness, details health.Report) health.Report {
	copyLiveness(&details, &liveness)
	for i, text := range leaseRelevantMessages(&details) {
		if *leaseRelevantMessages(&liveness)[i] == "" {
			*text = ""
		} else if *text == "" {
			*text = textPending
		}
	}
	return details
}
