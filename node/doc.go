// Package node runs one local nodeos: the lock on its data directory, its process, and its config.ini and
// logging.json. node/nodelog reads its output, node/nodeapi calls its HTTP API, and node/trial runs temporary nodes.
//
// It does not depend on raft, leases or other members.
// It never unpauses a node: nodeos always starts paused (`-x`), and only a controller calls nodeapi.Client.Resume.
// It moves a state directory aside rather than delete it, unless the state was never written or nodeos is about to
// replay it. It never deletes blocks, except to repair the end of the block log. It never logs a private key.
//
// Files are grouped by prefix:
//
//   - supervisor: the process, from startup to crash recovery. Start here.
//   - config: its config.ini and logging.json.
//   - data: its folders and files.
//   - monitor: the chain as the node sees it.
//   - exec: other processes, such as volume drivers.
//
// An order is a request to start, stop or restart the node. The keeper is the parent process that lets nodeos outlive
// its manager, and a sidecar is a program that runs while nodeos is up. A stride is a completed part of the block log.
//
// "Fact N" in comments refers to docs/design/nodeos.md, and tags like [S5] and [L10] to docs/design/lease.md.
package node
