# Alerts for a Roundtable cluster. critical: page someone; production is lost or a safety guarantee is broken. warning:
# investigate during working hours; the next failure would hurt. Each alert has an entry in the manual, which the
# package installs to /usr/share/doc/roundtable on every member. If you publish the docs folder, make the links
# clickable:
#   sed -i 's|file:///usr/share/doc/roundtable|https://wiki.example.org/roundtable|' alerts.yml
groups:
  # These forward the alerts of roundtable status without re-evaluating them. What follows an "or" is a rate, or
  # something that a manager cannot report.
  - name: roundtable-status
    rules:
      # The warnings and critical alerts, with the id of the member that they are about. A member that is cut off sees
      # all others as dead, so its view counts only if nobody has a leader.
      - record: cluster_id:roundtable_alerts:max
        expr: >-
          max by (cluster, code, severity, id) (
            (roundtable_member_alerts{severity!="info"} or on (cluster, instance, code, severity)
            roundtable_alerts{severity!="info"}) > 0
            unless on (cluster, instance)
            (roundtable_raft_leader_known == 0 and on (cluster) roundtable_raft_leader_known == 1))
      # The same with the scrape target of that member, not of the one that reports the alert. A member that Prometheus
      # has not reached for a day has none.
      - record: instance:roundtable_alerts:max
        expr: >-
          cluster_id:roundtable_alerts:max * on (cluster, id) group_left (instance, job) topk by (cluster, id)
          (1, roundtable_member_info or on (cluster, id) last_over_time(roundtable_member_info[1d]))
          or on (cluster, id) cluster_id:roundtable_alerts:max
      - alert: DoubleSigned
        expr: >-
          max by (cluster) (cluster_id:roundtable_alerts:max{code=~"double_signed|alarm.doubled", severity="critical"})
          or max by (cluster) (max_over_time(roundtable_slots_doubled_total[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: 'A slot of {{ $labels.cluster }} was signed twice, or outside the cluster'
          description: 'A member saw blocks of your producer that this cluster did not sign, or signed differently. Another node has the producer key: stop it now. Members that saw the blocks have sealed their gates. roundtable history lists the blocks.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-doublesigned
      - alert: GateSealed
        expr: max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="gate_sealed", severity="critical"})
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }}: the gate of {{ $labels.id }} is closed until it is restarted'
          description: 'This manager has stopped signing: it saw a block that it did not sign, or its clock jumped. Find the cause with roundtable status before you restart it.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-gatesealed
      - alert: NobodyServes
        expr: >-
          max by (cluster) (cluster_id:roundtable_alerts:max{code="none_serving", severity="critical"})
          or (max by (cluster) (up{job=~"roundtable(@.+)?"}) == 0 and on (cluster) last_over_time(roundtable_nodes_serving[1d]))
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: 'No node of {{ $labels.cluster }} serves'
          description: 'No relay is synced and in service, or no member is reachable. Run roundtable status.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
      - alert: NobodySigns
        expr: >-
          max by (cluster) (cluster_id:roundtable_alerts:max{code="no_holder", severity="critical"})
          or (max by (cluster) (up{job=~"roundtable(@.+)?"}) == 0 unless on (cluster) last_over_time(roundtable_nodes_serving[1d]))
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: 'No member of {{ $labels.cluster }} may sign, or none answers'
          description: 'No member holds the lease for the current slot, or no member is reachable. Run roundtable status.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nobodysigns
      - alert: SlotsMissed
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="slots_missed", severity="critical"})
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }} is not producing'
          description: 'The chain lacks your blocks. roundtable status shows the cause, and roundtable round the slots.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-slotsmissed
      - alert: SlotsMissed
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="slots_missed"})
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }} missed slots'
          description: 'roundtable round shows the slots, and roundtable history the cause. A failover usually costs one or two.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-slotsmissed
      - alert: SlotsNotCounted
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="slots_not_counted", severity="critical"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'Nobody knows whether {{ $labels.cluster }} produces'
          description: 'Your slots were due, but no member sees the chain. roundtable status shows whether the nodes are down or cut off.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-slotsnotcounted
      - alert: SlotsNotCounted
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="slots_not_counted"})
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: 'Nobody counts the slots of {{ $labels.cluster }}'
          description: 'The number of missed slots is unknown. roundtable status shows whether the quorum or the nodes are lost.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-slotsnotcounted
      - alert: NoFitStandby
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="no_standby"})
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }} has no fit standby'
          description: 'If the holder fails now, production stops. roundtable status has the reason for each standby.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nofitstandby
      - alert: FailoverOff
        expr: >-
          max by (cluster) (cluster_id:roundtable_alerts:max{code="maintenance", id=""}) unless on (cluster) last_over_time(roundtable_nodes_serving[1d])
          or max by (cluster) (roundtable_failover_off or roundtable_maintenance) == 1
          unless on (cluster) last_over_time(roundtable_nodes_serving[1d])
        labels: {severity: warning}
        annotations:
          summary: 'Automatic failover of {{ $labels.cluster }} is OFF'
          description: 'The cluster is in maintenance, or every standby is excluded. If the holder fails, production stops until you act. roundtable status names the setting.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-failoveroff
      - alert: MemberDown
        expr: max by (cluster, id) (cluster_id:roundtable_alerts:max{code=~"holder_silent|member_down"})
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.id }} of {{ $labels.cluster }} is down'
          description: 'The others cannot reach it. Check its host, network and manager log.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-memberdown
      - alert: NoQuorumMargin
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code=~"no_quorum_margin|two_members"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'One more failure will stop {{ $labels.cluster }}'
          description: 'The cluster has no spare voter. Bring the missing members back, or replace them. A two-member cluster needs a witness.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-noquorummargin
      - alert: NoLeader
        expr: >-
          max by (cluster) (cluster_id:roundtable_alerts:max{code=~"histories_differ|no_leader|no_majority", severity="critical"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }} has no leader'
          description: 'The cluster has lost quorum. No changes are possible, and the holder stops signing when its lease expires. If the majority is permanently lost, see roundtable recover.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-noleader
      - alert: LeaderFlapping
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code=~"leader_flapping|members_far_apart"})
        labels: {severity: warning}
        annotations:
          summary: 'The leader of {{ $labels.cluster }} changes too often'
          description: 'Check the members for network, disk or CPU stalls. roundtable status says if they are too far apart for raft.heartbeat and raft.election.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-leaderflapping
      - alert: ManagerCrashLoop
        expr: >-
          max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="crash_loop"})
          and on (cluster) roundtable_alert_rule{alertname="ManagerCrashLoop"}
          or on (cluster, instance) changes(process_start_time_seconds{job=~"roundtable(@.+)?"}[15m]) > 2
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the manager of {{ or $labels.id $labels.instance }} keeps restarting'
          description: 'Check its log and the service manager''s log.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-managercrashloop
      - alert: NodeDown
        expr: >-
          max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="member_unfit"})
          unless on (cluster, id) (roundtable_member_info and on (cluster, instance) roundtable_node_up == 1)
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: nodeos of {{ $labels.id }} is down'
          description: 'nodeos has stopped or its API is not responding, as during a replay. Check roundtable_node_state and the manager''s log.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nodedown
      - alert: NodeBehind
        expr: >-
          max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code=~"node_stranded|node_without_blocks"})
          or max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="member_unfit"}) and on (cluster, id)
          (roundtable_member_info and on (cluster, instance) (roundtable_node_lag > 10 and roundtable_node_up == 1))
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the node of {{ $labels.id }} is behind'
          description: 'It lacks recent blocks, so it cannot take over. Check its peers, disk and CPU.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nodebehind
      - alert: FinalityStands
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code=~"finality_stands|chain_stands"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Finality has stalled for {{ $labels.cluster }}'
          description: 'The last irreversible block does not advance, which makes producers pause. roundtable status shows whether your finalizer is missing.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-finalitystands
      - alert: StateDatabaseFull
        expr: max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="state_full"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the state database of {{ $labels.id }} is nearly full'
          description: 'nodeos stops when it is full. roundtable status shows the command that raises chain-state-db-size-mb.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-statedatabasefull
      - alert: DiskFull
        expr: max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="disk_full"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: a disk of the node of {{ $labels.id }} is nearly full'
          description: 'nodeos stops when it reaches its disk threshold. Free some space; roundtable status names the folder. Shortly before that, Roundtable deletes its old snapshots there and moves production to a member with free space.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-diskfull
      - alert: OperationFailed
        expr: >-
          max by (cluster, id) (cluster_id:roundtable_alerts:max{code="configuration_failed"})
          or max by (cluster, kind, outcome)
          (increase(roundtable_operations_total{kind=~"restart|upgrade|rollout",outcome=~"failed|expired"}[15m])) > 0.5
        labels: {severity: warning}
        annotations:
          summary: 'An operation of {{ $labels.cluster }} has failed'
          description: 'Production continues. The operation has stopped, possibly after changing some members. roundtable operations shows which, and why.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-operationfailed
      - alert: VersionsDiffer
        expr: >-
          max by (cluster) (cluster_id:roundtable_alerts:max{code="versions_differ"})
          or count by (cluster) (count by (cluster, version) (roundtable_build_info)) > 1
        for: 24h
        labels: {severity: warning}
        annotations:
          summary: 'The members of {{ $labels.cluster }} run different versions'
          description: 'Their nodeos or Roundtable versions have differed for over a day: an upgrade is incomplete, or a member was rolled back. roundtable members lists the versions.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-versionsdiffer
      - alert: ConfigurationInvalid
        expr: max by (cluster, id) (cluster_id:roundtable_alerts:max{code=~"alarm.backup|alarm.config"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The configuration of {{ $labels.id }} of {{ $labels.cluster }} is invalid'
          description: 'The member keeps its previous configuration, but may not come back after a restart. roundtable status and roundtable config check name the problem.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-configurationinvalid
      - alert: ConfigurationWaits
        expr: max by (cluster, id) (cluster_id:roundtable_alerts:max{code="configuration_waits"})
        labels: {severity: warning}
        annotations:
          summary: 'The node of {{ $labels.id }} of {{ $labels.cluster }} does not run its newest configuration'
          description: 'It waits for a rollout, or the configuration failed and was rolled back. roundtable members shows which; roundtable rollout applies it, or tries it again.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-configurationwaits
      - alert: BackupOld
        # Without an enabled plan, as with cron, a manager cannot know what is too old. Set the limit to suit your schedule.
        expr: >-
          max by (cluster) (cluster_id:roundtable_alerts:max{code="backup_old"})
          or time() - max by (cluster, repository, kind) (roundtable_backup_last_success_timestamp_seconds) > 49 * 3600
          and on (cluster, repository, kind) roundtable_backup_last_success_timestamp_seconds offset 1h
          unless on (cluster, repository, kind) roundtable_backup_planned{action="backup"} == 1
        labels: {severity: warning}
        annotations:
          summary: 'The newest backup of {{ $labels.cluster }} is too old'
          description: 'Its plan has been due twice since, or it has no enabled plan and is over two days old. See roundtable backup list.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-backupold
      - alert: BackupFailed
        expr: >-
          max by (cluster) (cluster_id:roundtable_alerts:max{code=~"backup_failed|plan_failed"})
          or max by (cluster, kind, outcome)
          (increase(roundtable_operations_total{kind=~"restore|verify|sweep|scan",outcome=~"failed|expired"}[15m])) > 0.5
        labels: {severity: warning}
        annotations:
          summary: 'A {{ or $labels.kind "backup" }} of {{ $labels.cluster }} has failed'
          description: 'Production continues, and earlier backups are unaffected. roundtable operations shows the member and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-backupfailed
      - alert: BackupDamaged
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="backup_damaged"})
        labels: {severity: warning}
        annotations:
          summary: 'A backup of {{ $labels.cluster }} is damaged'
          description: 'roundtable status names it. Newer ones may share its data: verify those, make a new backup, and check the store.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-backupdamaged
      - alert: CatalogueFull
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="catalogue_full"})
        labels: {severity: warning}
        annotations:
          summary: 'The list of backups of {{ $labels.cluster }} is nearly full'
          description: 'It holds 512 entries, and backups fail when it is full. Free some with roundtable backup unpin or roundtable backup rm.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-cataloguefull
      - alert: PlanMissed
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="plan_late"})
        labels: {severity: warning}
        annotations:
          summary: 'A plan of {{ $labels.cluster }} did not run on schedule'
          description: 'It was skipped, or is more than an hour overdue. roundtable status names it and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-planmissed
      - alert: VerifyOld
        # The same goes for verifications. Planned backups that nobody verifies raise no alert.
        expr: >-
          max by (cluster) (cluster_id:roundtable_alerts:max{code="verify_old"})
          or time() - max by (cluster, repository, kind) (roundtable_backup_last_verified_timestamp_seconds) > 15 * 86400
          and on (cluster, repository, kind) (roundtable_backups{state="done"} > 0 and roundtable_backups offset 1d > 0)
          unless on (cluster, repository) roundtable_backup_planned{action="verify"} == 1
          unless on (cluster, repository, kind) (roundtable_backup_planned{action="backup"} == 1
          and ignoring (action) roundtable_backup_last_verified_timestamp_seconds == 0)
        labels: {severity: warning}
        annotations:
          summary: 'A kind of backup of {{ $labels.cluster }} was not verified lately'
          description: 'It has missed its turn in a plan, and roundtable status names it. Or there is no such plan, and no backup of this kind was verified within the last 15 days: see roundtable backup list.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-verifyold
      - alert: JobFailing
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="job_failing"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A job of {{ $labels.cluster }} is failing'
          description: 'Production is not affected. roundtable status names the job and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-jobfailing
      - alert: JobNeedsAttention
        expr: >-
          max by (cluster, code) (cluster_id:roundtable_alerts:max{code=~"job_overdue|job_in_doubt|job_stuck|job_behind|job_file_refused|job_files_differ|job_file_missing|job_events_dropped|job_item_stuck|job_items_full"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The jobs of {{ $labels.cluster }} have the alert {{ $labels.code }}'
          description: 'Production is not affected. roundtable status names the job and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-jobneedsattention
      - alert: ChainLost
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="chain_lost", severity="critical"})
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: 'The nodes of {{ $labels.cluster }} have lost the chain'
          description: 'Our blocks may reach nobody. roundtable status names the likely cause.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-chainlost
      - alert: MemberDegraded
        expr: >-
          max by (cluster, code) (cluster_id:roundtable_alerts:max{code=~"log_stuck|rules_differ|producers_differ|cannot_recover|snapshot_old|program_replaced|node_wrapped"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'A member of {{ $labels.cluster }} has the alert {{ $labels.code }}'
          description: 'It could not fully replace another member, or come back from a crash. roundtable status names it and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-memberdegraded
      - alert: FeatureStopped
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="feature_stopped"})
        labels: {severity: warning}
        annotations:
          summary: 'A member of {{ $labels.cluster }} has stopped a feature after a panic'
          description: 'Production is not affected. roundtable status names the member, whose log has the stack.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-featurestopped
      - alert: LastResortSent
        expr: max by (cluster) (cluster_id:roundtable_alerts:max{code="last_resort_sent", severity="critical"})
        labels: {severity: critical}
        annotations:
          summary: 'The last resort of {{ $labels.cluster }} has sent unregprod'
          description: 'The producer missed too many rounds. Repair production, then send regproducer yourself.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-lastresortsent
      - alert: LastResortUnready
        expr: max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="last_resort_unready"})
        for: 4m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the last resort of {{ $labels.id }} is not ready'
          description: 'It has no usable outside API or key. roundtable status gives the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-lastresortunready
      - alert: ReaderDown
        expr: >-
          max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="reader_down"})
          or on (cluster, instance) increase(roundtable_reader_restarts_total[15m]) > 2.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the reader of {{ or $labels.id $labels.instance }} is down, or keeps restarting'
          description: 'Production is not affected, but its clients get no blocks. roundtable reader status has the error.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-readerdown
      - alert: ReaderGap
        expr: max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="reader_gap"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the reader of {{ $labels.id }} lacks blocks'
          description: 'No stream passes a gap. roundtable reader status shows it, and whether a replay is filling it.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-readergap
      - alert: ReaderUploadsLate
        expr: max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="reader_uploads_late"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the reader of {{ $labels.id }} cannot upload its files'
          description: 'Above reader.max_backlog, the node is stopped. roundtable reader status has the error of the store.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-readeruploadslate
      - alert: ReaderNeedsAttention
        expr: >-
          max by (cluster, code) (cluster_id:roundtable_alerts:max{code=~"reader_not_listening|reader_behind|reader_conflict|reader_setting|reader_node_held"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'A reader of {{ $labels.cluster }} has the alert {{ $labels.code }}'
          description: 'Production is not affected. roundtable status names the reader and the reason.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-readerneedsattention
      - alert: CertificateExpires
        expr: max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="certificate_ends", severity="critical"})
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.cluster }}: a certificate of {{ $labels.id }} expires soon'
          description: 'The other members will then reject this one. roundtable status has the date. Automatic renewal needs a reachable member with the CA key.'
          runbook_url: file:///usr/share/doc/roundtable/runbook.md
          reference_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-certificateexpires
      - alert: CertificateExpires
        expr: max by (cluster, id, instance, job) (instance:roundtable_alerts:max{code="certificate_ends"})
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: a certificate of {{ $labels.id }} expires soon'
          description: 'The other members will then reject this one. roundtable status has the date. Automatic renewal needs a reachable member with the CA key.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-certificateexpires
      # Every other warning and critical alert, and those for which no rule above has fired.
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

  # Conditions that roundtable status does not cover.
  - name: roundtable-metrics
    rules:
      - alert: LeaseFlapping
        expr: max by (cluster) (sum by (cluster, instance) (increase(roundtable_lease_changes_total{kind=~"grant|transfer"}[10m]))) > 6.5
        labels: {severity: warning}
        annotations:
          summary: 'The lease of {{ $labels.cluster }} is flapping'
          description: 'The holder changed {{ $value | printf "%.0f" }} times in 10 minutes. roundtable history gives each reason. Possible causes are a signer that no member can reach, and hosts that stall.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-leaseflapping
      - alert: MaintenanceForgotten
        expr: max by (cluster) (roundtable_maintenance) == 1 or max by (cluster, id) (roundtable_member_maintenance) == 1
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: 'Maintenance of {{ $labels.cluster }} {{ $labels.id }} is still on'
          description: 'A cluster in maintenance does not replace a failed holder, and a member in maintenance does not take over. If the work is done, run roundtable maintenance off.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-maintenanceforgotten
      - alert: GateSlow
        # We sign only a few dozen blocks in 5 minutes, so a single slow signature would set the 99th percentile.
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
      - alert: NodeCrashLoop
        expr: increase(roundtable_node_restarts_total[15m]) > 2.5 or roundtable_node_state{state="failed"} == 1
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: nodeos on {{ $labels.instance }} keeps crashing'
          description: 'It restarted several times in 15 minutes, or keeps failing to start. Search the manager''s log for "node ended".'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-nodecrashloop
      - alert: UnknownNodeosLines
        expr: increase(roundtable_node_log_unknown_total[15m]) > 20.5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the node of {{ $labels.instance }} writes log lines in an unknown format'
          description: '{{ $value | printf "%.0f" }} log lines in 15 minutes could not be parsed; they are in the manager''s log. A nodeos upgrade may have changed the format. Otherwise a peer may be forging lines.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-unknownnodeoslines
      - alert: OperationLong
        expr: max by (cluster, kind) (roundtable_operation_age_seconds{kind=~"handoff|restart|upgrade|rollout"}) > 3600 or max by (cluster, kind) (roundtable_operation_age_seconds) > 12 * 3600
        labels: {severity: warning}
        annotations:
          summary: 'A {{ $labels.kind }} of {{ $labels.cluster }} has been running for {{ $value | humanizeDuration }}'
          description: 'Time spent queued or waiting for a block is not counted. Usual causes are a long sync or a slow backup link. Other operations that stop a node must wait. roundtable operations --follow shows the current member.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-operationlong
      - alert: APIRefusals
        expr: sum by (cluster, instance) (increase(roundtable_api_refused_total[5m])) > 20.5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.cluster }}: the API of {{ $labels.instance }} keeps rejecting requests'
          description: '{{ $value | printf "%.0f" }} requests were rejected in 5 minutes. roundtable_api_refused_total by reason distinguishes guessed or outdated tokens from rate limiting.'
          runbook_url: file:///usr/share/doc/roundtable/reference/alerts.md#alert-apirefusals
