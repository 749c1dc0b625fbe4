# Recording rules for the dashboard. A member that is cut off sees all others as dead, so these take the best of the
# members' views, never the worst.
groups:
  - name: roundtable-records
    rules:
      # How many voters may fail without losing the quorum.
      - record: cluster:roundtable_quorum_margin:max
        expr: max by (cluster) (roundtable_raft_voters_alive - floor(roundtable_raft_voters / 2) - 1)
      # How many members other than the holder could be given the lease.
      - record: cluster:roundtable_standbys_fit:max
        expr: max by (cluster) (sum by (cluster, instance) (roundtable_member_fit unless on (cluster, instance, id) roundtable_lease_holder == 1))
      # 1 while a member may sign the current slot; otherwise 0, even if no member is reachable.
      - record: cluster:roundtable_lease_held:max
        expr: max by (cluster) (roundtable_lease_held) or 0 * max by (cluster) (up{job=~"roundtable(@.+)?"})
      - record: instance:roundtable_gate_sign_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(roundtable_gate_sign_seconds_bucket[5m])))
