openapi: 3.0.3
info:
  title: Roundtable
  version: "1"
  license: {name: Apache-2.0, url: "https://www.apache.org/licenses/LICENSE-2.0"}
  description: |
    Every manager serves this API (default port 9080) for the whole cluster. It forwards requests to the leader as needed and never redirects.

    **Authentication.** Use a token (`Authorization: Bearer rt1_...`) or a member certificate (role `read`). Anyone who can open `api.sock` in the
    manager's home directory is an admin, as is every client of a sandbox (loopback only). The event list records each change's `actor`: `token:NAME`,
    `member:ID`, `local:UID` or `sandbox`.

    **Roles.** Each request has a minimum role (`x-role`). The page docs/reference/roles.md describes the roles.

    **Changes** return 200 and their raft log `index` once the responding member has applied them. Changes that take
    longer are operations: they return 202 with an ID and a `Location` header, unless you wait for the result with
    `?wait=30s`. `PATCH` leaves omitted fields unchanged. If you repeat a change with the same `Idempotency-Key` and
    content, nothing is done again and you get the first result. This works on any member, except that
    `/cluster/leader/transfer` must be repeated on the same member. The response shows the changed thing as it is now, or is 404 if
    that is gone. The cluster remembers the last 256 keys. A change without required fields takes `{}` or no body.

    **Lists** that are incomplete have a header: `Roundtable-Omitted-More` is the number of entries that `limit` or `last` cut off, and
    `Roundtable-Omitted-Before` the time before which entries are no longer kept. The page docs/reference/limits.md says how much is kept.

    **Errors** are `{"error":{"code","message","hint"}}`:

    - 400: bad input, including unknown fields and parameters
    - 401, 403: access denied; the message names the caller and what is required
    - 404, 408, 413, 415: not found, too slow, too large, not JSON
    - 409: refused by the cluster rule in `code`
    - 429, with `Retry-After`: a rate limit was exceeded. Each token, or address without a token, is allowed 10,000
      requests, 20 changes, 100 claims and reports, and 10 denials (401, 403) per second
    - 503: there is no leader (the error lists the members that were tried), or this manager is unavailable

    **Times** are RFC 3339 in UTC with milliseconds, or `""` if unset. **Slots** count half seconds since 2000-01-01; `..._at` fields give their
    times. Ignore unknown response fields: more may be added.
servers: [{url: /}]
security: [{token: []}]
tags:
  - {name: status, description: Current state as the responding member knows it. These requests never block.}
  - {name: production, description: Block production and the lease.}
  - {name: backups, description: The backup catalog and plans.}
  - {name: jobs, description: "Actions, commands and work that happen once, on any member."}
  - {name: workers, description: Remote workers and their work.}
  - {name: readers, description: Members that serve blocks as files and over gRPC.}
  - {name: node, description: "Commands for the responding member's node, compatible with the dfuse and StreamingFast node-manager."}
  - {name: members, description: Cluster membership.}
  - {name: access, description: Tokens and certificates.}
  - {name: process, description: "This manager's process, for load balancers, Prometheus and debuggers."}

