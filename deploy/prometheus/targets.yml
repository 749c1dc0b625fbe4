# The members' APIs, by the names that their certificates have. The label cluster is what alerts and dashboard group by: give
# each cluster that this Prometheus watches its own name, and its own job in prometheus.yml.
- labels:
    cluster: roundtable
  targets:
    - m1:9080
    - m2:9080
    - m3:9080
