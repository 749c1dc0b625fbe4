// Package observe tests the operator's tools: the alerts, recording rules and dashboard of deploy/, with a real Prometheus that scrapes real
// managers, and the managers' logs. It contains only tests.
//
// The files balance_* run HAProxy in front of a sandbox, and hold its view of the members to the cluster's.
//
// Read prometheus_test.go first, then alerts_test.go, which assigns alerts to drills.
package observe
