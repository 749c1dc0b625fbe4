// Package baseline runs the conventional ways of keeping one producer running on several machines, for comparison with Roundtable:
// "leader" resumes nodeos on the raft leader and pauses it elsewhere; "keepalived" leaves that to the installed keepalived and its scripts. In
// both, nodeos holds the key, and only the pause keeps a standby from signing. The drills run them like Roundtable (drill/run_baseline.go).
//
// They are set up with care: short timeouts, a node that dies with its manager, planned handoffs that wait for the last block. Their losses
// are due to the pattern. The package shares no code with the product. Read run.go first, then leader.go, or keepalived.conf and producer.sh.
package baseline
