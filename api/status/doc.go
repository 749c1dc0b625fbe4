// Package status computes what a member reports about its cluster: the overview, the alerts, the incidents, and the
// views of operations, backups and plans. The results are the JSON types of package wire. The package does no I/O and
// changes nothing in the cluster.
//
// Start with Snapshot, which holds the inputs of one response, then read Evaluator, which applies the alert rules to
// snapshots. A feature adds alerts by passing a Rule to NewEvaluator; BackupRule is an example. The built-in rules are
// in the files rules_*.go, and their codes in api/alert. Tags like [L11] refer to the rules in
// docs/design/lease.md.
package status
