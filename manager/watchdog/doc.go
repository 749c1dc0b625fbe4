// Package watchdog acts when the local node receives no blocks although the chain is advancing, and before nodeos runs
// out of disk or state database space.
//
// head.go and room.go make the decisions, each from one sample of the node and cluster; watchdog.go samples, acts and
// reports. An action never costs a slot: anything disruptive waits until production does not need the node, and
// production moves by a planned handoff. outside.go asks chain APIs outside the cluster, and only reports.
package watchdog
