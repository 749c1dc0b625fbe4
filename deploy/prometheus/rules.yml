# What the dashboard asks for. A member that is cut off sees everybody else dead: so the best view of all
# members is taken, never the worst.
groups:
  - name: roundtable-records
    rules:
      # How many voters may fail before nothing can be changed any more.
      - record: cluster:roundtable_quorum_margin:max
        expr: max by (cluster) (roundtable_raft_voters_alive - floor(roundtable_raft_voters / 2) - 1)
      # How many members beside the holder could be given the lease.
      - record: cluster:roundtable_standbys_fit:max
        expr: max by (cluster) (sum by (cluster, instance) (roundtable_member_fit unless on (cluster, instance, id) roundtable_lease_holder == 1))
      # 1 while somebody may sign for the slot now; 0 also where no member can be asked.
      - record: cluster:roundtable_lease_held:max
        expr: max by (cluster) (roundtable_lease_held) or 0 * max by (cluster) (up{job=~"roundtable(@.+)?"})
      - record: instance:roundtable_gate_sign_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(roundtable_gate_sign_seconds_bucket[5m])))
