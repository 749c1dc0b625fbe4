// Package attach moves a nodeos that runs without Roundtable into a cluster, and back. Look makes the Plan and changes
// nothing. Steps carries it out and undoes it. Record holds what Detach needs.
//
// Two sides could sign, the old node and the cluster, and there are two moves between them: tocluster.go and toold.go.
// Attach makes the first move and falls back on the second; Detach does the reverse. A move starts from what it
// observes, not from what an earlier run intended, so either can follow a run that was killed. These rules hold:
//
//   - The cluster takes over only when the old node's processes have ended and its config.ini has been replaced by one
//     that nodeos refuses, so that no unit, timer or script can start it again.
//   - An old node that can sign is started only after the cluster has yielded.
//   - The result of an operator's command is never evidence. Processes, the use of the data and blocks are.
//   - A move succeeds when a block of the right side was seen, or its node is ready and our window is far away.
package attach
