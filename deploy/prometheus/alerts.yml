# Alerts on a Roundtable cluster. critical: wake somebody, production is lost or the promise is broken. warning: look at it
# in working hours, the next failure would be felt. Each has its row in the manual, which the package installs to
# /usr/share/doc/roundtable on every member. If you publish the folder docs somewhere, make the links clickable:
#   sed -i 's|file:///usr/share/doc/roundtable|https://wiki.example.org/roundtable|' alerts.yml
groups:
  - name: roundtable-promise
    rules:
      - alert: DoubleSigned
        expr: max by (cluster) (max_over_time(roundtable_slots_doubled_total[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: 'A slot of {{ $labels.cluster }} was signed twice, or outside the cluster'
          description: 'A member saw {{ $value }} of your producer''s blocks that this cluster did not sign, or signed differently. Another node has the producer key: stop it now. Members that saw the blocks have sealed their gates. roundtable history lists the blocks.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-doublesigned
      - alert: GateSealed
        expr: roundtable_gate_sealed == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }}: the gate of {{ $labels.instance }} is closed until it is restarted'
          description: 'This manager has stopped signing: it saw a block that it did not sign, or its clock jumped. Find the cause with roundtable status before you restart it.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-gatesealed

  - name: roundtable-production
    rules:
      # A cluster without a producer is known by roundtable_nodes_serving, also for a day after all its members are gone.
      - alert: NobodyServes
        expr: >-
          max by (cluster) (roundtable_nodes_serving or 0 * last_over_time(roundtable_nodes_serving[1d])) == 0
          unless on (cluster) roundtable_alerts{code="none_serving", severity="info"}
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: 'No node of {{ $labels.cluster }} serves'
          description: 'No relay is synced and in service, or no member is reachable. Run roundtable status.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
      - alert: NobodySigns
        expr: cluster:roundtable_lease_held:max == 0 unless on (cluster) last_over_time(roundtable_nodes_serving[1d])
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: 'No node signs for {{ $labels.cluster }}'
          description: 'No member holds the lease for the current slot, or no member is reachable. Run roundtable status.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nobodysigns
      - alert: SlotsMissed
        expr: |
          max by (cluster) (increase(roundtable_slots_missed_total[10m])) > 24.5
          and on (cluster) roundtable_alerts{code="slots_missed", severity="critical"} > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }} keeps missing slots'
          description: '{{ $value | printf "%.0f" }} slots were missed in 10 minutes, more than one failover costs. roundtable round shows the slots, roundtable history the cause.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-slotsmissed
      - alert: SlotsMissed
        expr: |
          max by (cluster) (increase(roundtable_slots_missed_total[10m])) > 0.5
          and on (cluster) roundtable_alerts{code="slots_missed", severity!="info"} > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }} missed slots'
          description: '{{ $value | printf "%.0f" }} slots were missed in 10 minutes. A failover usually costs about one. roundtable history shows what happened.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-slotsmissed
      - alert: SlotsNotCounted
        expr: min by (cluster) (roundtable_slots_uncounted_seconds) > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: 'Nobody counts the slots of {{ $labels.cluster }}'
          description: 'No member has counted them for {{ $value | humanizeDuration }}, so the number of missed slots is unknown. roundtable status shows whether the quorum or the nodes are lost.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-slotsnotcounted
      - alert: LeaseFlapping
        expr: max by (cluster) (sum by (cluster, instance) (increase(roundtable_lease_changes_total{kind=~"grant|transfer"}[10m]))) > 6.5
        labels: {severity: warning}
        annotations:
          summary: 'The lease of {{ $labels.cluster }} is flapping'
          description: 'The holder changed {{ $value | printf "%.0f" }} times in 10 minutes. roundtable history gives each reason. Possible causes are a signer that no member can reach, and hosts that stall.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-leaseflapping
      - alert: NoFitStandby
        expr: >-
          cluster:roundtable_standbys_fit:max < 1 unless on (cluster)
          (roundtable_node_standstill == 1 unless on (cluster) roundtable_alerts{code="no_standby", severity="warning"})
          unless on (cluster) last_over_time(roundtable_nodes_serving[1d])
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }} has no fit standby'
          description: 'If the holder fails now, production stops. roundtable status has the reason for each standby.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nofitstandby
      - alert: FailoverOff
        expr: max by (cluster) (roundtable_failover_off or roundtable_maintenance) == 1 unless on (cluster) last_over_time(roundtable_nodes_serving[1d])
        labels: {severity: warning}
        annotations:
          summary: 'Automatic failover of {{ $labels.cluster }} is OFF'
          description: 'The cluster is in maintenance, or every standby is excluded. If the holder fails, production stops until you act. roundtable status names the setting.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-failoveroff
      - alert: MaintenanceForgotten
        expr: max by (cluster) (roundtable_maintenance) == 1 or max by (cluster, id) (roundtable_member_maintenance) == 1
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: 'Maintenance of {{ $labels.cluster }} {{ $labels.id }} is still on'
          description: 'A cluster in maintenance does not replace a failed holder, and a member in maintenance does not take over. If the work is done, run roundtable maintenance off.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-maintenanceforgotten

  - name: roundtable-gate
    rules:
      - alert: GateSlow
        # We sign a few dozen blocks in 5 minutes: one slow signature alone would be one in a hundred.
        expr: >-
          instance:roundtable_gate_sign_seconds:p99_5m > 0.1
          and sum by (cluster, instance) (increase(roundtable_gate_sign_seconds_bucket{le="+Inf"}[5m]))
          - sum by (cluster, instance) (increase(roundtable_gate_sign_seconds_bucket{le="0.1"}[5m])) > 3.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: signing on {{ $labels.instance }} is slow'
          description: 'The p99 signing time is {{ $value | humanizeDuration }}. At signer.timeout or 0.4 s, the slot is lost and the holder gives up the lease. Check the signer''s load, network and hardware.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-gateslow
      - alert: GateRefusals
        expr: sum by (cluster, instance) (increase(roundtable_gate_refused_total{reason!="client_gone"}[5m])) > 10.5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the gate of {{ $labels.instance }} refuses to sign'
          description: '{{ $value | printf "%.0f" }} signing requests were refused in 5 minutes. See roundtable_gate_refused_total by reason, and the manager''s log. signer_error means the signer failed; bad_request means a client other than nodeos is using the socket.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-gaterefusals

  - name: roundtable-members
    rules:
      - alert: ScrapeDown
        expr: up{job=~"roundtable(@.+)?"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: Prometheus gets no metrics from {{ $labels.instance }}'
          description: 'The manager is down, cannot be reached, or refuses the token. curl its /health/live; the targets page of Prometheus has the error.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-scrapedown
      - alert: ClusterLabelShared
        expr: count by (cluster) (count by (cluster, job) (up{job=~"roundtable(@.+)?"})) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Several clusters have the label {{ $labels.cluster }}'
          description: 'The rules take them for one cluster, so a healthy one hides an outage of the other. Give the targets of each scrape job their own label cluster.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-clusterlabelshared
      - alert: MemberDown
        expr: avg by (cluster, id) (roundtable_member_up) < 0.5
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.id }} of {{ $labels.cluster }} is down'
          description: 'Most members cannot reach it. Check its host, network and manager log.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-memberdown
      - alert: NoQuorumMargin
        expr: cluster:roundtable_quorum_margin:max < 1 and max by (cluster) (count by (cluster, instance) (roundtable_member_up)) > 1 unless on (cluster) last_over_time(roundtable_nodes_serving[1d])
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'One more failure will stop {{ $labels.cluster }}'
          description: 'The cluster has no spare voter (failure tolerance: {{ $value }}). Bring the missing members back, or replace them. A two-member cluster needs a witness.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-noquorummargin
      - alert: NoLeader
        expr: max by (cluster) (roundtable_raft_leader_known) == 0 unless on (cluster) last_over_time(roundtable_nodes_serving[1d])
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }} has no leader'
          description: 'The cluster has lost quorum. No changes are possible, and the holder stops signing when its lease expires. If the majority is permanently lost, see roundtable recover.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-noleader
      - alert: LeaderFlapping
        # A leader that holds the lease passes the leadership on. So a handoff may take one election, and a lost leader two.
        expr: >-
          sum by (cluster) (increase(roundtable_raft_elections_total[10m]))
          - (max by (cluster) (increase(roundtable_lease_changes_total{kind="transfer"}[10m]))
          or 0 * max by (cluster) (roundtable_raft_elections_total)) > 6.5
        labels: {severity: warning}
        annotations:
          summary: 'The leader of {{ $labels.cluster }} changes too often'
          description: '{{ $value | printf "%.0f" }} elections in 10 minutes that no handoff explains. Check the members for network, disk or CPU stalls, or raise raft.heartbeat and raft.election.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-leaderflapping
      - alert: DiskStall
        expr: roundtable_raft_disk_stall == 1 or increase(roundtable_raft_canary_errors_total[5m]) > 0.5
        for: 5s
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the disk of {{ $labels.instance }} is not responding'
          description: 'Writes to the manager''s home hang or fail, so it has given up its roles. Check whether the disk is full, faulty or overloaded.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-diskstall
      - alert: ClockOff
        expr: max by (cluster, id) (abs(roundtable_clock_offset_seconds)) > 0.25
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: 'The clock of {{ $labels.id }} of {{ $labels.cluster }} is off'
          description: 'It differs from the members'' median by {{ $value | humanizeDuration }}. Beyond 0.5 s it cannot be holder or leader. Fix its time synchronization; slew the clock, do not step it.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-clockoff
      - alert: ManagerCrashLoop
        expr: changes(process_start_time_seconds{job=~"roundtable(@.+)?"}[15m]) > 2
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the manager on {{ $labels.instance }} keeps restarting'
          description: '{{ $value }} starts in 15 minutes. Check its log and the service manager''s log.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-managercrashloop

  - name: roundtable-node
    rules:
      - alert: NodeDown
        # The alerts of readers cover a node that is held on purpose, or that replays a gap.
        expr: roundtable_node_up == 0 unless on (cluster, instance) (roundtable_reader_node_held == 1 or roundtable_reader_replaying == 1 or roundtable_node_standstill == 1)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: nodeos on {{ $labels.instance }} is down'
          description: 'nodeos has stopped or its API is not responding, as during a replay. Check roundtable_node_state and the manager''s log.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nodedown
      - alert: NodeCrashLoop
        expr: increase(roundtable_node_restarts_total[15m]) > 2.5 or roundtable_node_state{state="failed"} == 1
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: nodeos on {{ $labels.instance }} keeps crashing'
          description: 'It restarted several times in 15 minutes, or keeps failing to start. Search the manager''s log for "node ended".'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nodecrashloop
      - alert: NodeBehind
        expr: roundtable_node_lag > 10 and roundtable_node_up == 1 unless on (cluster, instance) (roundtable_reader_replaying == 1 or roundtable_node_standstill == 1)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the node of {{ $labels.instance }} is behind'
          description: 'Its head is {{ $value }} slots behind the best member''s, so it cannot take over. Check its peers, disk and CPU.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nodebehind
      - alert: FinalityStands
        expr: max by (cluster) (roundtable_node_lib) <= max by (cluster) (roundtable_node_lib offset 1m)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Finality has stalled for {{ $labels.cluster }}'
          description: 'The last irreversible block has not advanced on any node for two minutes, which makes producers pause. roundtable status shows whether your finalizer is missing.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-finalitystands
      - alert: StateDatabaseFull
        expr: nodeos_db_size_info_bytes{metric="free"} / on (cluster, instance) nodeos_db_size_info_bytes{metric="size"} < 0.1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the state database of the node of {{ $labels.instance }} is nearly full'
          description: '{{ $value | humanizePercentage }} of it is free; nodeos stops when it is full. Raise chain-state-db-size-mb in the config template and restart the nodes one by one.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-statedatabasefull
      - alert: DiskFull
        expr: >-
          roundtable_node_disk_bytes{metric="left"} / on (cluster, instance, dir) roundtable_node_disk_bytes{metric="size"} < 0.05
          or predict_linear(roundtable_node_disk_bytes{metric="left"}[6h], 604800) < 0 and roundtable_node_disk_bytes{metric="left"} offset 3h
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: a disk of the node of {{ $labels.instance }} is nearly full'
          description: '{{ $labels.dir }}: nodeos stops when it reaches its disk threshold. Free some space. Shortly before that, Roundtable deletes its old snapshots there and moves production to a member with free space.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-diskfull
      - alert: UnknownNodeosLines
        expr: increase(roundtable_node_log_unknown_total[15m]) > 20.5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the node of {{ $labels.instance }} writes log lines in an unknown format'
          description: '{{ $value | printf "%.0f" }} log lines in 15 minutes could not be parsed; they are in the manager''s log. A nodeos upgrade may have changed the format. Otherwise a peer may be forging lines.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-unknownnodeoslines

  - name: roundtable-operations
    rules:
      - alert: OperationFailed
        expr: max by (cluster, kind, outcome) (increase(roundtable_operations_total{kind=~"restart|upgrade|rollout",outcome=~"failed|expired"}[15m])) > 0.5
        labels: {severity: warning}
        annotations:
          summary: 'A {{ $labels.kind }} of {{ $labels.cluster }} has {{ $labels.outcome }}'
          description: 'Production continues. The operation has stopped, possibly after changing some members. roundtable operations shows which, and why.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-operationfailed
      - alert: OperationLong
        expr: max by (cluster, kind) (roundtable_operation_age_seconds{kind=~"handoff|restart|upgrade|rollout"}) > 3600 or max by (cluster, kind) (roundtable_operation_age_seconds) > 12 * 3600
        labels: {severity: warning}
        annotations:
          summary: 'A {{ $labels.kind }} of {{ $labels.cluster }} has been running for {{ $value | humanizeDuration }}'
          description: 'Time spent queued or waiting for a block is not counted. Usual causes are a long sync or a slow backup link. Other operations that stop a node must wait. roundtable operations --follow shows the current member.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-operationlong
      - alert: VersionsDiffer
        expr: count by (cluster) (count by (cluster, version) (roundtable_member_node_info)) > 1 or count by (cluster) (count by (cluster, version) (roundtable_build_info)) > 1
        for: 24h
        labels: {severity: warning}
        annotations:
          summary: 'The members of {{ $labels.cluster }} run different versions'
          description: 'Their nodeos or Roundtable versions have differed for over a day: an upgrade is incomplete, or a member was rolled back. roundtable members lists the versions.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-versionsdiffer
      - alert: ConfigurationInvalid
        expr: min by (cluster, id) (roundtable_member_config_ok) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The configuration of {{ $labels.id }} of {{ $labels.cluster }} is invalid'
          description: 'The member keeps its previous configuration, but may not come back after a restart. roundtable status and roundtable config check name the problem.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-configurationinvalid
      - alert: ConfigurationWaits
        expr: max by (cluster, id) (roundtable_member_config_waits) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The node of {{ $labels.id }} of {{ $labels.cluster }} does not run its newest configuration'
          description: 'It waits for a rollout, or the configuration failed and was rolled back. roundtable members shows which; roundtable rollout applies it, or tries it again.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-configurationwaits

  # What is too old here is for a plan that comes every day and one that verifies every week: change it with them.
  - name: roundtable-backups
    rules:
      - alert: BackupOld
        expr: time() - max by (cluster, repository, kind) (roundtable_backup_last_success_timestamp_seconds) > 2 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The newest {{ $labels.kind }} backup of {{ $labels.cluster }} in {{ $labels.repository }} is too old'
          description: 'It was made {{ $value | humanizeDuration }} ago, or its plan has never produced one. Check roundtable plan list and roundtable operations.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-backupold
      - alert: BackupFailed
        expr: max by (cluster, kind, outcome) (increase(roundtable_operations_total{kind=~"backup|restore|verify|sweep|scan",outcome=~"failed|expired"}[15m])) > 0.5
        labels: {severity: warning}
        annotations:
          summary: 'A {{ $labels.kind }} of {{ $labels.cluster }} has {{ $labels.outcome }}'
          description: 'Production continues, and earlier backups are unaffected. roundtable operations shows the member and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-backupfailed
      - alert: BackupDamaged
        expr: max by (cluster, repository, kind) (roundtable_backups{state="damaged"}) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A {{ $labels.kind }} backup of {{ $labels.cluster }} in {{ $labels.repository }} is damaged'
          description: '{{ $value }} backups are damaged, and newer ones may share their data. Verify those, make a new backup, and check the store.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-backupdamaged
      - alert: CatalogueFull
        expr: sum by (cluster) (max by (cluster, repository, kind, state) (roundtable_backups{state=~"running|done|damaged"})) > 448
        labels: {severity: warning}
        annotations:
          summary: 'The list of backups of {{ $labels.cluster }} is nearly full'
          description: 'It holds {{ $value }} of 512 entries; backups fail when it is full. Free some with roundtable backup unpin or roundtable backup rm.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-cataloguefull
      - alert: PlanMissed
        expr: max by (cluster, plan) (increase(roundtable_plan_skipped_total[1h])) > 0.5 or time() - max by (cluster, plan) (roundtable_plan_due_timestamp_seconds) > 3600
        labels: {severity: warning}
        annotations:
          summary: 'Plan {{ $labels.plan }} of {{ $labels.cluster }} did not run on schedule'
          description: 'It was skipped, or is more than an hour overdue. roundtable plan show {{ $labels.plan }} gives the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-planmissed
      - alert: VerifyOld
        expr: (time() - max by (cluster, repository, kind) (roundtable_backup_last_verified_timestamp_seconds) > 14 * 86400) and max by (cluster, repository, kind) (roundtable_backups{state="done"}) > 0
        for: 24h
        labels: {severity: warning}
        annotations:
          summary: 'No {{ $labels.kind }} backup of {{ $labels.cluster }} in {{ $labels.repository }} was verified recently'
          description: 'None was verified in the last two weeks. Run roundtable backup verify ID --trial, or add a plan for it.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-verifyold

  - name: roundtable-jobs
    rules:
      - alert: JobFailing
        # A member that is cut off keeps its last value, so only those with a leader count.
        expr: max by (cluster, name) (roundtable_job_failing and on (cluster, instance) roundtable_raft_leader_known == 1) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Job {{ $labels.name }} of {{ $labels.cluster }} is failing'
          description: 'Production is not affected. roundtable job show {{ $labels.name }} gives the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-jobfailing
      - alert: JobNeedsAttention
        expr: max by (cluster, code) (roundtable_alerts{code=~"job_.+", code!="job_failing", severity="warning"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The jobs of {{ $labels.cluster }} have the alert {{ $labels.code }}'
          description: 'Production is not affected. roundtable status names the job and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-jobneedsattention
      - alert: ChainLost
        expr: max by (cluster) (roundtable_alerts{code="chain_lost"}) > 0
        labels: {severity: critical}
        annotations:
          summary: 'The nodes of {{ $labels.cluster }} have lost the chain'
          description: 'Our blocks may reach nobody. roundtable status names the likely cause.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-chainlost
      - alert: MemberDegraded
        expr: max by (cluster, code) (roundtable_alerts{code=~"log_stuck|rules_differ|producers_differ|snapshot_old|program_replaced", severity="warning"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'A member of {{ $labels.cluster }} has the alert {{ $labels.code }}'
          description: 'It could not fully replace another member, or come back from a crash. roundtable status names it and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-memberdegraded
      - alert: FeatureStopped
        expr: max by (cluster) (roundtable_alerts{code="feature_stopped"}) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A member of {{ $labels.cluster }} has stopped a feature after a panic'
          description: 'Production is not affected. roundtable status names the member, whose log has the stack.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-featurestopped
      - alert: LastResortSent
        expr: max by (cluster) (roundtable_alerts{code="last_resort_sent"}) > 0
        labels: {severity: critical}
        annotations:
          summary: 'The last resort of {{ $labels.cluster }} has sent unregprod'
          description: 'The producer missed too many rounds. Repair production, then send regproducer yourself.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-lastresortsent
      - alert: LastResortUnready
        expr: roundtable_last_resort_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the last resort of {{ $labels.instance }} is not ready'
          description: 'It has no usable outside API or key. roundtable status on that member gives the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-lastresortunready

  - name: roundtable-readers
    rules:
      - alert: ReaderDown
        expr: sum by (cluster, instance) (roundtable_reader_state{state=~"running|finished"}) == 0 or on (cluster, instance) increase(roundtable_reader_restarts_total[15m]) > 2.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the reader on {{ $labels.instance }} is down, or keeps restarting'
          description: 'Production is not affected, but its clients get no blocks. roundtable reader status has the error.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-readerdown
      - alert: ReaderGap
        expr: roundtable_reader_missing_blocks > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the reader on {{ $labels.instance }} lacks {{ $value }} blocks'
          description: 'No stream passes a gap. roundtable reader status shows it, and whether a replay is filling it.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-readergap
      - alert: ReaderUploadsLate
        expr: roundtable_reader_spool_age_seconds > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the reader on {{ $labels.instance }} cannot upload its files'
          description: 'The oldest has waited for {{ $value | humanizeDuration }}. Above reader.max_backlog, the node is stopped. roundtable reader status has the error of the store.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-readeruploadslate
      - alert: ReaderNeedsAttention
        expr: max by (cluster, code) (roundtable_alerts{code=~"reader_.+", code!~"reader_(down|gap|uploads_late)", severity="warning"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'A reader of {{ $labels.cluster }} has the alert {{ $labels.code }}'
          description: 'Production is not affected. roundtable status names the reader and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-readerneedsattention

  - name: roundtable-access
    rules:
      - alert: APIRefusals
        expr: sum by (cluster, instance) (increase(roundtable_api_refused_total[5m])) > 20.5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the API of {{ $labels.instance }} keeps rejecting requests'
          description: '{{ $value | printf "%.0f" }} requests were rejected in 5 minutes. roundtable_api_refused_total by reason distinguishes guessed or outdated tokens from rate limiting.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-apirefusals
      - alert: CertificateExpires
        expr: min by (cluster, instance, certificate) (roundtable_certificate_expiry_seconds) < 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }}: the {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within two days'
          description: 'It expires in {{ $value | humanizeDuration }}; the other members will then reject this one. Automatic renewal needs a reachable member with the CA key.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-certificateexpires
      - alert: CertificateExpires
        expr: min by (cluster, instance, certificate) (roundtable_certificate_expiry_seconds) < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the {{ $labels.certificate }} certificate of {{ $labels.instance }} was not renewed'
          description: 'It expires in {{ $value | humanizeDuration }} and should have been renewed a month before expiry. Check that a member with the CA key is up.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-certificateexpires

  # Every warning and critical alert of roundtable status, unless a rule above has fired for it.
  - name: roundtable-status
    rules:
      - alert: StatusAlert
        expr: >-
          max by (cluster, code) (roundtable_alerts{severity="critical"}) > 0 unless on (cluster, code)
          (roundtable_alert_rule and on (cluster, alertname) ALERTS{alertstate="firing", severity="critical"})
        for: 45s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }} reports {{ $labels.code }}'
          description: 'roundtable status has the details, and what to do.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-statusalert
      - alert: StatusAlert
        expr: >-
          max by (cluster, code) (roundtable_alerts{severity="warning"}) > 0 unless on (cluster, code)
          (roundtable_alert_rule and on (cluster, alertname) ALERTS{alertstate="firing"})
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }} reports {{ $labels.code }}'
          description: 'roundtable status has the details, and what to do.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-statusalert
