// Command simnodeos is a TEST DOUBLE of nodeos (AntelopeIO Spring v1.2.2) and a demo chain. It imitates recordings of a
// real nodeos (docs/design/nodeos.md): command line and config.ini, logging.json, log lines, HTTP responses, exit
// codes, files on disk, production timing, and signature requests. It executes no WebAssembly, holds nothing of value
// and speaks its own p2p protocol. The logic is in package drill/standin.
//
// It accepts every nodeos option and ignores those that have no meaning here. Its own options (flags or config.ini
// keys) are:
//
//	--sim-ledger FILE          append a JSON line {slot,num,id,digest,node,signed_at,took_us} for each block, after
//	                           signing and before sending it; node is the agent-name
//	--sim-schedule N|A,B,...   1 to 21 producers: 1 is "eosio", N > 1 is prodaaaa, prodbbbb, ...; or a list of names.
//	                           Must match on all nodes
//	--sim-schedule-file FILE   schedule changes, read every 50 ms: lines "SLOT A,B,...", effective from that slot, which
//	                           must be in the future. B=PUB[+PUB] changes a producer's keys. A change is pending for a
//	                           round. All nodes must share the file
//	--sim-leap                 behave as Leap v5.0.3 wherever the gate depends on it: version, block log lines and their
//	                           loggers, an immediate retry after a refusal, get_info on the main thread, no finalizers.
//	                           It writes no chain_head.dat, and Spring mode rejects its state. Command line only
//	--sim-start-line FORM      the log line that announces a block: leap5 (without the slot) or none
//	--sim-keys NAME=PUB[+PUB]  a producer's block signing keys, of which any one suffices (default: the genesis key).
//	                           Repeatable; must match on all nodes
//	--sim-lib-lag N            with one producer: irreversible is head - N, not head - 1. Otherwise a lone producer
//	                           finalizes its own blocks at once, and would fork permanently if cut off
//	--sim-savanna              digest = block id (so its first four bytes are the height), irreversible = head - 2
//	--sim-trx-rate N           made-up transactions per second (default 20); 0 makes idle, deterministic blocks
//	--sim-full-blocks          every block is full after 20 ms, so production runs up to 12 slots ahead of the clock
//	--sim-p2p-latency D        delay every p2p message that this node sends (set it on both ends for a symmetric link)
//	--sim-p2p-loss P           probability that a block broadcast is lost
//	--sim-p2p-reconnect D      interval for redialing lost peers (default 30s, as in nodeos)
//	--sim-partition-file FILE  links to cut, read every 50 ms: lines "AGENT [in|out]", "*" for all peers. A cut link
//	                           holds messages back until it heals, as TCP does; 30 s of silence end the connection
//	--sim-control              serve these POST endpoints on the HTTP address: /sim/cut and /sim/heal (body "AGENT
//	                           [in|out]"), /sim/hang (block the main thread for the duration in the body), /sim/mute
//	                           (ignore the connected peers; with body "all", every peer), /sim/exit (die of SIGKILL)
//	                           and /sim/tear (die partway through the next block's deep-mind output)
//	--sim-clock-offset D       shift this node's clock
//	--sim-clock-file FILE      shift the clock at run time, through a file written by a drill (see package clock)
//	--sim-slow-start D         extra time before HTTP comes up, spent busy and without logging
//	--sim-slow-stop D          time to write the state on shutdown; logged each second unless database-map-mode = mapped
//	--sim-profile NAME         mainnet or bad-day: state and snapshot sizes, first block number, log lines about failing
//	                           transactions, and the durations of a stop, a snapshot and a replay (standin.Profile)
//	--sim-feature-file FILE    protocol features: lines "CODENAME [BLOCK]", active from that block (default 2)
//	--sim-table FILE           rows for get_table_rows: lines {"code":"c","scope":"s","table":"t","key":"1","row":{...}}
//	                           (omit "row" to declare just the table). This file and the feature file are read at each
//	                           request and may be missing
//	--sim-space-file FILE      simulated space, reread continually: lines "disk SIZE FREE" and "state SIZE FREE", in
//	                           MiB. The node exits when it runs out, as nodeos does
//	--sim-block-bytes N        random bytes in each block of this node, so that blocks.log grows under load
//	--sim-state-mb N           MiB of data in the state (default 1), spread over a sparse file of chain-state-db-size-mb
//	--sim-state-churn N        KiB of that data which each block changes in place (default 32)
//	--sim-finalizer            record a vote for each block in finalizers/safety.dat
//	--sim-finalizers FILE      with --sim-savanna: only votes make blocks irreversible. Lines "NAME PUB_BLS_...", reread
//	                           continually and shared by all nodes; actfinkey replaces a key in it. A node with a
//	                           signature-provider for such a key votes. A node pauses itself if votes are missing
//	                           (production-pause-vote-timeout-ms). Lines that begin with + are the system contract's
//	                           state: see drill/standin/finkeys.go
//	--sim-deep-mind FILE       with deep-mind: play this recording (may be gzipped), one accepted block per block of the
//	                           chain. A restart continues at the node's head with a fresh ABI dump; a replay plays its
//	                           blocks again
//	--sim-exit-at-start CODE   exit at once; 254 imitates a wrong option, 1 a full state database and 2 a dirty one
//	--sim-exit-after D         simulate an exception D after HTTP comes up: save the state and exit with code 254
//	--sim-never-sync           respond, but accept no blocks from peers
//	--sim-version V            the version in --version, get_info and the log, so a wrapper script can fake a release
//	--sim-build NAME           identifies the compiler and Boost: a state written by another build is rejected
//	--sim-calibration D        length of the calibration that delays every nodeos start (default 550ms)
//
// A build can set its version, and built-in arguments that precede the command line's:
//
//	go build -ldflags "-X roundtable/drill/standin.Version=v1.2.3 -X 'roundtable/drill/standin.Args=--sim-never-sync'"
//
// Its data directory uses nodeos' file names but its own formats, except for the first bytes of blocks.log and
// blocks.index. It reacts like nodeos to missing, truncated, damaged or mismatched files. A node can start and sync
// from a complete copy, or from any subset that nodeos can recover from.
//
// block-log-retain-blocks prunes the log as in nodeos, but after every 4 KiB of blocks instead of every 4 MiB.
//
// For testing jobs, it has these actions and their ABIs: eosio::claimrewards (once in 24 hours), voteproducer, powerup
// and unregprod (which changes no schedule), eosio.token::transfer, delphioracle::write (once in 55 s) and
// eosmechanics::cpu (only for that account). Their authority, signatures, links, expiry and duplicates are checked.
// genesis.json may list accounts:
//
//	"sim_accounts": [{"name": "mybp", "balance": 10000, "permissions": [
//	  {"name": "jobs", "key": "EOS...", "links": ["eosio::claimrewards"]}]}]
//
// With deep-mind on, and api-accept-transactions and p2p-accept-transactions off, it prints its chain in Spring's
// format: onblock, the built-in actions (including transfer notifications), eosmechanics::cpu for each made-up
// transaction, and fork switches. The output goes to the dmlog appender of logging.json, whose file is reopened on
// SIGHUP, or to standard output if there is no logging.json.
//
// With state_history_plugin, trace-history and chain-state-history write their logs and indexes in nodeos' framing,
// with an empty list for each block. The logs survive a replay, and the node exits at a block that would leave a gap in
// them.
//
// Not imitated: deep mind's operations on tables, RAM and limits; the state history's socket, strides and pruning;
// trace_api_plugin; other transactions except actfinkey; finalizers' signatures; setprods.
package main