paths:
  /cluster:
    get:
      tags: [status]
      operationId: getCluster
      x-role: read
      summary: "Get the cluster's problems, holder, leader and fit members"
      description: "`alarms` is sorted worst first. The response may be 50 ms old but always includes the last change."
      responses:
        "200": {description: The overview, content: {application/json: {schema: {$ref: "#/components/schemas/Overview"}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/raft:
    get:
      tags: [status]
      operationId: getRaft
      x-role: read
      summary: Get this member's raft status
      parameters:
        - name: all
          in: query
          description: "`true` queries every member. A member that takes more than a second to answer has an `error`."
          schema: {type: string, enum: ["true", "false"]}
      responses:
        "200":
          description: "One object, or with `?all=true` a list sorted by ID"
          content:
            application/json:
              schema:
                oneOf:
                  - {$ref: "#/components/schemas/RaftStatus"}
                  - {type: array, items: {$ref: "#/components/schemas/RaftAll"}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/members:
    get:
      tags: [members]
      operationId: getMembers
      x-role: read
      summary: List members by ID
      responses:
        "200": {description: The members, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Member"}}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      tags: [members]
      operationId: inviteMember
      x-role: admin
      summary: Invite a member
      description: |
        Returns the single-use secret, shown only once, that `roundtable init --join` exchanges for a certificate. Inviting a removed member readmits
        it.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/InviteRequest"}}}}
      responses:
        "201": {description: The invite, content: {application/json: {schema: {$ref: "#/components/schemas/Invited"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/members/{id}/logs:
    parameters: [{$ref: "#/components/parameters/member"}]
    get:
      tags: [members]
      operationId: getMemberLogs
      x-role: operate
      x-peers: true
      summary: Get a page of a member's log
      description: |
        You can ask any member, which forwards the request. The response is 503 `member.unreachable` if the named member
        does not answer.
      parameters:
        - {name: after, in: query, description: "The `next` of the previous page", schema: {type: integer, format: int64, minimum: 0}}
        - {name: last, in: query, description: Start this many lines before the end, schema: {type: integer, minimum: 0}}
        - {name: since, in: query, description: "Return only lines from this time on, in RFC 3339", schema: {type: string}}
        - {name: level, in: query, description: Lowest log level to return, schema: {type: string, enum: [debug, info, warn, error]}}
        - {name: source, in: query, description: Return only the lines of this program, schema: {type: string, enum: [manager, nodeos]}}
        - {name: wait, in: query, description: "How long to wait for a new line, such as `20s`", schema: {type: string}}
      responses:
        "200": {description: The page, content: {application/json: {schema: {$ref: "#/components/schemas/LogPage"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/members/{id}/support:
    parameters: [{$ref: "#/components/parameters/member"}]
    get:
      tags: [members]
      operationId: getMemberSupport
      x-role: operate
      x-peers: true
      summary: Get a member's status and configuration for a bug report
      responses:
        "200": {description: "The files, without secrets", content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/SupportFile"}}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/members/{id}/stop:
    parameters: [{$ref: "#/components/parameters/member"}]
    post:
      tags: [node]
      operationId: stopNode
      x-role: operate
      summary: Stop a member's node
      description: |
        Does what `POST /v1/maintenance` does, and answers once the node has stopped. Send it to that member's own API.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      responses:
        "200": {description: The node's state, content: {application/json: {schema: {$ref: "#/components/schemas/NodeState"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/members/{id}/start:
    parameters: [{$ref: "#/components/parameters/member"}]
    post:
      tags: [node]
      operationId: startNode
      x-role: operate
      summary: Start a member's node
      description: |
        Does what `POST /v1/resume` does, and answers once the node runs. Send it to that member's own API.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      responses:
        "200": {description: The node's state, content: {application/json: {schema: {$ref: "#/components/schemas/NodeState"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/members/{id}:
    parameters: [{$ref: "#/components/parameters/member"}]
    get:
      tags: [members]
      operationId: getMember
      x-role: read
      summary: Get a member
      responses:
        "200": {description: The member, content: {application/json: {schema: {$ref: "#/components/schemas/Member"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    patch:
      tags: [members]
      operationId: setMember
      x-role: operate
      summary: Update a member
      description: |
        A member invited with a token can only be made a voter from another member's host (otherwise 409 `member.unconfirmed`).
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/MemberRequest"}}}}
      responses:
        "200": {description: The updated member, content: {application/json: {schema: {$ref: "#/components/schemas/MemberSet"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      tags: [members]
      operationId: removeMember
      x-role: admin
      summary: Remove a member
      description: |
        The member loses its vote, and its certificate and ID are refused until it is invited again. Stop its manager
        and node first: the holder cannot be removed. Idempotent.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      responses:
        "200": {description: Removed, content: {application/json: {schema: {$ref: "#/components/schemas/Removed"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/lease:
    get:
      tags: [production]
      operationId: getLease
      x-role: read
      summary: "Get the lease: holder, slots, candidates and past holders"
      responses:
        "200": {description: The lease, content: {application/json: {schema: {$ref: "#/components/schemas/Lease"}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/round:
    get:
      tags: [production]
      operationId: getRound
      x-role: read
      summary: "Get the schedule, your producers' status, and slots due, signed and missed"
      responses:
        "200": {description: The round, content: {application/json: {schema: {$ref: "#/components/schemas/Round"}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/report:
    get:
      tags: [production]
      operationId: getReport
      x-role: read
      summary: "Get the slots due and signed in a month or a range of days, with the outages"
      description: |
        The default is the present month. Days are those of UTC. The response is 400 for a period that has not begun or
        has more than 3,660 days, and in a cluster without a producer.
      parameters:
        - {name: month, in: query, description: "Such as 2026-12", schema: {type: string}}
        - {name: from, in: query, description: "The first day of a range, such as 2026-12-14", schema: {type: string}}
        - {name: to, in: query, description: "Its last day. Default: today", schema: {type: string}}
      responses:
        "200": {description: The report, content: {application/json: {schema: {$ref: "#/components/schemas/SlotReport"}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/version:
    get:
      tags: [status]
      operationId: getClusterVersion
      x-role: read
      summary: Show the state of an upgrade of Roundtable
      responses:
        "200": {description: The versions, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterVersion"}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/version/finalize:
    post:
      tags: [status]
      operationId: finalizeUpgrade
      x-role: admin
      summary: Finalize an upgrade of Roundtable
      description: |
        Afterward, the previous version cannot read the raft log. Returns 409 `cluster.entry_version` unless every
        member is alive and runs the new version. Idempotent.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      responses:
        "200": {description: The upgrade is finalized, content: {application/json: {schema: {$ref: "#/components/schemas/Finalized"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/takeover:
    post:
      tags: [production]
      operationId: takeOver
      x-role: operate
      summary: Take over production from an external node
      description: |
        No lease is granted while an external node signs for the account. With this request you confirm that the
        external node has stopped, and the cluster grants a lease that starts after that node's last block. At the
        start of our window, it first waits up to 1.5 seconds for a block that may still be on its way.
        If the external node is still running, it and the cluster sign the same slots. Returns 409 `lease.takeover` if
        external blocks keep arriving, a member already holds the lease, or no member is fit. If the nodes lack your
        blocks, it also needs `give_up_block`, as a handoff does.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/TakeoverRequest"}}}}
      responses:
        "200": {description: The lease is granted, content: {application/json: {schema: {$ref: "#/components/schemas/TakenOver"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/yield:
    post:
      tags: [production]
      operationId: yield
      x-role: operate
      summary: Yield production to an external node
      description: |
        The cluster finishes your current window, if any, then grants no lease until `POST /cluster/takeover`. Returns when the lease ends; the
        external node may start at slot `from`. Idempotent.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/YieldRequest"}}}}
      responses:
        "200": {description: The cluster has stopped signing, content: {application/json: {schema: {$ref: "#/components/schemas/YieldedTo"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/handoff:
    post:
      tags: [production]
      operationId: handoff
      x-role: operate
      summary: Hand off production
      description: |
        Loses no slots. The body is optional, and so is each of its fields:

        - `to`: ID of the member that takes over. It must be fit. Default: the best standby
        - `when`: `safe` (default) waits until your window ends; `now` does not
        - `at`: start time, RFC 3339. Default: at once
        - `queue`: time to wait for a conflicting operation, 1s to 1h. Default: fail immediately
        - `give_up_block`: lets `to` produce although its node lacks your blocks, **which are lost for good**. It must be
          the number that the refusal names. During a restore of that node, the response has the restore's operation
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/HandoffRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/restart:
    post:
      tags: [production]
      operationId: restart
      x-role: operate
      summary: "Restart one node, or all in turn"
      description: |
        A rolling restart loses no slots and stops at the first failure, reporting why. Standbys go first, and each node
        must be healthy before the next one is stopped. Healthy means that the node is running, has peers, is within 2
        slots of the best head, and has received 5 blocks about 500 ms apart. The holder goes last, after a handoff to a
        restarted node. If only the holder is restarted, it also hands off first. Managers keep running.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/RestartRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/upgrade:
    post:
      tags: [production]
      operationId: upgrade
      x-role: operate
      summary: Upgrade or downgrade nodeos
      description: |
        Before any node stops, every member stages the version: it downloads the version if necessary, verifies the
        checksum, and checks which version the binary reports. A rolling restart follows, immediately or at the given
        block, feature or row. A failed node is rolled back, ending the upgrade. With `hard_fork`, all nodes stop at the
        block, switch together and resume production.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UpgradeRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/rollout:
    post:
      tags: [production]
      operationId: rollout
      x-role: operate
      summary: Apply pending node configuration with a rolling restart
      description: |
        Changes to the template, the overlay (`PATCH /cluster/config`) or config.toml's node settings roll out automatically unless `upgrade.rollout`
        is `manual`. A failed node is rolled back, ending the rollout.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/RolloutRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backup:
    post:
      tags: [backups]
      operationId: backUp
      x-role: operate
      summary: Create a backup
      description: |
        Runs on the named or least needed standby, never on the holder or a node whose window is near; 409 `backup.refused`
        explains why none is fit. Uploads only what the repository lacks. The backup is `done` once it has been read
        back in full. The operation contains the backup's ID.

        A `snapshot` backup is a chain snapshot of the running node. A `data` backup covers the data directory except `finalizers/`. Append-only files
        are stored while the node runs. The rest is copied locally during a clean stop and stored once the node is healthy again.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/BackupRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backups:
    get:
      tags: [backups]
      operationId: getBackups
      x-role: read
      summary: "List backups, newest first"
      parameters:
        - {name: kind, in: query, description: Filter by kind, schema: {type: string, enum: [data, snapshot]}}
        - {name: state, in: query, description: Filter by state, schema: {type: string, enum: [running, done, damaged, failed, expired]}}
        - {name: repository, in: query, description: Filter by repository, schema: {type: string}}
        - {name: member, in: query, description: Filter by member, schema: {type: string}}
      responses:
        "200": {description: The backups, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Backup"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backups/{id}:
    parameters: [{$ref: "#/components/parameters/backup"}]
    get:
      tags: [backups]
      operationId: getBackup
      x-role: read
      summary: Get a backup
      responses:
        "200": {description: The backup, content: {application/json: {schema: {$ref: "#/components/schemas/Backup"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    patch:
      tags: [backups]
      operationId: setBackup
      x-role: operate
      summary: Change a backup's retention
      description: "Shortening the retention requires `admin`."
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/BackupPatchRequest"}}}}
      responses:
        "200": {description: The updated backup, content: {application/json: {schema: {$ref: "#/components/schemas/BackupSet"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      tags: [backups]
      operationId: expireBackup
      x-role: admin
      summary: Expire a backup
      description: |
        The backup can no longer be restored, and the next sweep removes it from the repository and the catalog. Refused
        if the backup is pinned or in use. Idempotent.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      responses:
        "200": {description: The updated backup, content: {application/json: {schema: {$ref: "#/components/schemas/BackupSet"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backups/{id}/restore:
    parameters: [{$ref: "#/components/parameters/backup"}]
    post:
      tags: [backups]
      operationId: restore
      x-role: operate
      summary: Restore a backup to a standby
      description: |
        While the node runs, the member checks free space, then downloads the backup next to the node's data and verifies it. The node then restarts
        on the backup. If it does not become healthy, the old data is restored. `finalizers/` is never touched.

        Check the member's `history` first. If present, a snapshot that matches replaces only the state. Any other backup shortens the logs listed there, and is
        refused without `accept_history_loss` or `replace_history`. Without them, a restore also fails if those logs turn out to be on another fork.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/RestoreRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/members/{id}/restore:
    parameters: [{$ref: "#/components/parameters/member"}]
    post:
      tags: [backups]
      operationId: restoreSnapshot
      x-role: admin
      summary: Restore a member from a chain snapshot in a file or at a URL
      description: |
        Send this to the member itself: the file or URL is not passed on, and does not enter the raft log. A holder hands production over first. While
        the node runs, the member downloads, unpacks and checks the snapshot. The rest is as for a backup, but needs no repository. A snapshot that does
        not fit the node's `history` fails before the node stops, unless you set `accept_history_loss` or `replace_history`.

        Without a majority, the request works only through the member's socket. Only that member then shows or cancels the operation, and `wait` and
        `queue` have no effect.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotRestoreRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backups/{id}/verify:
    parameters: [{$ref: "#/components/parameters/backup"}]
    post:
      tags: [backups]
      operationId: verify
      x-role: operate
      summary: Verify a whole backup
      description: |
        A corrupt backup becomes `damaged` and raises an alarm. `trial` also restores it to a scratch directory, where an isolated node without keys
        must reach the backup's block.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/VerifyRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backups/sweep:
    post:
      tags: [backups]
      operationId: sweep
      x-role: operate
      summary: Delete failed and expired backups and unreferenced data from a repository
      description: |
        Sweeps also run automatically. Backups that are not in the catalog, such as another cluster's, are kept unless
        `unknown` is set (requires `admin`). The next sweep retries failed deletions.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/SweepRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/backups/scan:
    post:
      tags: [backups]
      operationId: scan
      x-role: operate
      summary: Add a repository's unknown backups to the catalog
      description: |
        Recovers a lost catalog, or imports from another cluster on the same chain.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/ScanRequest"}}}}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /v1/list_backups:
    get:
      tags: [node]
      operationId: nodeListBackups
      x-role: read
      summary: "List restorable backups, newest first"
      parameters:
        - {name: offset, in: query, description: Backups to skip, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: "Maximum number of backups; 0 (default): all", schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: The backups, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Backup"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/backup:
    post:
      tags: [node]
      operationId: nodeBackup
      x-role: operate
      summary: Back up this node's data
      description: "See `POST /cluster/backup`. Stops the node temporarily; refused on the holder."
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/acceptDowntime"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /v1/ping:
    get:
      tags: [node]
      operationId: ping
      x-role: none
      security: []
      summary: Ping the manager
      responses:
        "200": {description: "`pong`", content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /healthz:
    get:
      tags: [node]
      operationId: getHealthz
      x-role: none
      security: []
      summary: Check that this node is ready
      description: "The node must be running, near the best head, and neither stopping nor in maintenance. Ignores parameters."
      responses:
        "200": {description: "`ready`", content: {text/plain: {schema: {type: string}}}}
        "503": {description: "`not ready: ` and the reason", content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/healthz:
    get:
      tags: [node]
      operationId: getNodeHealthz
      x-role: none
      security: []
      summary: "Same as `/healthz`"
      responses:
        "200": {description: "`ready`", content: {text/plain: {schema: {type: string}}}}
        "503": {description: "`not ready: ` and the reason", content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/server_id:
    get:
      tags: [node]
      operationId: getServerID
      x-role: read
      summary: "Get the hostname, without a newline"
      responses:
        "200": {description: The name, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/is_running:
    get:
      tags: [node]
      operationId: getIsRunning
      x-role: none
      security: []
      summary: Check whether nodeos is running
      responses:
        "200": {description: "`{\"is_running\":true}` or false", content: {application/json: {schema: {$ref: "#/components/schemas/IsRunning"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/start_command:
    get:
      tags: [node]
      operationId: getStartCommand
      x-role: read
      summary: Get the last nodeos command line
      description: "Values other than paths and numbers are masked as `***`."
      responses:
        "200": {description: "`Command:`, and the command in the next line", content: {text/plain: {schema: {type: string}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /v1/maintenance:
    post:
      tags: [node]
      operationId: haltNode
      x-role: operate
      summary: "Stop this node until `/v1/resume`"
      description: A holder hands off first. The member enters maintenance and is never chosen automatically.
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {$ref: "#/components/responses/Completed"}
        "201": {$ref: "#/components/responses/Submitted"}
        "409": {$ref: "#/components/responses/Refused"}
        "500": {$ref: "#/components/responses/CommandFailed"}
        default: {$ref: "#/components/responses/Error"}
  /v1/resume:
    post:
      tags: [node]
      operationId: resumeNode
      x-role: operate
      summary: End maintenance and start this node
      description: A running node is left alone.
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/acceptDowntime"}
        - {name: debug-firehose-logs, in: query, description: "Only `false` is supported", schema: {type: string, enum: ["false"]}}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {$ref: "#/components/responses/Completed"}
        "201": {$ref: "#/components/responses/Submitted"}
        "409": {$ref: "#/components/responses/Refused"}
        "500": {$ref: "#/components/responses/CommandFailed"}
        default: {$ref: "#/components/responses/Error"}
  /v1/reload:
    post:
      tags: [node]
      operationId: reloadNode
      x-role: operate
      summary: Restart this node
      description: "See `POST /cluster/restart`; a holder hands off first. A producer's only node needs `?accept_downtime=true`."
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/acceptDowntime"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {$ref: "#/components/responses/Completed"}
        "201": {$ref: "#/components/responses/Submitted"}
        "409": {$ref: "#/components/responses/Refused"}
        "500": {$ref: "#/components/responses/CommandFailed"}
        default: {$ref: "#/components/responses/Error"}
  /v1/safely_reload:
    post:
      tags: [node]
      operationId: safelyReloadNode
      x-role: operate
      summary: "Same as `/v1/reload`"
      description: Both requests are equally safe.
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/acceptDowntime"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {$ref: "#/components/responses/Completed"}
        "201": {$ref: "#/components/responses/Submitted"}
        "409": {$ref: "#/components/responses/Refused"}
        "500": {$ref: "#/components/responses/CommandFailed"}
        default: {$ref: "#/components/responses/Error"}
  /v1/safely_pause_production:
    post:
      tags: [node]
      operationId: pauseProduction
      x-role: operate
      summary: "Move production away from this member"
      description: "The best standby takes over after your window. Production does not return to this member automatically until one of the members receives `/v1/safely_resume_production`."
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {$ref: "#/components/responses/Completed"}
        "201": {$ref: "#/components/responses/Submitted"}
        "409": {$ref: "#/components/responses/Refused"}
        "500": {$ref: "#/components/responses/CommandFailed"}
        default: {$ref: "#/components/responses/Error"}
  /v1/safely_resume_production:
    post:
      tags: [node]
      operationId: resumeProduction
      x-role: operate
      summary: "Move production to this member"
      description: Waits until your window ends. All paused members become eligible again.
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {$ref: "#/components/responses/Completed"}
        "201": {$ref: "#/components/responses/Submitted"}
        "409": {$ref: "#/components/responses/Refused"}
        "500": {$ref: "#/components/responses/CommandFailed"}
        default: {$ref: "#/components/responses/Error"}
  /v1/finalizer/reset:
    post:
      tags: [node]
      operationId: resetFinalizer
      x-role: host
      summary: Let this node vote after losing its voting record
      description: |
        A node with a missing or outdated `finalizers/safety.dat` is not started, because it could cast conflicting votes. This request overrides that
        check.
      responses:
        "200": {description: "The keys that may vote again; none if nothing was lost", content: {application/json: {schema: {$ref: "#/components/schemas/FinalizerReset"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /v1/snapshot:
    post:
      tags: [node]
      operationId: nodeSnapshot
      x-role: operate
      summary: Back up this node's chain snapshot
      description: "See `POST /cluster/backup`. A producer's only node needs `?accept_downtime=true`."
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/acceptDowntime"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /v1/restore:
    post:
      tags: [node]
      operationId: nodeRestore
      x-role: operate
      summary: Restore a data backup to this node
      description: "See `POST /cluster/backups/{id}/restore`."
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/acceptHistoryLoss"}
        - {name: backupTag, in: query, description: "Only `default`: backups have no tags", schema: {type: string}}
        - {name: forceVerify, in: query, description: "Ignored: every restore verifies what it reads", schema: {type: string}}
        - {name: backupName, in: query, description: "Backup ID, or `latest` (default) for the newest valid one, preferring those that keep the node's block log and state history", schema: {type: string}}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /v1/snapshot_restore:
    post:
      tags: [node]
      operationId: nodeSnapshotRestore
      x-role: operate
      summary: Restore a snapshot backup to this node
      description: "See `POST /cluster/backups/{id}/restore`."
      parameters:
        - {$ref: "#/components/parameters/sync"}
        - {$ref: "#/components/parameters/acceptHistoryLoss"}
        - {name: forceVerify, in: query, description: "Ignored: every restore verifies what it reads", schema: {type: string}}
        - {name: snapshotName, in: query, description: "Backup ID, or `latest` (default) for the newest valid one, preferring those that keep the node's block log and state history", schema: {type: string}}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/plans:
    get:
      tags: [backups]
      operationId: getPlans
      x-role: read
      summary: "List plans: scheduled backups, verifications and sweeps"
      responses:
        "200": {description: "The plans, sorted by ID", content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Plan"}}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      tags: [backups]
      operationId: putPlan
      x-role: operate
      summary: Create or replace a plan
      description: |
        Each run starts once cluster-wide, even across restarts and leader changes. Reusing an ID replaces that plan but keeps its past runs, and its repository if none is given. `unknown`
        requires `admin`.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}, {$ref: "#/components/parameters/confirm"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/PlanRequest"}}}}
      responses:
        "200": {description: Replaced, content: {application/json: {schema: {$ref: "#/components/schemas/PlanSet"}}}}
        "201":
          description: Created
          headers: {Location: {description: Path of the plan, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/PlanSet"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/plans/{id}:
    parameters: [{$ref: "#/components/parameters/plan"}]
    get:
      tags: [backups]
      operationId: getPlan
      x-role: read
      summary: Get a plan
      responses:
        "200": {description: The plan, content: {application/json: {schema: {$ref: "#/components/schemas/Plan"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    patch:
      tags: [backups]
      operationId: setPlan
      x-role: operate
      summary: "Update, disable or enable a plan"
      description: "Setting `every`, `cron` or `blocks` clears the other two."
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/PlanPatchRequest"}}}}
      responses:
        "200": {description: The updated plan, content: {application/json: {schema: {$ref: "#/components/schemas/PlanSet"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      tags: [backups]
      operationId: removePlan
      x-role: operate
      summary: Remove a plan
      description: The plan's running operations continue, and its backups are kept.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      responses:
        "200": {description: Removed, content: {application/json: {schema: {$ref: "#/components/schemas/Removed"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/plans/{id}/run:
    parameters: [{$ref: "#/components/parameters/plan"}]
    post:
      tags: [backups]
      operationId: runPlan
      x-role: operate
      summary: Run a plan now
      description: |
        Works even if the plan is disabled. The schedule does not change.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {description: Completed within the wait, content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}}
        "202":
          description: Started
          headers: {Location: {description: Path of the operation, schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Started"}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/jobs:
    get:
      tags: [jobs]
      operationId: getJobs
      x-role: read
      summary: List jobs and refused job files
      responses:
        "200": {description: "The jobs, sorted by name", content: {application/json: {schema: {$ref: "#/components/schemas/JobList"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      tags: [jobs]
      operationId: putJob
      x-role: admin
      summary: Add or replace a job
      description: |
        The definition is the text of a job file. It cannot name a program (`job.program`), and a `key_file` must be a
        plain name in `jobs.d`. Reusing an ID replaces a job that was added through the API, and keeps its cursor and
        results.

        The responding member checks an action's key, permission link and data against the chain (400 `job.check`). A witness, or a member whose
        node does not answer, cannot check them and refuses with 503 `job.unchecked`.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
        - {$ref: "#/components/parameters/confirm"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/JobRequest"}}}}
      responses:
        "201": {description: "The stored job", content: {application/json: {schema: {$ref: "#/components/schemas/JobSet"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/jobs/{id}:
    parameters: [{$ref: "#/components/parameters/job"}]
    get:
      tags: [jobs]
      operationId: getJob
      x-role: read
      summary: Get a job with its next run and last results
      responses:
        "200": {description: "The job", content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    patch:
      tags: [jobs]
      operationId: setJob
      x-role: operate
      summary: Enable or disable a job
      description: |
        Disabling drops queued runs; running attempts continue.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/JobPatchRequest"}}}}
      responses:
        "200": {description: "The updated job", content: {application/json: {schema: {$ref: "#/components/schemas/JobSet"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      tags: [jobs]
      operationId: removeJob
      x-role: admin
      summary: Remove a job and its record
      description: |
        A job that comes from a file cannot be removed while any member still has the file.
      parameters:
        - {name: force, in: query, description: "`true` also forgets items and an unresolved transaction", schema: {type: string, enum: ["true", "false"]}}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {description: "Removed", content: {application/json: {schema: {$ref: "#/components/schemas/Removed"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/jobs/{id}/run:
    parameters: [{$ref: "#/components/parameters/job"}]
    post:
      tags: [jobs]
      operationId: runJob
      x-role: operate
      summary: Run a job now
      description: |
        The run follows the one in progress; the schedule is unchanged. If the job is disabled or removed during the wait, the response is 409
        `job.stale`.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      responses:
        "200": {description: "The run ended within the wait; see `result.outcome`", content: {application/json: {schema: {$ref: "#/components/schemas/JobRun"}}}}
        "202": {description: "Queued", content: {application/json: {schema: {$ref: "#/components/schemas/JobRun"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/jobs/{id}/redo:
    parameters: [{$ref: "#/components/parameters/job"}]
    post:
      tags: [jobs]
      operationId: redoJob
      x-role: operate
      summary: Reprocess blocks that a job has already finished
      description: |
        The blocks must be behind the job's cursor, which stays where it is.
      parameters:
        - {$ref: "#/components/parameters/wait"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/RedoRequest"}}}}
      responses:
        "200": {description: "The run ended within the wait; see `result.outcome`", content: {application/json: {schema: {$ref: "#/components/schemas/JobRun"}}}}
        "202": {description: "Queued", content: {application/json: {schema: {$ref: "#/components/schemas/JobRun"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/jobs/{id}/settle:
    parameters: [{$ref: "#/components/parameters/job"}]
    post:
      tags: [jobs]
      operationId: settleJob
      x-role: operate
      summary: Say whether a run with an unknown outcome has taken effect
      description: |
        For a run that has `doubt` or `transaction`. If you answer that it is not done, it signs its action again. That
        answer is refused while a transaction of the run can still take effect.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/SettleRequest"}}}}
      responses:
        "200": {description: "Settled", content: {application/json: {schema: {$ref: "#/components/schemas/JobSet"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/jobs/{id}/items:
    parameters: [{$ref: "#/components/parameters/job"}]
    get:
      tags: [jobs]
      operationId: getJobItems
      x-role: read
      summary: List what a job has produced
      responses:
        "200": {description: "The items, newest first", content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/JobItem"}}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/jobs/{id}/logs:
    parameters: [{$ref: "#/components/parameters/job"}]
    get:
      tags: [jobs]
      operationId: getJobLogs
      x-role: operate
      x-peers: true
      summary: Get a job's output
      description: |
        Output stays on the member that ran the attempt, so the responding member asks the others, with its certificate.
        Each member returns its newest matching attempt. The entry of a member that does not answer within 3 s has a
        `problem`.
      parameters:
        - {name: member, in: query, description: Ask only this member, schema: {type: string}}
        - {name: firing, in: query, description: Number of the run, schema: {type: integer, format: int64, minimum: 1}}
        - {name: attempt, in: query, description: ID of the attempt, schema: {type: integer, format: int64, minimum: 1}}
      responses:
        "200": {description: "The output, newest first", content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/JobLog"}}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/blocks:
    get:
      tags: [jobs]
      operationId: getBlock
      x-role: read
      summary: "Find the block at a time, or the time of a block"
      description: |
        Searches the responding member's node. Give either `at` or `num`. The response is 404 `block.too_early` for a
        block before the node's earliest one, and `block.not_yet` for a block after its head. A witness, or a member
        whose node does not answer, responds with 503 `block.unavailable`.
      parameters:
        - {name: at, in: query, description: "RFC 3339, a time in UTC without a zone, or a date", schema: {type: string}}
        - {name: estimate, in: query, description: Estimate the number for a future time, schema: {type: boolean}}
        - {name: num, in: query, description: Number of a block, schema: {type: integer, format: int64, minimum: 1, maximum: 4294967295}}
      responses:
        "200": {description: The block, content: {application/json: {schema: {$ref: "#/components/schemas/BlockLookup"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/readers:
    get:
      tags: [readers]
      operationId: getReaders
      x-role: read
      summary: List the readers with their state
      description: |
        The responding member asks each reader, and waits up to 3 seconds. A reader that does not answer has the state
        `unknown`, and the cause in `error`.
      responses:
        "200": {description: "The readers, sorted by member", content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Reader"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/reader:
    get:
      tags: [readers]
      operationId: getReader
      x-role: read
      summary: Get the state of the responding member's reader
      description: A member that is not a reader responds with 404 `reader.none`.
      responses:
        "200": {description: The reader, content: {application/json: {schema: {$ref: "#/components/schemas/Reader"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/workers:
    get:
      tags: [workers]
      operationId: getWorkers
      x-role: read
      summary: List remote workers
      responses:
        "200": {description: "The workers, sorted by name", content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/RemoteWorker"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/work/claim:
    post:
      tags: [workers]
      operationId: claimWork
      x-role: worker
      summary: Claim work
      description: |
        Workers that have the ability a job needs take turns getting its work. A worker gets only one attempt at a time.
        It must report within `silence_ms` of its claim, and of each previous report, or it is replaced.

        If the response is lost, a claim with the same `Idempotency-Key` returns the same work, on any member, until the
        worker's first report on that work. Without a key, that work is handed out again after `silence_ms`. A member
        that is stopping ends the wait with 204.
      parameters:
        - {name: wait, in: query, description: "Time to wait for work, such as 20s (maximum 1h)", schema: {type: string}}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ClaimRequest"}}}}
      responses:
        "200": {description: "The work", content: {application/json: {schema: {$ref: "#/components/schemas/Work"}}}}
        "204": {description: "No work within the wait"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/work/report:
    post:
      tags: [workers]
      operationId: reportWork
      x-role: worker
      summary: Report on an attempt
      description: |
        Send the report to any member, with the token that claimed the work (otherwise 409 `job.worker`). It is safe to
        repeat the last report, even if it ended the attempt, so no `Idempotency-Key` is needed. Reports that do not end
        their attempt are limited to one per second: the member delays faster ones.

        - 409 `job.attempt`: the attempt has ended or was replaced; stop the work
        - 409 `job.gap`: `final` came before the cursor reached `to`; the attempt has failed
        - 400, or any other 409: nothing was recorded; the next report takes the same `order`
        - 503: send the same report again
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ReportRequest"}}}}
      responses:
        "200": {description: "The report is in the log", content: {application/json: {schema: {$ref: "#/components/schemas/Reported"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/maintenance:
    post:
      tags: [production]
      operationId: setMaintenance
      x-role: operate
      summary: Start or end maintenance
      description: |
        During cluster maintenance, the holder keeps signing and only planned handoffs move the lease. A member in maintenance gets the lease only by
        planned handoff.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/MaintenanceRequest"}}}}
      responses:
        "200": {description: The new maintenance state, content: {application/json: {schema: {$ref: "#/components/schemas/MaintenanceSet"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/leader/transfer:
    post:
      tags: [members]
      operationId: transferLeadership
      x-role: operate
      summary: Transfer raft leadership
      description: |
        Production does not move. Returns once the new leader commits an entry. Naming the current leader does nothing.
        If the new leader is the holder, it passes the leadership on after a second, unless the lease is fixed. `note`
        in the response then says so.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/TransferRequest"}}}}
      responses:
        "200": {description: The new leader, content: {application/json: {schema: {$ref: "#/components/schemas/LeaderMoved"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/operations:
    get:
      tags: [production]
      operationId: getOperations
      x-role: read
      summary: "List running and recent operations, newest first"
      responses:
        "200": {description: The operations, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Operation"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/operations/{id}:
    parameters:
      - {name: id, in: path, required: true, description: Operation ID, schema: {type: string}}
    get:
      tags: [production]
      operationId: getOperation
      x-role: read
      summary: Get an operation and its steps
      responses:
        "200": {description: The operation, content: {application/json: {schema: {$ref: "#/components/schemas/Operation"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      tags: [production]
      operationId: cancelOperation
      x-role: operate
      summary: Cancel an operation
      description: |
        A handoff can be canceled until production starts to move; after that, the response is 409 `operation.late`. The
        same holds for a hard fork at its block. Any other operation ends immediately if no node is stopped, otherwise
        within 30 seconds (202). Idempotent.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      responses:
        "200": {description: The operation as it ended, content: {application/json: {schema: {$ref: "#/components/schemas/Operation"}}}}
        "202": {description: The operation ends within 30 seconds, content: {application/json: {schema: {$ref: "#/components/schemas/Operation"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/history:
    get:
      tags: [status]
      operationId: getHistory
      x-role: read
      summary: "List past events, newest first"
      parameters:
        - {name: limit, in: query, description: Maximum events; the cluster keeps 512, schema: {type: integer, minimum: 1}}
        - name: incidents
          in: query
          description: |
            `true` lists only outages, failovers, lost majorities, members and chains, nodeos refusals, alarms and failed operations, one
            self-contained line each. What an outage or another incident explains has no line of its own.
          schema: {type: string, enum: ["true", "false"]}
      responses:
        "200": {description: The lines, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Event"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/timeline:
    get:
      tags: [status]
      operationId: getTimeline
      x-role: read
      summary: "List incidents and planned changes, newest first"
      description: |
        The web page's "What happened": the incidents in the event list, and handoffs, restarts, upgrades, rollouts, restores, maintenance and
        changes of membership. Successful backups are left out.
      parameters:
        - {name: limit, in: query, description: Maximum entries, schema: {type: integer, minimum: 1}}
      responses:
        "200": {description: The entries, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/TimelineEntry"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/events:
    get:
      tags: [status]
      operationId: getEvents
      x-role: read
      summary: Stream server-sent events
      description: |
        Sends the `id` to resume from, the current lease, alerts and running operations, then these events:

        - `history`: an Event; `id: INDEX.N` means the Nth event of raft log entry INDEX.
        - `operation`: an Operation that advanced or ended; progress within a step at most 4 times a second.
        - `backup`, `plan`: a changed Backup or Plan, at most 4 times a second. Removals appear as `history` events.
        - `lease`: a Lease without candidates, when its epoch, holder or `released` changes (not on extensions).
        - `alerts`: every Alert, when one appears, clears or changes severity (not text).
        - `gap`: a Gap, if the event to resume after is no longer in the event list. The remaining events follow.

        A comment is sent at least every 15 seconds. Clients that read nothing for 5 seconds are disconnected. The limit is 64 streams, 16 per
        address.
      parameters:
        - {name: since, in: query, description: "Resume after this event ID or log index, on any member; `0` replays the event list. Default: now", schema: {type: string, pattern: '^[0-9]+(\.[0-9]+)?$'}}
        - {name: Last-Event-ID, in: header, description: "Overrides `since`; browsers and `roundtable` send it automatically", schema: {type: string, pattern: '^[0-9]+(\.[0-9]+)?$'}}
      responses:
        "200": {description: "The stream; the server does not end it", content: {text/event-stream: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/config:
    get:
      tags: [status]
      operationId: getConfig
      x-role: read
      summary: Get the shared configuration
      responses:
        "200": {description: The configuration, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterConfig"}}}}
        default: {$ref: "#/components/responses/Error"}
    patch:
      tags: [production]
      operationId: setConfig
      x-role: admin
      summary: Update the shared configuration
      description: |
        A rollout applies `overlay` and reverts it if a node fails. Lines that are invalid or contain a key return 409 `config.invalid`.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}, {$ref: "#/components/parameters/confirm"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/ConfigRequest"}}}}
      responses:
        "200": {description: The updated configuration, content: {application/json: {schema: {$ref: "#/components/schemas/ConfigSet"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/config/overlays:
    get:
      tags: [status]
      operationId: getOverlays
      x-role: admin
      summary: List the last ten versions of the overlay, the current one first
      responses:
        "200": {description: The versions, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Overlay"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /cluster/tokens:
    get:
      tags: [access]
      operationId: getTokens
      x-role: admin
      summary: "List tokens, oldest first; secrets are never stored"
      responses:
        "200": {description: The tokens, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Token"}}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      tags: [access]
      operationId: addToken
      x-role: admin
      summary: Create a token
      description: "The secret is shown only once, even if you repeat the `Idempotency-Key`."
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/TokenRequest"}}}}
      responses:
        "201": {description: The token, content: {application/json: {schema: {$ref: "#/components/schemas/NewToken"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/tokens/{id}:
    parameters:
      - {name: id, in: path, required: true, description: Token ID (the part between the token's two underscores), schema: {type: string}}
    delete:
      tags: [access]
      operationId: removeToken
      x-role: admin
      summary: Revoke a token
      description: Also closes the event streams that were opened with the token.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      responses:
        "200": {description: Removed, content: {application/json: {schema: {$ref: "#/components/schemas/Removed"}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/join:
    post:
      tags: [access]
      operationId: join
      x-role: none
      security: []
      summary: "Join with an invite (used by `roundtable init --join`)"
      description: |
        An invite works once, for one member, until it expires; a reused or wrong one raises an alarm. Members without the CA key forward the request.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/JoinRequest"}}}}
      responses:
        "200": {description: Credentials and settings for the new member, content: {application/json: {schema: {$ref: "#/components/schemas/Joined"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /cluster/certificate:
    post:
      tags: [access]
      operationId: renewCertificate
      x-role: member
      summary: "Renew the caller's certificate (managers do this automatically)"
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/CertificateRequest"}}}}
      responses:
        "200": {description: The certificate, content: {application/json: {schema: {$ref: "#/components/schemas/Certificate"}}}}
        "409": {$ref: "#/components/responses/Refused"}
        default: {$ref: "#/components/responses/Error"}
  /health:
    get:
      tags: [process]
      operationId: getChecks
      x-role: none
      security: []
      summary: "List all check results, one per line; always 200"
      responses:
        "200": {description: "Such as `holder: this member does not hold the lease`", content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /health/{role}:
    get:
      tags: [process]
      operationId: getHealth
      x-role: none
      security: []
      summary: "Run one check, for load balancers and probes"
      description: |
        Immediately returns 200, or 503 with the reason; without a token, with a fixed phrase. Accepts HEAD and OPTIONS; ignores parameters.

        - `live`: the manager responds
        - `ready`: it is a member, knows the leader, is not stopping, and its node (if any) is running. A stopping manager returns 503 before it hands
          off and exits.
        - `synced`: its node is healthy and near the best head
        - `holder`: it holds the lease for the current slot
        - `standby`: it is a fit standby and not stopping
        - `leader`: it is the raft leader
        - `public`: its own node serves the public API
      parameters:
        - name: role
          in: path
          required: true
          schema: {type: string, enum: [live, ready, synced, holder, standby, leader, public, yielded]}
      responses:
        "200": {description: The check passed, content: {text/plain: {schema: {type: string}}}}
        "503": {description: The check failed; the body gives the reason, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /metrics:
    get:
      tags: [process]
      operationId: getMetrics
      x-role: read
      summary: "Get Prometheus metrics (docs/reference/metrics.md)"
      responses:
        "200": {description: The metrics in Prometheus' text format, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /version:
    get:
      tags: [process]
      operationId: getVersion
      x-role: none
      security: []
      summary: Get the version
      responses:
        "200": {description: The version, content: {application/json: {schema: {$ref: "#/components/schemas/Version"}}}}
        default: {$ref: "#/components/responses/Error"}
  /openapi.yaml:
    get:
      tags: [process]
      operationId: getOpenAPI
      x-role: none
      security: []
      summary: Get the OpenAPI specification
      responses:
        "200": {description: The OpenAPI specification, content: {application/yaml: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /debug/pprof/:
    get:
      tags: [process]
      operationId: getProfiles
      x-role: admin
      summary: "List profiles for `go tool pprof`"
      responses:
        "200": {description: A page, content: {text/html: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /debug/pprof/{name}:
    get:
      tags: [process]
      operationId: getProfile
      x-role: admin
      summary: Get a profile
      parameters:
        - {name: name, in: path, required: true, description: "Such as profile (CPU), heap, goroutine, trace", schema: {type: string}}
        - {name: seconds, in: query, description: Sampling time, schema: {type: number, minimum: 0, exclusiveMinimum: true, maximum: 300}}
        - {name: debug, in: query, description: 1 for text, schema: {type: string}}
        - {name: gc, in: query, description: 1 collects garbage first, schema: {type: string}}
      responses:
        "200":
          description: The profile
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            text/plain: {schema: {type: string}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /:
    get:
      tags: [process]
      operationId: getPage
      x-role: none
      security: []
      summary: "Get the status page (docs/monitoring.md) or, for programs, API links"
      responses:
        "200": {description: "By Accept: text/html, or an object", content: {text/html: {schema: {type: string}}, application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /page/{name}:
    get:
      tags: [process]
      operationId: getPageFile
      x-role: none
      security: []
      summary: Get a status page asset or manual page
      parameters:
        - {name: name, in: path, required: true, description: Base file name, schema: {type: string}}
      responses:
        "200": {description: The file, content: {"*/*": {schema: {type: string}}}}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /session:
    get:
      tags: [access]
      operationId: getSession
      x-role: read
      summary: Get the caller's identity and role
      responses:
        "200": {description: The session, content: {application/json: {schema: {$ref: "#/components/schemas/Session"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      tags: [access]
      operationId: postSession
      x-role: none
      security: []
      summary: "Check a token, as the login form does; no cookie is set"
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/SessionRequest"}}}}
      responses:
        "200": {description: The session, content: {application/json: {schema: {$ref: "#/components/schemas/Session"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      tags: [access]
      operationId: deleteSession
      x-role: none
      security: []
      summary: Delete the login cookie of an older version; the token stays valid
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      responses:
        "200": {description: Done, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}

components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      bearerFormat: rt1_ID_SECRET
      description: "`roundtable init` prints the first tokens; `roundtable token create` creates more. Not needed with a member certificate or over `api.sock`."
  parameters:
    member: {name: id, in: path, required: true, description: Member ID, schema: {type: string}}
    backup: {name: id, in: path, required: true, description: Backup ID, schema: {type: string}}
    plan: {name: id, in: path, required: true, description: Plan ID, schema: {type: string}}
    job: {name: id, in: path, required: true, description: Name of the job, schema: {type: string}}
    wait: {name: wait, in: query, description: "Time to wait for completion, such as 30s (maximum 1h)", schema: {type: string}}
    sync: {name: sync, in: query, description: "`true` waits up to an hour for completion and returns 500 unless successful", schema: {type: string, enum: ["true", "false"]}}
    acceptDowntime: {name: accept_downtime, in: query, description: "`true` allows stopping a node that no other node can cover for; the default on a relay", schema: {type: string, enum: ["true", "false"]}}
    acceptHistoryLoss: {name: accept_history_loss, in: query, description: "`true` allows a backup that shortens the node's block log or state history", schema: {type: string, enum: ["true", "false"]}}
    confirm: {name: confirm, in: query, description: "Lets a replacement drop settings: the `confirm` of the 409 `drops_settings` that listed them, or `yes` for any", schema: {type: string}}
    idempotencyKey: {name: Idempotency-Key, in: header, description: "1 to 100 printable ASCII characters, such as a UUID", schema: {type: string, maxLength: 100}}
  responses:
    Completed:
      description: "`Success: NAME completed`, with `sync=true`"
      headers: {Location: {description: Path of the operation if there is one, schema: {type: string}}}
      content: {text/plain: {schema: {type: string}}}
    Submitted:
      description: "`NAME command submitted`, without `sync=true`"
      headers: {Location: {description: Path of the operation if there is one, schema: {type: string}}}
      content: {text/plain: {schema: {type: string}}}
    CommandFailed:
      description: "`ERROR: NAME failed: ` and the reason, with `sync=true`"
      content: {text/plain: {schema: {type: string}}, application/json: {schema: {$ref: "#/components/schemas/ErrorBody"}}}
    Error:
      description: "What is wrong, and what to do: 400 bad input, 401 no or bad credentials, 403 not allowed, 405 wrong method, 408, 413, 415, 429, 500, 503"
      content: {application/json: {schema: {$ref: "#/components/schemas/ErrorBody"}}}
    NotFound:
      description: Not found
      content: {application/json: {schema: {$ref: "#/components/schemas/ErrorBody"}}}
    Refused:
      description: "Refused by the cluster rule in `code`; nothing changed"
      content: {application/json: {schema: {$ref: "#/components/schemas/ErrorBody"}}}

  schemas:
    ErrorBody:
      type: object
      required: [error]
      properties:
        error: {$ref: "#/components/schemas/Error"}
        operation: {type: string, description: ID of the awaited operation that did not succeed}
    Error:
      type: object
      required: [code, message]
      properties:
        code:
          type: string
          description: |
            A stable identifier. Either a cluster rule such as `handoff.unfit`, or one of `bad_input`, `bad_request`,
            `not_implemented`, `removed`, `wrong_type`, `too_large`, `too_slow`, `unauthenticated`, `forbidden`,
            `cross_origin`, `rate_limited`, `too_many_streams`, `unknown_path`, `wrong_method`, `shown_before`, `drops_settings`,
            `no_leader`, `lagging`, `stalled`, `unknown_outcome`, `starting`, `closing`, `timeout`, `internal`.
        message: {type: string, description: What is wrong}
        hint: {type: string, description: What to do about it}
        confirm: {type: string, description: "With `drops_settings`: the value of `?confirm=` that allows exactly the listed difference"}

    Overview:
      type: object
      required: [cluster, chain_id, producers, maintenance, member, at, index, alarms, alerts, leader, term, lease, round, members, operations, backups]
      properties:
        cluster: {type: string, description: Name of the cluster}
        chain_id: {type: string, description: "64 hex digits; empty until the first node reports it"}
        producers: {type: array, items: {type: string}, description: Your producers}
        maintenance: {type: boolean, description: Cluster-wide maintenance}
        maintenance_until: {type: string, description: "When maintenance ends automatically; absent if it lasts until turned off"}
        member: {type: string, description: "The responding member, whose view this is"}
        at: {type: string, description: Time of the response}
        index: {type: integer, format: int64, description: Last log index applied on that member}
        alarms: {type: array, items: {type: string}, description: "The alerts as text, with hints"}
        alerts: {type: array, items: {$ref: "#/components/schemas/Alert"}, description: "Current problems, worst first"}
        leader: {type: string, description: Empty if unknown}
        term: {type: integer, format: int64}
        lease: {$ref: "#/components/schemas/Lease"}
        round: {$ref: "#/components/schemas/Round"}
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
        operations: {type: array, items: {$ref: "#/components/schemas/Operation"}, description: Running operations}
        backups: {type: array, items: {$ref: "#/components/schemas/BackupStanding"}, description: Status by repository and kind}
        no_producer: {type: boolean, description: "The cluster has only relays and API nodes; its lease and round are empty"}
        serving: {type: array, items: {type: string}, description: "The relays that are synced and in service"}
        host_losses: {type: array, items: {$ref: "#/components/schemas/HostLoss"}, description: "By member; absent if the responding member cannot tell"}
        production: {$ref: "#/components/schemas/Production"}
        standing: {type: string, enum: [catching_up, removed, chain_only], description: "What limits the responding member's knowledge, if anything. With chain_only, it has no quorum but sees our last window signed"}
        planned_handoffs: {type: array, items: {$ref: "#/components/schemas/Plan"}, description: "Scheduled handoffs, the next one first; absent if there is none"}
        jobs: {$ref: "#/components/schemas/JobSummary"}
        signing: {$ref: "#/components/schemas/Signing"}
        finalizer_keys: {type: object, additionalProperties: {type: array, items: {type: string}}, description: "Public BLS keys of the nodes, by member"}
        finality: {$ref: "#/components/schemas/Finality"}
        record: {$ref: "#/components/schemas/Record"}
        hold: {$ref: "#/components/schemas/Hold"}
    Record:
      type: object
      description: The cluster's newest record of itself in a backup repository. Absent without a repository, and while the cluster is held.
      required: [age_seconds]
      properties:
        saved_at: {type: string, description: Absent if no record is known}
        age_seconds: {type: number, description: "-1: no record is known"}
        problem: {type: string, description: Why no newer one can be saved}
    Hold:
      type: object
      description: Present while the cluster is held. It then signs, pays and sends nothing, and answers each token with 503 `cluster.held`.
      required: [since]
      properties:
        since: {type: string}
        record: {type: string, description: The record that it was restored from}
        saved_at: {type: string, description: That record's time}
        taken_over_at: {type: string, description: When another cluster took over}
    ClusterVersion:
      type: object
      description: The state of an upgrade of Roundtable itself.
      required: [in_use, newest, finalized, ready, unavailable, members]
      properties:
        in_use: {type: integer, description: "The entry version that the raft log uses; any version of Roundtable that understands it can run as a member"}
        newest: {type: integer, description: The highest entry version that the responding member understands}
        finalized: {type: boolean, description: "False while members can still be downgraded to the previous version"}
        ready: {type: boolean, description: "True if the upgrade is not finalized, and every member is alive and understands `newest`"}
        unavailable: {type: array, items: {type: string}, description: What cannot be used until the upgrade is finalized}
        members: {type: array, items: {$ref: "#/components/schemas/MemberProgram"}}
    MemberProgram:
      type: object
      required: [id, version]
      properties:
        id: {type: string}
        version: {type: string, description: "Roundtable version, as last recorded"}
        entry_version: {type: integer, description: "The highest entry version that the member understands; absent if unknown"}
        obstacle: {type: string, description: "Why this member prevents the upgrade from being finalized"}
    Finalized:
      type: object
      required: [changed, version]
      properties:
        changed: {type: boolean, description: False if there was nothing to finalize}
        version: {$ref: "#/components/schemas/ClusterVersion"}
    Finality:
      type: object
      description: Your finalizer, as the members' nodes see it on the chain.
      required: [state]
      properties:
        state: {type: string, enum: [active, none, "off", unknown], description: "active: the chain's policy has a key of yours; off: no instant finality; unknown: no running node has reported the policy"}
        member: {type: string, description: The member that has the active key; absent if none has it}
        key: {type: string, description: "The active public BLS key; ends in `...` if no member has it"}
        last_vote_at: {type: string, description: Time of the newest block that the key voted for; absent if the nodes have seen no vote}
    Signing:
      type: object
      description: The block signing keys that the chain requires for your producers, and the members that have them.
      required: [known, keys]
      properties:
        known: {type: boolean, description: "False while no node can tell which keys the chain requires; ignore an empty `wanted_by` in that case"}
        keys: {type: array, items: {$ref: "#/components/schemas/SigningKey"}}
        last_refusal: {$ref: "#/components/schemas/GateRefusal"}
    SigningKey:
      type: object
      required: [key, wanted_by, ready, members]
      properties:
        key: {type: string, description: "Public key; abbreviated with `...` if the responding member knows it only from other members"}
        wanted_by: {type: array, items: {type: string}, description: "What requires the key: any of the `active`, `pending` and `proposed` schedules, and `registered` (the system contract)"}
        ready: {type: boolean, description: Every member with a node can sign with it}
        members: {type: object, additionalProperties: {type: string}, description: "By member: `ready`, `retained`, `needs_restart`, `missing` or `unknown`"}
    GateRefusal:
      type: object
      description: The newest signature that a member's gate refused within the last hour.
      required: [member, reason, detail, at]
      properties:
        member: {type: string}
        reason: {type: string, description: "Such as `signer_error`"}
        detail: {type: string}
        at: {type: string}
    Lease:
      type: object
      description: "Only the holder's node may sign slots `first` through `last`."
      required: [epoch, holder, first, first_at, last, last_at, released, slot, slots_left, reason]
      properties:
        epoch: {type: integer, format: int64, description: Only increases; 0 before the first lease}
        holder: {type: string}
        first: {type: integer, format: int64}
        first_at: {type: string}
        last: {type: integer, format: int64}
        last_at: {type: string}
        released: {type: boolean, description: Released by the holder; final for this epoch}
        slot: {type: integer, format: int64, description: "Current slot, by the responding member's clock"}
        slots_left: {type: integer, format: int64, description: "Leased slots after the current one, normally 0 or 1. It stays 0 while an extension is up to 2 slots late; if negative, no member may sign"}
        reason: {type: string, description: "Why this member, or none, holds the lease"}
        reserve: {$ref: "#/components/schemas/Reserve"}
        yielded: {$ref: "#/components/schemas/Yielded"}
        candidates: {type: array, items: {$ref: "#/components/schemas/Candidate"}, description: "Best first; in /cluster/lease only"}
        past: {type: array, items: {$ref: "#/components/schemas/PastLease"}, description: "Newest first; in /cluster/lease only"}
        outdated: {type: boolean, description: "The responding member is cut off, and another one may be signing"}
        other_node: {$ref: "#/components/schemas/OtherNode"}
    OtherNode:
      type: object
      description: "What the members' nodes have seen of an external node with your keys; in /cluster/lease only. An absent time is unknown."
      required: [seen]
      properties:
        seen: {type: boolean, description: "It signed within the last round or voted within the last 15 s, or a slot was signed twice"}
        blind: {type: boolean, description: "No member's node could have seen it, because none is up and in sync"}
        block: {type: integer, format: int64, description: "Your newest block of the last round that this cluster did not sign"}
        signed_at: {type: string, description: The time of that block}
        voted_at: {type: string, description: "The last vote of your active finalizer key, if no member has that key"}
    Reserve:
      type: object
      description: "The safety margin by which the holder extends its lease earlier than one slot ahead, or the length of a fixed lease."
      required: [fixed, limit_ms, cause, reason]
      properties:
        fixed: {type: boolean, description: The lease always reaches the limit}
        ms: {type: integer, format: int64, description: Absent if unknown}
        limit_ms: {type: integer, format: int64, description: "The setting `slots`, plus two if there is no spare voter"}
        cause: {type: string, description: "What sets the reserve. `constant`: one slot, plus any amount by which `slots` exceeds 4; `alone`: no other member could take over; `switch`: `fixed_lease` is on; `unknown`: there is no holder, or it has not reported recently"}
        reason: {type: string, description: The cause in words}
        stalls: {type: integer, description: "How often the holder was delayed by 0.7 s or more in the last day"}
    Production:
      type: object
      description: Whether the cluster produces, judging by the chain; for relays, whether a node serves recent blocks. An older manager omits it.
      required: [verdict, text]
      properties:
        verdict: {type: string, enum: [out, unknown, producing, idle], description: That of the worst account}
        text: {type: string, description: The answer as one sentence}
        since: {type: string, description: "When the first slot of a running outage began; absent once the last signed slot is ten minutes old"}
        missed: {type: integer, description: "The slots of a running outage, within the last ten minutes"}
    Yielded:
      type: object
      description: Present only while production is yielded to an external node.
      required: [from, from_at]
      properties:
        from: {type: integer, format: int64, description: "The first slot that the external node may sign"}
        from_at: {type: string}
        reason: {type: string}
        actor: {type: string, description: "The requester, such as token:alice"}
    Candidate:
      type: object
      required: [member, fit]
      properties:
        member: {type: string}
        fit: {type: boolean}
        reason: {type: string, description: Why it is not fit}
    PastLease:
      type: object
      required: [epoch, holder, first, first_at, last, released]
      properties:
        epoch: {type: integer, format: int64}
        holder: {type: string}
        first: {type: integer, format: int64}
        first_at: {type: string}
        last: {type: integer, format: int64}
        released: {type: boolean}
    Block:
      type: object
      required: [num, slot]
      properties:
        num: {type: integer, format: int64}
        slot: {type: integer, format: int64}
        id: {type: string}
    Member:
      type: object
      required:
        [id, role, leader, alive, seen_seconds, fit, reason, node, head, lag, lib, peers, paused, clock_offset_ms, rtt_ms, doubled, priority, nofailover,
         maintenance, suffrage, fence, version, node_version, entry_version, api, raft, p2p, joined, started]
      properties:
        id: {type: string}
        role: {type: string, enum: [holder, standby, witness, reader, relay]}
        leader: {type: boolean}
        history: {$ref: "#/components/schemas/NodeHistory"}
        alive: {type: boolean, description: Reachable by gossip and reported recently}
        seen_seconds: {type: number, description: "Time since its last report; -1: never"}
        fit: {type: boolean, description: "True if the member could be given the lease; always false for a witness or a reader"}
        reason: {type: string, description: Why it is not fit}
        node: {type: string, enum: [running, starting, stopping, stopped, backoff, failed, none, unknown], description: "State of nodeos; backoff: exited and awaiting restart; none: a witness"}
        head: {$ref: "#/components/schemas/Block"}
        lag: {type: integer, format: int64, description: "Slots by which its node is behind the best head of a live member; 0 if the node has no head"}
        lib: {type: integer, format: int64, description: Number of the last irreversible block}
        peers: {type: integer, description: Connected p2p peers of its node}
        paused: {type: boolean, description: Production is paused on its node}
        clock_offset_ms: {type: integer, format: int64, description: Offset from the median clock}
        rtt_ms: {type: number}
        sealed: {type: string, description: Why its gate is closed until the manager restarts}
        stalled: {type: boolean, description: Its disk is unresponsive}
        stalls: {type: integer, description: "How often its manager, or one of its extensions of the lease, was delayed by 0.7 s or more in the last day"}
        doubled: {type: integer, format: int64, description: "Number of your producers' blocks, as seen by this member, that this cluster did not sign or signed differently"}
        priority: {type: integer, description: Higher is preferred as holder}
        nofailover: {type: boolean, description: Gets the lease only by planned handoff}
        maintenance: {type: boolean, description: "Like nofailover, but temporary"}
        maintenance_until: {type: string, description: "When its maintenance ends automatically"}
        suffrage: {type: string, enum: [voter, nonvoter, none, unknown], description: "Raft voting status; none: not in the group"}
        nonvoter: {type: boolean, description: An operator revoked its vote}
        fence: {type: string, description: "`gate`, or empty for a witness or a reader"}
        version: {type: string, description: Roundtable version}
        node_version: {type: string, description: nodeos version}
        backup: {$ref: "#/components/schemas/MemberBackup"}
        configured_peers: {$ref: "#/components/schemas/ConfiguredPeers"}
        entry_version: {type: integer, description: The newest kind of log entry that it understands}
        api: {type: string, description: "URL of its API"}
        raft: {type: string}
        p2p: {type: string}
        joined: {type: string}
        started: {type: string}
        home: {$ref: "#/components/schemas/Home"}
        reader: {$ref: "#/components/schemas/ReaderSummary"}
        firehose: {type: string, description: "host:port of a reader's gRPC service"}
        returning: {type: boolean, description: "A relay serves again, but its peers and load balancers may not be back yet"}
        finalizer: {type: string, enum: [active, standby, none, unknown], description: "active: one of its BLS keys is in the chain's active or pending policy; standby: its keys are in neither; none: it has no key"}
        last_vote_at: {type: string, description: Time of the newest block that its active key voted for; absent if the nodes have seen no vote}
    Home:
      type: object
      description: A node's desired and reported version and configuration hash. Absent until the member reports.
      required: [tag, runs_tag, config, runs_config]
      properties:
        tag: {type: string, description: "The version the node should run; empty: whichever is installed"}
        runs_tag: {type: string}
        config: {type: string, description: "The configuration the node should run; empty: the existing one"}
        runs_config: {type: string}
        offers: {type: string, description: "The configuration on disk that is waiting for a rollout"}
        auto: {type: boolean, description: The rollout is automatic}
        refused: {type: string, description: A configuration that failed on this member}
        trial: {type: string, description: The operation whose change is still on trial on this node}
        trial_failed: {type: boolean, description: "That change has failed, on this node or another"}
    Session:
      type: object
      required: [actor, role, login]
      properties:
        actor: {type: string, description: "As in the event list, such as token:alice"}
        role: {type: string, enum: [read, operate, admin]}
        login: {type: boolean, description: Authenticated by a token}
    SessionRequest:
      example: {"token": "rt1_..."}
      type: object
      required: [token]
      properties:
        token: {type: string}
    Alert:
      type: object
      description: |
        `critical` (shown in red) means lost production or double signing, `warning` reduced redundancy, and `info` a
        notice. The severity is one level lower while a problem is new and may be transient, or if an operator caused it
        with a restart or stop. `alarm.*` codes come from the event list. They are shown for as long as the member reports
        their cause, or for an hour if they have no lasting cause.
        [Messages of status](status.md#codes) lists the codes.
      required: [code, severity, since, text, link]
      properties:
        code: {type: string, description: More may be added}
        severity: {type: string, enum: [critical, warning, info]}
        member: {type: string, description: The affected member}
        subject: {type: string, description: "The affected backup, plan, producer or job. Together, `code`, `member` and `subject` identify an alert"}
        since: {type: string, description: "Start time, as known to the responding member"}
        text: {type: string}
        summary: {type: string, description: "The start of `text`, without the details."}
        hint: {type: string, description: A command to run}
        link: {type: string, description: "Link into the manual, relative to docs/"}
        cause: {type: string, description: "The code of another current alert, which explains this one"}
        command: {type: string, description: "The command that `text` advises. Read `text` before running it"}
    HostLoss:
      type: object
      description: "What the cluster would lack if one member's host died now."
      required: [member, risks]
      properties:
        member: {type: string}
        risks: {type: array, items: {$ref: "#/components/schemas/Risk"}}
    Risk:
      type: object
      required: [need, severity, text]
      properties:
        need: {type: string, description: "`majority`, `standby`, `chain`, `finalizer`, `ca`, `jobs`, `backups` or `notify`"}
        severity: {type: string, enum: [warning, info, unknown], description: "`warning` if production or a configured failover would stop"}
        text: {type: string}
    Round:
      type: object
      required: [version, schedule, window, window_first, window_first_at, producers, windows, due, signed, missed, last_24h, last_7d, last_30d]
      properties:
        version: {type: integer, format: int64, description: On-chain schedule version}
        schedule: {type: array, items: {type: string}, description: "Empty: not known yet"}
        window: {type: integer, format: int64, description: Current window number}
        window_first: {type: integer, format: int64}
        window_first_at: {type: string}
        producers: {type: array, items: {$ref: "#/components/schemas/ProducerRound"}, description: Your producers}
        windows: {type: array, items: {$ref: "#/components/schemas/Window"}, description: "Your finished windows, newest first"}
        due: {type: integer, description: Total over those windows}
        signed: {type: integer}
        missed: {type: integer}
        now: {$ref: "#/components/schemas/Turn"}
        next: {$ref: "#/components/schemas/Turn"}
        current: {$ref: "#/components/schemas/Window"}
        last_24h: {$ref: "#/components/schemas/Total"}
        last_7d: {$ref: "#/components/schemas/Total"}
        last_30d: {$ref: "#/components/schemas/Total"}
        hours: {type: array, items: {$ref: "#/components/schemas/Total"}, description: "Totals for each hour in which slots were due, newest first; only in GET /cluster/round"}
        uncounted:
          type: array
          description: Periods in which nobody counted your slots, newest first. The totals leave them out
          items: {$ref: "#/components/schemas/Uncounted"}
        yielded: {$ref: "#/components/schemas/Yielded"}
        counted_since: {type: string, description: "When this cluster began to count, if that is less than 30 days ago"}
        unconfirmed_since: {type: string, description: "Set while the cluster has lost the chain. Later blocks may exist only on your nodes"}
        confirmed_until: {type: string, description: "Time of your nodes' newest block that an outside API also has"}
    Turn:
      type: object
      description: "`now` is the current window, absent if the schedule is unknown. `next` is your next window, absent if you are not scheduled."
      required: [producer, first, first_at, seconds, ours]
      properties:
        producer: {type: string}
        first: {type: integer, format: int64}
        first_at: {type: string}
        seconds: {type: number, description: "Time until it starts; 0: started"}
        slot: {type: integer, minimum: 1, maximum: 12, description: Position in the current window}
        ours: {type: boolean}
    Total:
      type: object
      required: [due, signed, missed]
      properties:
        at: {type: string, description: The beginning of an hour}
        due: {type: integer}
        signed: {type: integer}
        missed: {type: integer}
    Uncounted:
      type: object
      required: [since]
      properties:
        since: {type: string}
        until: {type: string, description: "Absent: counting has not resumed"}
    SlotReport:
      type: object
      required: [cluster, producers, from, to, due, signed, missed, minor, days, outages, uncounted]
      properties:
        cluster: {type: string}
        producers: {type: array, items: {type: string}}
        from: {type: string, description: The first day}
        to: {type: string, description: The last day}
        due: {type: integer}
        signed: {type: integer}
        missed: {type: integer}
        minor: {type: integer, description: Missed slots that belong to no listed outage}
        percent: {type: number, description: "The share of signed slots, rounded down to three decimals; absent if none was due"}
        days: {type: array, description: "Each day up to today, oldest first", items: {$ref: "#/components/schemas/ReportDay"}}
        outages: {type: array, description: "Those that reach into the period, each whole, oldest first", items: {$ref: "#/components/schemas/Outage"}}
        uncounted: {type: array, description: "Times that the totals leave out, oldest first", items: {$ref: "#/components/schemas/Uncounted"}}
        counted_since: {type: string, description: When the totals begin; absent if that is before the period}
        missed_without_record: {type: boolean, description: Some slots were missed before the cluster kept outage records}
    ReportDay:
      type: object
      required: [date, due, signed, missed, minor]
      properties:
        date: {type: string}
        due: {type: integer}
        signed: {type: integer}
        missed: {type: integer}
        minor: {type: integer, description: Missed slots that belong to no listed outage}
        percent: {type: number, description: "The share of signed slots, rounded down to three decimals; absent if none was due"}
    Outage:
      type: object
      description: A run of missed slots with its root cause, or several runs with one cause.
      required: [since, first_slot, last_slot, missed, times, accounts, cause, text]
      properties:
        since: {type: string}
        until: {type: string, description: The end of the last missed slot; absent while the outage lasts}
        first_slot: {type: integer, format: int64}
        last_slot: {type: integer, format: int64}
        missed: {type: integer}
        times: {type: integer, description: "How often it recurred within ten minutes, the first time included"}
        accounts: {type: array, items: {type: string}}
        cause: {type: string, description: "A code, such as `chain_lost`, `failover` or `unknown`"}
        members: {type: array, description: Those that the cause is about, items: {type: string}}
        text: {type: string, description: The cause in words}
        detail: {type: string, description: "Such as nodeos' own words"}
        also: {type: array, description: "Its consequences, and what else held meanwhile, in words", items: {type: string}}
    ProducerRound:
      type: object
      required: [producer, state, in_schedule]
      properties:
        producer: {type: string}
        state: {type: string, enum: [unknown, producing, producing next, just produced, not producing]}
        in_schedule: {type: boolean}
    Window:
      type: object
      required: [producer, first, first_at, due, signed, missed]
      properties:
        producer: {type: string}
        first: {type: integer, format: int64}
        first_at: {type: string}
        due: {type: integer}
        signed: {type: integer}
        missed: {type: integer}
        slots: {type: string, pattern: '^[sm.]{12}$', description: "One character per slot: `s` signed, `m` missed, `.` unknown or upcoming"}
        provisional: {type: boolean, description: "The window will be counted again once it is irreversible"}
        counted_by: {type: string, description: "ID of the responding member, if this is that member's own count and the cluster has not stored it yet"}
        unconfirmed: {type: boolean, description: "Its blocks may exist only on your nodes"}
    Operation:
      type: object
      description: "Fields that do not apply are absent. The fields from `members` to `snapshot` describe rolling operations, and those from `repository` to `avoid` describe backup operations. The remaining fields show progress."
      required: [id, kind, by, outcome, steps, percent, message, started, seconds]
      properties:
        id: {type: string}
        kind: {type: string, enum: [handoff, restart, upgrade, rollout, backup, restore, verify, sweep, scan]}
        parent: {type: string, description: The operation that this handoff belongs to}
        from: {type: string, description: Handoffs only}
        to: {type: string}
        when: {type: string, enum: [safe, now]}
        by: {type: string, description: The member that took the request}
        actor: {type: string, description: The requester}
        outcome: {type: string, enum: [running, done, failed, canceled, expired]}
        reason: {type: string, description: "Why it ended or, if the leader is reachable, why it is waiting"}
        step: {type: string, description: "The current step, while the operation runs"}
        steps: {type: array, items: {$ref: "#/components/schemas/Step"}}
        percent: {type: integer, minimum: 0, maximum: 100, description: "Overall progress, frozen on failure"}
        message: {type: string, description: "One-line, human-readable status or result"}
        waits_for: {type: string, description: "What it waits for: another operation, a block, a feature or a row"}
        started: {type: string}
        ended: {type: string}
        deadline: {type: string, description: "Deadline of the current step"}
        seconds: {type: number, description: Elapsed time}
        members: {type: array, items: {type: string}, description: The affected members}
        limit: {type: string, description: "Time allowed per member from stop to healthy, or per backup step"}
        take_over: {type: boolean, description: The last member restarted takes over production}
        tag: {type: string, description: "Target version (this and following fields: upgrades only)"}
        sha256: {type: string}
        at_block: {type: integer, format: int64, description: "Starting head block, or the hard fork block"}
        feature: {type: string, description: "The protocol feature whose activation starts the upgrade"}
        row: {$ref: "#/components/schemas/TableRow"}
        hard_fork: {type: boolean}
        undo: {type: string, enum: [member, all], description: What is rolled back on failure}
        snapshot: {type: boolean, description: A chain snapshot before the first node is stopped}
        repository: {type: string, description: "This and following fields: backup operations only"}
        copies: {type: string, enum: [data, snapshot], description: Backup kind}
        backup: {type: string, description: "ID of the backup created, restored or verified"}
        member: {type: string, description: "The member running it (once chosen) or being restored"}
        keep: {type: string, description: "How long to keep the backup; absent: repository retention applies"}
        trial: {type: boolean, description: The verification starts a node on the backup}
        unknown: {type: boolean, description: The sweep also deletes uncataloged backups}
        auto: {type: boolean, description: The member requested this restore because its database is dirty}
        plan: {type: string, description: The plan that started it}
        avoid: {type: array, items: {type: string}, description: "Members that failed earlier and are therefore chosen last"}
        why: {type: string, description: Why this backup operation's member was chosen}
        done: {type: array, items: {type: string}, description: "Finished members, in order"}
        undone: {type: array, items: {type: string}, description: Members rolled back}
        fault: {type: string, description: Why the remaining members are skipped}
        way_back: {type: string, description: "After a failed upgrade: the command that rolls back the upgraded nodes"}
        canceling: {type: boolean, description: "The operation was canceled, and ends once the current member finishes or its node is back"}
    Step:
      type: object
      required: [name, assignee, since, seconds]
      properties:
        name: {type: string}
        assignee: {type: string, description: "Empty: the leader, or the members in parts"}
        since: {type: string}
        seconds: {type: number}
        parts: {type: array, items: {$ref: "#/components/schemas/Part"}, description: Per-member progress of a rolling or backup step}
    Part:
      type: object
      required: [member, percent]
      properties:
        member: {type: string}
        percent: {type: integer, minimum: 0, maximum: 100}
        text: {type: string, description: Progress or result}
        fault: {type: string, description: Why it failed}
        ended: {type: string}
    TableRow:
      type: object
      additionalProperties: false
      description: "A condition on a contract table. It is met when, in the first row at `key`, `field` equals `value`."
      required: [code, scope, table, key, field, value]
      properties:
        code: {type: string}
        scope: {type: string}
        table: {type: string}
        key: {type: string, description: "Empty: the first row"}
        field: {type: string}
        value: {type: string}
    Backup:
      type: object
      description: "Fields are absent until known. Only `done` backups can be restored."
      required: [id, kind, repository, state, created, seconds]
      properties:
        id: {type: string}
        kind: {type: string, enum: [data, snapshot]}
        repository: {type: string}
        state: {type: string, enum: [running, done, damaged, failed, expired], description: "done: stored, read back and committed; damaged: corrupt; failed, expired: removed by the next sweep"}
        member: {type: string, description: The source member}
        operation: {type: string, description: The operation that created it; absent if found in the repository}
        plan: {type: string}
        created: {type: string}
        ended: {type: string}
        seconds: {type: number, description: Elapsed time}
        chain_id: {type: string}
        first: {type: integer, format: int64, description: The first block in its blocks.log}
        head: {type: integer, format: int64}
        head_id: {type: string}
        head_at: {type: string}
        lib: {type: integer, format: int64, description: The last irreversible block}
        node_version: {type: string}
        files: {type: integer, format: int64}
        size: {type: integer, format: int64, description: Apparent file size in bytes}
        data: {type: integer, format: int64, description: Size without sparse holes}
        stored: {type: integer, format: int64, description: Bytes that it added to the repository}
        manifest: {type: string, description: SHA-256 of the stored manifest}
        expires: {type: string, description: "Absent: repository retention applies"}
        pinned: {type: boolean, description: It does not expire}
        verified: {type: string, description: Last successful verification}
        trial: {type: boolean, description: That verification also started a node}
        suspect: {type: boolean, description: "The backup may share damaged data with another backup, and has not been verified since"}
        fault: {type: string, description: "Why it failed, or what is damaged"}
        why: {type: string, description: Why it expired}
    BackupSet:
      type: object
      required: [index, backup]
      properties:
        index: {type: integer, format: int64}
        backup: {$ref: "#/components/schemas/Backup"}
    BackupStanding:
      type: object
      required: [repository, kind, age_seconds, good, stored]
      properties:
        repository: {type: string}
        kind: {type: string, enum: [data, snapshot]}
        last: {type: string, description: ID of the newest valid backup}
        last_at: {type: string, description: Its completion time}
        age_seconds: {type: number, description: "Its age; -1: no backup"}
        verified: {type: string, description: Last successful verification of a valid backup}
        good: {type: integer, description: Number of backups that are neither damaged nor suspect}
        suspect: {type: integer, description: Number of backups that may share the damage of another}
        stored: {type: integer, format: int64, description: "Bytes that this kind takes in the repository, including what it shares with removed backups"}
        running: {type: array, items: {type: string}, description: "IDs of running backups"}
        damaged: {type: array, items: {type: string}, description: "IDs of damaged backups"}
        failed: {type: string, description: "Failed backup newer than the last valid one (ID)"}
        fault: {type: string, description: Why it failed}
        operation: {type: string, description: The failed backup's operation}
    Plan:
      type: object
      required: [id, action, repository, missed, tries, disabled, count, skipped]
      properties:
        accept_downtime: {type: boolean, description: "Allow stopping a node that no other node can cover for"}
        id: {type: string}
        action: {type: string, enum: [backup, verify, sweep, handoff]}
        kind: {type: string, enum: [data, snapshot], description: Backups only}
        repository: {type: string}
        member: {type: string, description: "Member that runs it; absent: any fit member"}
        keep: {type: string, description: "How long to keep the backup; absent: repository retention applies"}
        trial: {type: boolean}
        unknown: {type: boolean}
        limit: {type: string, description: Time limit per step}
        every: {type: string, description: "Exactly one of every, cron and blocks is set"}
        cron: {type: string, description: "Five fields, UTC"}
        blocks: {type: integer, format: int64}
        jitter: {type: string, description: Each run is delayed by a varying amount up to this}
        blackout: {type: string, description: "No run starts this close to your windows, if the schedule leaves room"}
        missed: {type: string, enum: [catch up, skip], description: "Whether to skip missed runs (default) or catch up with a single run"}
        late: {type: string, description: "Delay before a run counts as missed; absent: until the next is due"}
        tries: {type: integer, description: The maximum number of times a failed run is retried}
        disabled: {type: boolean}
        due: {type: string, description: Next run}
        due_block: {type: integer, format: int64}
        fired: {type: string, description: Last run}
        operation: {type: string, description: The last run's operation}
        outcome: {type: string, enum: [running, done, failed, canceled, expired], description: Its outcome; absent if no longer recorded}
        reason: {type: string}
        try: {type: integer, description: Retries of the last run}
        count: {type: integer, format: int64, description: Number of runs}
        skipped: {type: integer, format: int64}
        why: {type: string, description: Why the last run was skipped}
        waits: {type: string, description: "Why a due run is waiting, or when it retries (needs a reachable leader)"}
        actor: {type: string, description: Who made or changed it}
        to: {type: string, description: "Target of a handoff; absent: the best standby at that time"}
        when: {type: string, enum: [safe, now], description: Handoffs only}
    PlanSet:
      type: object
      required: [index, plan]
      properties:
        monthly_download: {type: integer, format: int64, description: "Estimated bytes that a verify plan reads in 30 days; omitted: unknown"}
        index: {type: integer, format: int64}
        plan: {$ref: "#/components/schemas/Plan"}
        difference: {type: string, description: "A line for each setting that a replacement has dropped, changed or added"}
    JobList:
      type: object
      required: [jobs, refused]
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/Job"}, description: "By name"}
        refused: {type: array, items: {$ref: "#/components/schemas/RefusedJobFile"}, description: "By member"}
    RefusedJobFile:
      type: object
      required: [member, file, problem]
      properties:
        member: {type: string}
        file: {type: string}
        problem: {type: string}
    Job:
      type: object
      required: [id, kind, status, disabled, schedule, definition, from_file, counts, failures, results, items, items_size]
      properties:
        id: {type: string}
        kind: {type: string, enum: [action, command, worker]}
        status: {type: string, enum: [running, waiting, idle, finished, disabled, orphaned], description: "`waiting`: a run is due, queued or has begun, but no attempt is running. `orphaned`: no member has its file any more"}
        disabled: {type: boolean, description: "True even while its last run is still in progress"}
        schedule: {type: string, description: "In words, such as \"every 1m\""}
        definition: {$ref: "#/components/schemas/JobDefinition"}
        actor: {type: string, description: "Who added it through the API"}
        from_file: {type: boolean}
        members: {type: array, items: {type: string}, description: "Members that have the version of the job's file that is in effect"}
        outdated: {type: array, items: {type: string}, description: "Members that have another version of the file"}
        unconfined: {type: array, items: {$ref: "#/components/schemas/UnconfinedMember"}, description: "Members on which the job's program can read the manager's keys"}
        refused: {type: array, items: {$ref: "#/components/schemas/RefusedJobFile"}, description: "Refused job files with this name"}
        next: {type: string, description: "Time of the next run, if it is known"}
        next_block: {type: integer, format: int64}
        waits: {type: string, description: "Why work that is due has not started"}
        queued: {type: integer, description: "Events and requests that wait for a run"}
        dropped: {type: array, items: {$ref: "#/components/schemas/DroppedFirings"}, description: "Newest first"}
        firing: {$ref: "#/components/schemas/JobFiring"}
        cursor: {type: integer, format: int64, description: "Every block of the range up to this one is done"}
        state: {nullable: true, description: "Any JSON, from the last report that had one. Omitted for the role `read`"}
        counts: {$ref: "#/components/schemas/JobCounts"}
        failures: {type: integer, description: "Failed runs since the last success"}
        succeeded: {type: string, description: "When the last successful run ended"}
        results: {type: array, items: {$ref: "#/components/schemas/JobResult"}, description: "Newest first"}
        items: {type: integer}
        items_size: {type: integer, format: int64, description: "Total size of the job's items in bytes"}
    JobDefinition:
      type: object
      description: "The part of a job's definition that all members know, with the defaults filled in. The field names are the keys of the job file. A program and its arguments are known only to the members that have the file."
      required: [catch_up, holder, timeout, retries, backoff, program]
      properties:
        every: {type: string}
        cron: {type: string}
        timezone: {type: string}
        after: {type: string}
        every_blocks: {type: integer, format: int64}
        at_block: {type: integer, format: int64}
        on: {type: string}
        follows: {type: string}
        jitter: {type: string}
        late: {type: string}
        catch_up: {type: boolean}
        member: {type: string}
        holder: {type: boolean}
        timeout: {type: string}
        stall: {type: string}
        retries: {type: integer}
        backoff: {type: string}
        space: {type: integer, format: int64}
        program: {type: boolean, description: "True if the job file names a program"}
        action: {$ref: "#/components/schemas/JobAction"}
        needs: {type: string, description: "The ability that a worker must have"}
        params: {nullable: true, description: "Any JSON, passed to each attempt. Omitted for the role `read`"}
        range: {$ref: "#/components/schemas/JobRange"}
        keep: {type: string, description: "Default lifetime of an item; omitted: forever"}
        removes: {type: boolean}
        more_actions: {type: array, items: {$ref: "#/components/schemas/JobAction"}, description: "The actions after `action`, in the same transaction"}
    JobAction:
      type: object
      required: [account, name, permission, key_file]
      properties:
        account: {type: string}
        name: {type: string}
        permission: {type: string, description: "Actor@permission"}
        key_file: {type: string}
        data: {nullable: true, description: "Any JSON; omitted if a program supplies the data"}
        not_yet: {type: array, items: {type: string}}
        cosigners: {type: array, items: {$ref: "#/components/schemas/JobSigner"}, description: "Additional permissions that authorize the action"}
    JobSigner:
      type: object
      required: [permission, key_file]
      properties:
        permission: {type: string, description: "Actor@permission"}
        key_file: {type: string}
    JobRange:
      type: object
      required: [piece, parallel]
      properties:
        from: {type: integer, format: int64, description: "Omitted: the last irreversible block at the first run"}
        to: {type: integer, format: int64, description: "Last block; omitted if the job follows the chain"}
        piece: {type: integer, format: int64}
        parallel: {type: integer}
    UnconfinedMember:
      type: object
      required: [member, reason]
      properties:
        member: {type: string}
        reason: {type: string}
    JobCounts:
      type: object
      required: [done, failed, skipped, dropped]
      properties:
        done: {type: integer, format: int64}
        failed: {type: integer, format: int64, description: "Runs that failed or ended with an unknown outcome"}
        skipped: {type: integer, format: int64, description: "Runs that were skipped or canceled"}
        dropped: {type: integer, format: int64, description: "Events dropped because the queue was full"}
    JobFiring:
      type: object
      required: [number, trigger, started, attempts, running]
      properties:
        number: {type: integer, format: int64, description: "0 for the removal of an item"}
        trigger: {type: string, enum: [schedule, event, manual, redo, remove]}
        subject: {type: string, description: "The event's subject, or the item's name, which is `***` for the role `read`"}
        due: {type: string, description: "When the run was due or requested"}
        started: {type: string}
        from: {type: integer, format: int64}
        to: {type: integer, format: int64}
        attempts: {type: integer, description: "Attempts started so far"}
        running: {type: array, items: {$ref: "#/components/schemas/JobAttempt"}}
        retry: {type: string, description: "Time of the next attempt, during a pause"}
        message: {type: string, description: "The last message or error"}
        later: {type: boolean, description: "The attempts so far have asked to be repeated later, and none has failed"}
        transaction: {type: string, description: "ID of the transaction that was signed and is not irreversible yet"}
        expires: {type: string, description: "When that transaction expires"}
        doubt: {type: string, description: "Why its action may have taken effect without a record; the run waits to be settled"}
        span: {$ref: "#/components/schemas/JobSpan"}
    JobSpan:
      type: object
      description: "The time and the blocks in which an action may have taken effect. An unknown end is omitted"
      required: [until]
      properties:
        since: {type: string}
        until: {type: string}
        from: {type: integer, format: int64}
        to: {type: integer, format: int64}
    DroppedFirings:
      type: object
      description: "Runs that never started, because the queue was full or the job had to wait"
      required: [due, count]
      properties:
        due: {type: string, description: "When the first of them was due"}
        block: {type: integer, format: int64, description: "Its due block, or the block of the followed job's result"}
        count: {type: integer, format: int64}
    JobAttempt:
      type: object
      required: [id, started, advanced]
      properties:
        id: {type: integer, format: int64}
        member: {type: string}
        worker: {type: string}
        started: {type: string}
        advanced: {type: string, description: "Time of the attempt's start or last progress"}
        progress: {type: integer, format: int64}
        from: {type: integer, format: int64, description: "First block of this attempt's part of the range"}
        to: {type: integer, format: int64}
        cursor: {type: integer, format: int64}
    JobResult:
      type: object
      required: [firing, trigger, outcome, attempts, ended, took_ms]
      properties:
        firing: {type: integer, format: int64}
        trigger: {type: string, enum: [schedule, event, manual, redo, remove]}
        request: {type: integer, format: int64, description: "The `request` that a run or redo returned, or the index of the event that started the run"}
        outcome: {type: string, enum: [done, failed, skipped, canceled, unknown, unneeded]}
        runner: {type: string, description: "The member or worker of the last attempt"}
        attempts: {type: integer}
        ended: {type: string}
        took_ms: {type: integer, format: int64}
        block: {type: integer, format: int64, description: "The block that contains the action's transaction, or the last block of the range"}
        message: {type: string, description: "The last message, the error, or the ID of an action's transaction"}
    JobRequest:
      example: {"id": "index", "toml": "every = \"1h\"\n[worker]\nneeds = \"indexer\"\n"}
      type: object
      additionalProperties: false
      required: [id, toml]
      properties:
        id: {type: string}
        toml: {type: string, description: "The text of a job file"}
    JobPatchRequest:
      example: {"disabled": true}
      type: object
      additionalProperties: false
      properties:
        disabled: {type: boolean}
    JobSet:
      type: object
      required: [index, job]
      properties:
        index: {type: integer, format: int64}
        job: {$ref: "#/components/schemas/Job"}
        warning: {type: string, description: "Set if the chain refuses the job's action now, for a possibly temporary reason"}
        difference: {type: string, description: "A line for each setting that a replacement has dropped, changed or added"}
    SettleRequest:
      example: {"firing": 12, "done": true}
      type: object
      additionalProperties: false
      required: [firing, done]
      properties:
        firing: {type: integer, format: int64}
        done: {type: boolean, description: "Whether its action has taken effect"}
    RedoRequest:
      example: {"from": 1000, "to": 1999}
      type: object
      additionalProperties: false
      required: [from, to]
      properties:
        from: {type: integer, format: int64}
        to: {type: integer, format: int64}
    JobRun:
      type: object
      description: "`result` is absent unless the run ended during the wait. It can report a failure as well as a success."
      required: [job, request]
      properties:
        job: {type: string}
        request: {type: integer, format: int64, description: "Identifies the run among the results"}
        result: {$ref: "#/components/schemas/JobResult"}
    JobItem:
      type: object
      required: [place, size, created]
      properties:
        place: {type: string, description: "Where the item is: a path in the job's folder on `member`, or any other text, such as a URL. `***` for the role `read`"}
        member: {type: string, description: "Omitted: it is not a file on a member"}
        size: {type: integer, format: int64}
        from: {type: integer, format: int64}
        to: {type: integer, format: int64}
        created: {type: string}
        expires: {type: string, description: "Omitted: never"}
        failures: {type: integer, description: "Failed removals"}
        problem: {type: string}
    LogPage:
      type: object
      required: [lines, next, newest, gap]
      properties:
        lines: {type: array, items: {$ref: "#/components/schemas/LogLine"}}
        next: {type: integer, format: int64, description: "The parameter `after` for the next page"}
        newest: {type: integer, format: int64, description: "More pages follow until `next` reaches this value"}
        gap: {type: boolean, description: "Lines after `after` were already discarded"}
        omitted:
          type: object
          description: "Older lines than these; only in a page without `after`"
          properties:
            more: {type: integer, description: "Matching lines that `last` cut off"}
            before: {type: string, description: "Lines before this time are no longer kept"}
    LogLine:
      type: object
      required: [id, at, level, source, message, fields]
      properties:
        id: {type: integer, format: int64}
        at: {type: string}
        level: {type: string}
        source: {type: string}
        message: {type: string}
        fields: {type: string, description: "`key=value` pairs"}
        output: {type: string, description: "What a hook, a sidecar or a webhook printed. It may contain secrets"}
    SupportFile:
      type: object
      required: [name, text]
      properties:
        name: {type: string}
        text: {type: string}
        problem: {type: string, description: "Why there is no text"}
    JobLog:
      type: object
      required: [member, firing, attempt, text]
      properties:
        member: {type: string}
        firing: {type: integer, format: int64, description: "0 for the removal of an item"}
        attempt: {type: integer, format: int64, description: "0 if `problem` is set"}
        text: {type: string, description: "The output exactly as the program wrote it, so it may contain control characters"}
        problem: {type: string, description: "Why this member's output is unknown"}
    JobSummary:
      type: object
      required: [total, running, failing, disabled, refused_files]
      properties:
        total: {type: integer}
        running: {type: integer, description: "Jobs with a running attempt"}
        failing: {type: array, items: {type: string}, description: "Enabled jobs that have not succeeded since a failed run"}
        disabled: {type: array, items: {type: string}, description: "Disabled jobs, sorted by name"}
        refused_files: {type: integer, description: "Number of refused job files, over all members"}
    Reader:
      type: object
      description: A block number of 0 means that there is no such block yet. In the states `starting` and `unknown`, the numbers mean nothing.
      required:
        [member, state, replaying, restarts, head, head_id, head_time, final, first, last_bundled, last_uploaded, store, spool, backlog_bytes, listen,
         tls, streams, counters]
      properties:
        member: {type: string}
        state: {type: string, enum: [starting, running, stopping, finished, stopped, failed, unknown], description: "finished: the stop block is uploaded; stopped: it will be started again; failed: it needs an operator"}
        error: {type: string, description: "Why the state is failed, stopped or unknown"}
        hint: {type: string}
        held: {type: string, enum: [backlog, spool, failure, stop_block], description: "Why the manager keeps the node stopped"}
        replaying: {type: boolean, description: "The node replays blocks to fill a gap"}
        restarts: {type: integer, format: int64, description: "Restarts of the reader's process since the manager started"}
        token_ids: {type: array, items: {type: string}, description: "The tokens of its clients in the last 8 days"}
        needs_node_restart: {type: boolean, description: "Lines were lost; reading resumes when the manager has restarted the node"}
        head: {type: integer, format: int64, description: "The newest block that clients can get"}
        head_id: {type: string}
        head_time: {type: string}
        final: {type: integer, format: int64}
        first: {type: integer, format: int64, description: "The oldest block that clients can get"}
        start_block: {type: integer, format: int64, description: "As configured"}
        stop_block: {type: integer, format: int64, description: "As configured"}
        last_bundled: {type: integer, format: int64, description: "The last block of the newest bundle"}
        last_uploaded: {type: integer, format: int64, description: "The last block of the newest bundle in the store"}
        store: {type: string, description: "URL, with secrets masked"}
        store_error: {type: string, description: "Error of the last store access, until one succeeds"}
        spool: {$ref: "#/components/schemas/ReaderSpool"}
        conflicts: {type: array, items: {type: string}, description: "Files in the store whose blocks differ from this reader's"}
        backlog_bytes: {type: integer, format: int64, description: "Bytes of deep-mind output that nodeos has written and the reader has not read yet"}
        gaps: {type: array, items: {$ref: "#/components/schemas/BlockRange"}, description: "Oldest first"}
        advice: {type: string, enum: [no_console, one_blocks], description: "A setting that should be changed"}
        fill_error: {type: string, description: "Error of the last attempt to fill a gap from other readers"}
        conflict_count: {type: integer, description: "The number of conflicting files; conflicts lists only some of them"}
        first_conflict: {type: string, description: "The name of one file in conflicts"}
        unchecked: {type: array, items: {$ref: "#/components/schemas/BlockRange"}, description: "Blocks whose bundles have not been seen in the store yet"}
        listen: {type: string, description: "The gRPC address; empty while it does not listen"}
        listen_error: {type: string, description: "Why the reader cannot listen; it keeps reading, and tries again"}
        tls: {type: boolean}
        streams: {type: integer, description: "Open gRPC streams"}
        counters: {$ref: "#/components/schemas/ReaderCounters"}
    ReaderSpool:
      type: object
      description: "The files that are waiting for upload."
      required: [files, bytes, age_seconds]
      properties:
        files: {type: integer}
        bytes: {type: integer, format: int64}
        age_seconds: {type: number, description: "Age of the oldest file"}
    BlockRange:
      type: object
      required: [from, to]
      properties:
        from: {type: integer, format: int64}
        to: {type: integer, format: int64, description: "Last block, inclusive"}
    ReaderCounters:
      type: object
      description: "Counts since the reader's process started."
      required: [lines, bytes, blocks, uploads, upload_failures, streams, streams_refused, sent_blocks, sent_bytes]
      properties:
        lines: {type: integer, format: int64, description: "Deep-mind lines read"}
        bytes: {type: integer, format: int64, description: "Bytes of deep-mind output read"}
        blocks: {type: integer, format: int64, description: "Blocks decoded, including repeats and abandoned forks"}
        uploads: {type: integer, format: int64}
        upload_failures: {type: integer, format: int64}
        streams: {type: integer, format: int64, description: "gRPC streams opened"}
        streams_refused: {type: integer, format: int64, description: "gRPC streams refused because of a limit"}
        sent_blocks: {type: integer, format: int64}
        sent_bytes: {type: integer, format: int64}
    ReaderSummary:
      type: object
      description: A reader as gossip shows it; see Reader. A member that is not alive has the state `unknown`.
      required: [state, head, final, last_uploaded, spool_seconds, conflicts, missing_blocks, streams]
      properties:
        state: {type: string, enum: [starting, running, stopping, finished, stopped, failed, unknown]}
        error: {type: string, description: "The reader's error, possibly shortened"}
        held: {type: string, enum: [backlog, spool, failure, stop_block]}
        replaying: {type: boolean}
        head: {type: integer, format: int64}
        final: {type: integer, format: int64}
        last_uploaded: {type: integer, format: int64}
        spool_seconds: {type: number, description: "Age of the oldest file that is waiting for upload"}
        conflicts: {type: integer}
        first_conflict: {type: string}
        unchecked: {type: boolean, description: "A part of the store has not been listed yet"}
        missing_blocks: {type: integer, format: int64, description: "Number of blocks in all gaps"}
        streams: {type: integer}
        listen_failed: {type: boolean}
        advice: {type: string}
        start_block: {type: integer, format: int64}
        stop_block: {type: integer, format: int64}
    RemoteWorker:
      type: object
      required: [name, can, actor, via, seen, working]
      properties:
        name: {type: string}
        can: {type: array, items: {type: string}}
        actor: {type: string, description: "The worker's token"}
        via: {type: string, description: "The member that the worker asked"}
        seen: {type: string, description: "When the worker was last seen; updated about once a minute while it asks for work"}
        working: {type: array, items: {type: string}, description: "The jobs of its running attempts"}
    ClaimRequest:
      example: {"worker": "w1", "can": ["indexer"]}
      type: object
      additionalProperties: false
      required: [worker, can]
      properties:
        worker: {type: string, description: "The worker's name, which must be unique"}
        can: {type: array, items: {type: string}, description: "The worker's abilities; it gets work from jobs that need one of them"}
    ReportRequest:
      example: {"job": "index", "attempt": 812, "order": 1, "final": true}
      type: object
      description: "Set at most one of `final`, `later` and `error`; each of them ends the attempt. A report without optional fields is a heartbeat."
      additionalProperties: false
      required: [job, attempt, order]
      properties:
        job: {type: string}
        attempt: {type: integer, format: int64}
        order: {type: integer, format: int64, description: "1 for the attempt's first report, then 2, 3, ..."}
        cursor: {type: integer, format: int64, description: "The last finished block"}
        state: {nullable: true, description: "Any JSON, up to 1 KiB, passed to the next attempt"}
        progress: {type: integer, format: int64, description: "Any number that grows while the work advances"}
        items: {type: array, items: {$ref: "#/components/schemas/WorkItem"}, description: "Up to 20"}
        message: {type: string}
        final: {type: boolean, description: "The work is done; with blocks, the cursor must have reached `to`"}
        later: {type: boolean, description: "Try again later, without raising an alarm or using up a retry"}
        error: {type: string, description: "Why the attempt failed"}
    Reported:
      type: object
      required: [order, ended]
      properties:
        order: {type: integer, format: int64}
        ended: {type: boolean, description: "The report has ended its attempt"}
    Work:
      type: object
      description: "One attempt. A command reads the same object from stdin."
      required: [job, firing, attempt, trigger, due, timeout_ms]
      properties:
        job: {type: string}
        firing: {type: integer, format: int64, description: "Number of the run, the same for all its attempts; 0 for the removal of an item"}
        attempt: {type: integer, format: int64, description: "Never reused; a higher one replaces a lower one"}
        trigger: {type: string, enum: [schedule, event, manual, redo, remove]}
        due: {type: string}
        timeout_ms: {type: integer, format: int64}
        silence_ms: {type: integer, format: int64, description: "A worker that sends no report for this long is replaced"}
        block: {type: integer, format: int64, description: "The due block, if the schedule has one"}
        event: {$ref: "#/components/schemas/WorkEvent"}
        from: {type: integer, format: int64, description: "First block to process; `to` is the last"}
        to: {type: integer, format: int64}
        remove: {$ref: "#/components/schemas/WorkItem"}
        params: {nullable: true, description: "Any JSON, from the job's definition"}
        state: {nullable: true, description: "Any JSON, from the last report that had one"}
        space: {type: integer, format: int64, description: "Free bytes that the work needs"}
        node: {type: string, description: "For a command: the URL of its member's chain API"}
    WorkEvent:
      type: object
      required: [kind, subject]
      properties:
        kind: {type: string}
        subject: {type: string}
    WorkItem:
      type: object
      description: "Something that an attempt has produced. A worker sets `place`; `path` is for commands."
      properties:
        path: {type: string, description: "A command's file, relative to its working directory"}
        place: {type: string, description: "Any other location, such as a URL"}
        size: {type: integer, format: int64}
        from: {type: integer, format: int64}
        to: {type: integer, format: int64}
        expires: {type: string, description: "RFC 3339; default: after the job's keep time"}
    BlockLookup:
      type: object
      required: [member, calls]
      properties:
        estimate: {type: integer, format: int64, description: "On request, in place of `block`: the number at a future time, if no slot is missed"}
        block: {$ref: "#/components/schemas/ChainBlock"}
        at: {type: string, description: "The time that was asked for"}
        gap: {$ref: "#/components/schemas/BlockGap"}
        member: {type: string, description: "The member whose node was asked"}
        calls: {type: integer, description: "Number of requests made to that node"}
    ChainBlock:
      type: object
      required: [num, id, time, slot, producer, irreversible]
      properties:
        num: {type: integer, format: int64}
        id: {type: string}
        time: {type: string}
        slot: {type: integer, format: int64}
        producer: {type: string}
        irreversible: {type: boolean, description: "If false, a fork may still replace the block"}
    BlockGap:
      type: object
      required: [missed_slots, next]
      properties:
        missed_slots: {type: integer, format: int64}
        next: {$ref: "#/components/schemas/ChainBlock"}
    Event:
      type: object
      required: [index, at, kind, by, subject, text]
      properties:
        index: {type: integer, format: int64, description: Index of its log entry}
        at: {type: string}
        kind: {type: string, description: "Such as lease.granted, operation.done, alarm.doubled"}
        by: {type: string, description: The member that proposed it}
        actor: {type: string, description: The requester; absent for automatic actions}
        subject: {type: string}
        text: {type: string}
        since: {type: string, description: Start of an event with a duration}
        until: {type: string, description: End of that event}
        outage: {$ref: "#/components/schemas/Outage"}
    TimelineEntry:
      type: object
      required: [at, text, incident, members]
      properties:
        at: {type: string, description: When it began}
        text: {type: string}
        incident: {type: boolean, description: False for a planned change}
        members: {type: array, items: {type: string}, description: The current members that it concerns}
        operation: {type: string, description: "ID of the entry's operation; absent once the cluster no longer stores that operation"}
        actor: {type: string, description: The requester; absent for automatic actions}
    Gap:
      type: object
      required: [after, oldest]
      properties:
        after: {type: string, description: ID of the last event that the client has}
        oldest: {type: integer, format: int64, description: "Index of the oldest event that is still kept"}
    RaftStatus:
      type: object
      required: [id, state, term, leader, leader_address, last_index, commit_index, applied_index, last_contact_ms, peers, log_bytes, snapshots, stalled, elections, group]
      properties:
        id: {type: string}
        state: {type: string, enum: [leader, follower, candidate, shutdown]}
        term: {type: integer, format: int64}
        leader: {type: string}
        leader_address: {type: string}
        last_index: {type: integer, format: int64}
        commit_index: {type: integer, format: int64}
        applied_index: {type: integer, format: int64}
        last_contact_ms: {type: integer, format: int64, description: "Time since leader contact; 0 on the leader, -1 if never"}
        peers: {type: array, items: {$ref: "#/components/schemas/RaftPeer"}}
        log_bytes: {type: integer, format: int64, description: Size of the raft directory}
        snapshots: {type: array, items: {$ref: "#/components/schemas/Snapshot"}}
        stalled: {type: boolean, description: The disk does not answer}
        elections: {type: integer, format: int64, description: Elections won since this manager started}
        group: {type: string, description: ID of the raft group}
    RaftPeer:
      type: object
      required: [id, address, suffrage, alive, applied_index]
      properties:
        id: {type: string}
        address: {type: string}
        suffrage: {type: string, enum: [voter, nonvoter, staging]}
        trouble: {type: string, description: Why the last contact failed; absent if alive or unknown}
        rejects_gossip: {type: boolean, description: "Its gossip port is reachable, but refuses this member, as with another cluster name or gossip key"}
        alive: {type: boolean}
        applied_index: {type: integer, format: int64}
    Snapshot:
      type: object
      description: A raft snapshot on disk
      required: [id, index, term, bytes]
      properties:
        id: {type: string}
        index: {type: integer, format: int64}
        term: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
    RaftAll:
      type: object
      required: [member]
      properties:
        member: {type: string}
        error: {type: string, description: Why there is no answer}
        raft: {$ref: "#/components/schemas/RaftStatus"}
    Version:
      type: object
      required: [version, go, entry_version]
      properties:
        version: {type: string}
        go: {type: string}
        entry_version: {type: integer}

    HandoffRequest:
      example: {"to": "m2"}
      type: object
      additionalProperties: false
      properties:
        to: {type: string, description: "ID of a member; empty: the best fit standby"}
        when: {type: string, enum: ["", safe, now], default: safe}
        at: {type: string, description: "Start time, RFC 3339; empty: at once"}
        queue: {type: string, description: "Time to wait for a conflicting operation, 1s to 1h; empty: fail immediately"}
        give_up_block: {type: integer, format: int64, description: "Number of the block that is given up, as the refusal names it"}
    RestartRequest:
      example: {"rolling": true}
      type: object
      additionalProperties: false
      description: "Set either `member` or `rolling`."
      properties:
        accept_downtime: {type: boolean, description: "Allow stopping a node that no other node can cover for"}
        member: {type: string, description: Member ID}
        rolling: {type: boolean, description: "All members that have a node, one after another"}
        limit: {type: string, description: "Time per member from stop to healthy, 1s to 1h; empty: as configured"}
        queue: {type: string, description: "Time to wait for a conflicting operation, 1s to 1h; empty: fail immediately"}
    UpgradeRequest:
      example: {"tag": "v1.2.2"}
      type: object
      additionalProperties: false
      required: [tag]
      properties:
        accept_downtime: {type: boolean, description: "Allow stopping a node that no other node can cover for"}
        tag: {type: string, pattern: '^[0-9A-Za-z][0-9A-Za-z._+-]{0,63}$', description: The version's directory name}
        sha256: {type: string, pattern: '^([0-9a-fA-F]{64})?$', description: "Checksum of the download; empty: from the release's checksum file"}
        at_block: {type: integer, format: int64, minimum: 0, maximum: 4294967295, description: "Start at this head block; 0: immediately"}
        feature: {type: string, description: "Start when this protocol feature (digest or name) is activated"}
        row: {allOf: [{$ref: "#/components/schemas/TableRow"}], nullable: true, description: "Start when this row matches; requires code, table and field"}
        hard_fork: {type: boolean, description: "Switch all nodes together at `at_block`"}
        undo: {type: string, enum: ["", member, all], default: member, description: "On failure, roll back that `member` (default) or `all` upgraded members"}
        snapshot: {type: boolean, description: Take a chain snapshot before the first node is stopped}
        members: {type: array, items: {type: string}, nullable: true, description: "Empty: all members that have a node"}
        limit: {type: string, description: "As for a restart"}
        queue: {type: string, description: "As for a restart, up to 720h"}
    RolloutRequest:
      example: {"queue": "10m"}
      type: object
      additionalProperties: false
      properties:
        accept_downtime: {type: boolean, description: "Allow stopping a node that no other node can cover for"}
        limit: {type: string, description: "As for a restart"}
        queue: {type: string, description: "As for a restart"}
    BackupRequest:
      example: {"kind": "snapshot"}
      type: object
      additionalProperties: false
      required: [kind]
      properties:
        accept_downtime: {type: boolean, description: "Allow stopping a node that no other node can cover for"}
        kind: {type: string, enum: [data, snapshot]}
        member: {type: string, description: "Member ID; default: the least needed standby"}
        repository: {type: string, description: "Name of a repository in config.toml; empty: the default repository"}
        keep: {type: string, description: "Backup lifetime, such as 30d, up to 3650d; empty: repository retention applies"}
        limit: {type: string, description: "Time per step, 1s to 7d (24h while a node is stopped); empty: as configured"}
        queue: {type: string, description: "Time to wait for a conflicting operation, 1s to 720h; empty: fail immediately"}
    ConfiguredPeers:
      type: object
      description: The `p2p-peer-address` entries of a member's node; absent for a witness, and if the member has not reported them
      required: [groups]
      properties:
        groups: {type: array, items: {$ref: "#/components/schemas/PeerGroup"}, description: "One for each state that a peer is in, worst first"}
    PeerGroup:
      type: object
      description: The configured peers that are in one state
      required: [state, addresses]
      properties:
        state: {type: string, enum: [down, unstable, unknown, connecting, connected, self]}
        addresses: {type: array, items: {type: string}, description: "As configured, sorted"}
        omitted: {type: integer, description: How many more there are; a member reports up to 50 for each state}
    MemberBackup:
      type: object
      description: Where a member can store and read backups; absent if it has reported no repository
      required: [repositories]
      properties:
        repositories: {type: array, items: {type: string}, description: Their names}
    NodeHistory:
      type: object
      description: The state history, traces or full block log that a node keeps; absent if it keeps none. Only the restore of a snapshot from `fits_from` to `fits_to` leaves them intact.
      required: [keeps, fits_from, fits_to, loss]
      properties:
        keeps: {type: array, items: {type: string, enum: [full block log, state history, traces]}}
        fits_from: {type: integer, description: "Block number; 0 if no snapshot fits"}
        fits_to: {type: integer, description: "Block number; 0 if no snapshot fits"}
        loss: {type: string, description: What any other restore does}
    RestoreRequest:
      example: {"member": "m2"}
      type: object
      additionalProperties: false
      required: [member]
      properties:
        member: {type: string, description: The member to restore}
        accept_history_loss: {type: boolean, description: "Allow a backup that does not match the node's block log or state history, and so shortens them"}
        replace_history: {type: boolean, description: "Set the node's block log and state history aside even if the backup matches them, to leave a wrong fork"}
        limit: {type: string, description: "Time per step, 1s to 7d (24h while a node is stopped); empty: as configured"}
        queue: {type: string, description: "Time to wait for a conflicting operation, 1s to 720h; empty: fail immediately"}
    SnapshotRestoreRequest:
      example: {"snapshot": "https://snapshots.example.org/latest.bin.zst"}
      type: object
      additionalProperties: false
      required: [snapshot]
      properties:
        snapshot: {type: string, description: "A URL, or an absolute path on the member's host. The file may be compressed, or a .tar"}
        sha256: {type: string, description: "Checksum of the file before it is unpacked; required for an http:// URL of another host"}
        accept_downtime: {type: boolean, description: "Allow stopping the cluster's only node while it produces"}
        accept_history_loss: {type: boolean, description: "Allow a snapshot that does not match the node's block log or state history, and so shortens them"}
        replace_history: {type: boolean, description: "Set the node's block log and state history aside even if the snapshot matches them, to leave a wrong fork"}
        limit: {type: string, description: "Time per step, 1s to 7d (24h while a node is stopped); empty: as configured"}
        queue: {type: string, description: "Time to wait for a conflicting operation, 1s to 720h; empty: fail immediately"}
    VerifyRequest:
      example: {"trial": true}
      type: object
      additionalProperties: false
      properties:
        member: {type: string, description: "The member that runs it; empty: the least needed standby"}
        trial: {type: boolean, description: Start a node on it in a scratch directory}
        limit: {type: string, description: "Time per step, 1s to 7d (24h while a node is stopped); empty: as configured"}
        queue: {type: string, description: "Time to wait for a conflicting operation, 1s to 720h; empty: fail immediately"}
    SweepRequest:
      example: {"repository": "default"}
      type: object
      additionalProperties: false
      properties:
        repository: {type: string, description: "Name of a repository in config.toml; empty: the default repository"}
        member: {type: string, description: "The member that runs it; empty: the least needed standby"}
        unknown: {type: boolean, description: Also delete uncataloged backups; requires admin}
        limit: {type: string, description: "Time per step, 1s to 7d (24h while a node is stopped); empty: as configured"}
        queue: {type: string, description: "Time to wait for a conflicting operation, 1s to 720h; empty: fail immediately"}
    ScanRequest:
      example: {"repository": "default"}
      type: object
      additionalProperties: false
      properties:
        repository: {type: string, description: "Name of a repository in config.toml; empty: the default repository"}
        member: {type: string, description: "The member that runs it; empty: the least needed standby"}
        limit: {type: string, description: "Time per step, 1s to 7d (24h while a node is stopped); empty: as configured"}
        queue: {type: string, description: "Time to wait for a conflicting operation, 1s to 720h; empty: fail immediately"}
    BackupPatchRequest:
      example: {"pinned": true}
      type: object
      additionalProperties: false
      minProperties: 1
      properties:
        pinned: {type: boolean, nullable: true, description: "A pinned backup does not expire; unpinning requires `admin`"}
        expires: {type: string, nullable: true, description: "A time or duration, such as 30d; empty: repository retention applies"}
    PlanRequest:
      example: {"id": "snapshots", "kind": "snapshot", "every": "6h"}
      type: object
      additionalProperties: false
      required: [id]
      properties:
        accept_downtime: {type: boolean, description: "Allow stopping a node that no other node can cover for"}
        id: {type: string, pattern: '^[a-z0-9][a-z0-9-]{0,63}$'}
        action: {type: string, enum: ["", backup, verify, sweep], default: backup}
        kind: {type: string, enum: ["", data, snapshot], description: Required for backups}
        repository: {type: string, description: "Name of a repository in config.toml; empty: the default repository"}
        member: {type: string, description: "Empty: any fit member"}
        keep: {type: string, description: "Backup lifetime, such as 30d, up to 3650d; empty: repository retention applies"}
        trial: {type: boolean, description: Verifications only}
        unknown: {type: boolean, description: Sweeps only; requires admin}
        limit: {type: string, description: "Time per step, 1s to 7d (24h while a node is stopped); empty: as configured"}
        every: {type: string, description: "Such as 6h or 7d; at least 10m for data backups. Set one of `every`, `cron` and `blocks`"}
        cron: {type: string, maxLength: 128, description: "Five fields, UTC, such as 30 3 * * *"}
        blocks: {type: integer, format: int64, minimum: 0, maximum: 4294967295, description: Number of blocks between runs; at least 1200 for data backups}
        jitter: {type: string, description: "Such as 10m, up to 24h"}
        blackout: {type: string, description: "Such as 30s, up to 1h"}
        missed: {type: string, enum: ["", catch up, skip], default: skip}
        late: {type: string, description: "Such as 1h; empty: until the next run is due"}
        tries: {type: integer, minimum: 0, maximum: 16, description: "Retries of a failed run; omitted: one, only on another member"}
        disabled: {type: boolean}
    PlanPatchRequest:
      example: {"every": "12h"}
      type: object
      additionalProperties: false
      minProperties: 1
      properties:
        kind: {type: string, enum: [data, snapshot], nullable: true}
        repository: {type: string, description: "Name of a repository in config.toml; empty: the default repository", nullable: true}
        member: {type: string, description: "Empty: any fit member", nullable: true}
        keep: {type: string, description: "Backup lifetime, such as 30d, up to 3650d; empty: repository retention applies", nullable: true}
        trial: {type: boolean, description: Verifications only, nullable: true}
        unknown: {type: boolean, description: Sweeps only; requires admin, nullable: true}
        limit: {type: string, description: "Time per step, 1s to 7d (24h while a node is stopped); empty: as configured", nullable: true}
        every: {type: string, description: "Such as 6h or 7d; at least 10m for data backups. Set one of `every`, `cron` and `blocks`", nullable: true}
        cron: {type: string, maxLength: 128, description: "Five fields, UTC, such as 30 3 * * *", nullable: true}
        blocks: {type: integer, format: int64, minimum: 0, maximum: 4294967295, description: Number of blocks between runs; at least 1200 for data backups, nullable: true}
        jitter: {type: string, description: "Such as 10m, up to 24h", nullable: true}
        blackout: {type: string, description: "Such as 30s, up to 1h", nullable: true}
        missed: {type: string, enum: ["", catch up, skip], default: skip, nullable: true}
        late: {type: string, description: "Such as 1h; empty: until the next run is due", nullable: true}
        tries: {type: integer, minimum: 0, maximum: 16, nullable: true}
        disabled: {type: boolean, nullable: true}
        accept_downtime: {type: boolean, description: "Allow stopping a node that no other node can cover for", nullable: true}
    Started:
      type: object
      required: [operation]
      properties:
        operation: {type: string, description: "ID of the operation; empty: it begins later"}
        details: {$ref: "#/components/schemas/Operation"}
        plan: {type: string, description: ID of the plan that begins it later}
        warning: {type: string, description: Set if the operation restarts a full relay}
    TakeoverRequest:
      example: {}
      type: object
      additionalProperties: false
      properties:
        give_up_block: {type: integer, format: int64, description: "Number of the block that is given up, as the refusal names it"}
    TakenOver:
      type: object
      required: [index, lease]
      properties:
        index: {type: integer, format: int64}
        lease: {$ref: "#/components/schemas/Lease"}
    YieldRequest:
      example: {"reason": "back to the old host"}
      type: object
      additionalProperties: false
      properties:
        reason: {type: string, description: "Recorded in the event list"}
    YieldedTo:
      type: object
      required: [index, from, from_at, next_at]
      properties:
        index: {type: integer, format: int64}
        from: {type: integer, format: int64, description: The first slot that the other node may sign}
        from_at: {type: string}
        next_at: {type: string, description: "Time of your first slot at or after `from`; empty if the schedule is unknown"}
    MaintenanceRequest:
      example: {"on": true, "member": "m2", "for": "2h"}
      type: object
      additionalProperties: false
      required: ["on"]
      properties:
        "on": {type: boolean}
        member: {type: string, description: "ID of a member; empty: the whole cluster"}
        for: {type: string, description: "Duration of the maintenance, 1m to 720h; empty: until turned off"}
    MaintenanceSet:
      type: object
      required: [index, "on", member]
      properties:
        index: {type: integer, format: int64}
        "on": {type: boolean}
        member: {type: string}
        until: {type: string, description: When it ends automatically}
        warning: {type: string, description: "Set if stopping the member would lose the quorum"}
    TransferRequest:
      example: {"to": "m2"}
      type: object
      additionalProperties: false
      properties:
        to: {type: string, description: "ID of the new leader; empty: the most up-to-date member"}
    LeaderMoved:
      type: object
      required: [leader, term]
      properties:
        leader: {type: string}
        term: {type: integer, format: int64}
        note: {type: string, description: Why the leadership will move again}
    ClusterConfig:
      type: object
      required: [cluster, chain_id, producers, slots, fixed_lease, maintenance, overlay, pending, waiting, take_over]
      properties:
        cluster: {type: string}
        chain_id: {type: string}
        producers: {type: array, items: {type: string}}
        slots: {type: integer, format: int64, description: "The limit of the reserve, or the length of a fixed lease"}
        fixed_lease: {type: boolean, description: "The lease always reaches `slots` ahead, so a crash of the holder costs about that many slots"}
        maintenance: {type: boolean}
        overlay: {type: string, description: config.ini lines that override every node's template; below `admin` only harmless values and no comments}
        template_lists: {type: array, items: {type: string}, description: "The entries of lists in the answering member's template that an overlay could replace; omitted: unknown"}
        pending: {type: boolean, description: An overlay rollout is due or running}
        waiting: {type: array, items: {type: string}, description: Members awaiting a configuration rollout}
        take_over: {type: boolean, description: "After a rollout, the last member restarted takes over, unless production moved in the last 5 s"}
        rollout: {$ref: "#/components/schemas/Rollout"}
    Rollout:
      type: object
      description: "Whether the nodes run their intended configurations."
      required: [state, revision]
      properties:
        state: {type: string, enum: [applied, due, running, blocked, failed], description: "`due`: a rollout will start automatically; `blocked`: a rollout is needed, but will not start automatically"}
        reason: {type: string, description: Why a node does not have its configuration yet}
        operation: {type: string, description: The rollout that is running or has failed}
        revision: {type: integer, format: int64, description: Grows with each change of the overlay}
        discarded: {type: string, description: "ID of the failed rollout that caused the previous overlay to be restored; absent once another overlay is set"}
        discarded_revision: {type: integer, format: int64, description: "The overlay revision that was discarded"}
    ConfigRequest:
      example: {"overlay": "chain-state-db-size-mb = 65536\n"}
      type: object
      additionalProperties: false
      minProperties: 1
      properties:
        chain_id: {type: string, nullable: true, description: "Binds the cluster to another chain; at least one member's node must be on that chain"}
        producers: {type: array, items: {type: string}, nullable: true, description: The full list of your producers}
        slots: {type: integer, format: int64, minimum: 0, nullable: true, description: "1 to 14, and longer than the worst election"}
        fixed_lease: {type: boolean, nullable: true, description: "If `true`, the lease always reaches `slots` ahead"}
        overlay: {type: string, maxLength: 8192, nullable: true, description: "config.ini lines, excluding keys and settings that Roundtable manages; empty: none"}
        take_over: {type: boolean, nullable: true}
        overlay_revision: {type: integer, format: int64, minimum: 0, nullable: true, description: "With `overlay`: the revision that you have edited. If another has been stored since, the request is refused"}
    Overlay:
      type: object
      required: [revision, overlay]
      properties:
        revision: {type: integer, format: int64}
        overlay: {type: string}
        at: {type: string, description: "When it was stored; absent if unknown"}
        actor: {type: string}
    NodeState:
      type: object
      required: [member, node]
      properties:
        member: {type: string}
        node: {type: string, description: "`stopped` or `running`"}
    ConfigSet:
      type: object
      required: [index, config]
      properties:
        index: {type: integer, format: int64}
        config: {$ref: "#/components/schemas/ClusterConfig"}
        warning: {type: string, description: "Names the lines that a new overlay has dropped"}
        difference: {type: string, description: "A line for each setting that a replacement has dropped, changed or added"}
    MemberRequest:
      example: {"priority": 10}
      type: object
      additionalProperties: false
      minProperties: 1
      properties:
        priority: {type: integer, nullable: true}
        nofailover: {type: boolean, nullable: true}
        maintenance: {type: boolean, nullable: true}
        voter: {type: boolean, nullable: true, description: "`false` revokes the member's vote, `true` restores it; requires `admin`"}
    MemberSet:
      type: object
      required: [index, member]
      properties:
        index: {type: integer, format: int64}
        member: {$ref: "#/components/schemas/Member"}
    Removed:
      type: object
      required: [index, id]
      properties:
        index: {type: integer, format: int64}
        id: {type: string}
    IsRunning:
      type: object
      required: [is_running]
      properties:
        is_running: {type: boolean}
    FinalizerReset:
      type: object
      required: [keys]
      properties:
        keys: {type: array, items: {type: string}}
    InviteRequest:
      example: {"id": "m4"}
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: {type: string, pattern: '^[a-zA-Z0-9][a-zA-Z0-9._-]{0,62}$', description: New member's ID; never reuse it for another machine}
        ttl: {type: string, description: "How long the invite lasts, 1m to 168h; default 1h"}
    Invited:
      type: object
      required: [id, join, expires]
      properties:
        id: {type: string}
        join: {type: string, description: "For roundtable init --join; a secret"}
        expires: {type: string}
        confirm: {type: string, description: "Command to run on another member's host to give the new member its vote. Absent if the invite was made on such a host, because the new member then gets its vote automatically"}
    Token:
      type: object
      required: [id, name, role, created, expires, actor]
      properties:
        id: {type: string}
        name: {type: string, description: "Appears in the event list as token:NAME"}
        role: {type: string, enum: [read, operate, admin, worker]}
        created: {type: string}
        expires: {type: string, description: "Empty: never"}
        actor: {type: string, description: Who made it}
    TokenRequest:
      example: {"name": "prometheus", "role": "read"}
      type: object
      additionalProperties: false
      required: [name, role]
      properties:
        name: {type: string, pattern: '^[a-zA-Z0-9][a-zA-Z0-9._-]{0,62}$'}
        role: {type: string, enum: [read, operate, admin, worker]}
        ttl: {type: string, description: "Lifetime, such as 90d, at least 1m; empty: unlimited"}
    NewToken:
      type: object
      required: [id, name, role, token, expires]
      properties:
        id: {type: string}
        name: {type: string}
        role: {type: string, enum: [read, operate, admin, worker]}
        token: {type: string, description: The secret; shown only once}
        expires: {type: string, description: "Empty: never"}
    JoinRequest:
      example: {"id": "m4", "invite": "rti1_...", "csr": "-----BEGIN CERTIFICATE REQUEST-----..."}
      type: object
      additionalProperties: false
      required: [id, invite, csr]
      properties:
        no_producer: {type: boolean, description: "The host is public-facing, so a producing cluster refuses it"}
        id: {type: string}
        invite: {type: string, description: "The text of the invite"}
        csr: {type: string, description: A certificate request as PEM}
    Joined:
      type: object
      required: [id, cluster, producers, certificate, ca, gossip_key, join, p2p]
      properties:
        id: {type: string}
        cluster: {type: string}
        producers: {type: array, items: {type: string}}
        certificate: {type: string, description: "The chain, as PEM"}
        ca: {type: string, description: "Trusted CAs, as PEM"}
        gossip_key: {type: string, description: A secret}
        join: {type: array, items: {type: string}, description: Gossip addresses}
        p2p: {type: array, items: {type: string}, description: "P2p addresses of the members' nodes"}
    CertificateRequest:
      example: {"csr": "-----BEGIN CERTIFICATE REQUEST-----..."}
      type: object
      additionalProperties: false
      required: [csr]
      properties:
        csr: {type: string, description: A certificate request as PEM}
    Certificate:
      type: object
      required: [certificate, ca]
      properties:
        certificate: {type: string, description: "The chain, as PEM"}
        ca: {type: string, description: "Trusted CAs, as PEM"}
