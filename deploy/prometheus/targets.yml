# The members' APIs, by the names in their certificates. Alerts and the dashboard group by the label cluster, so give
# each cluster its own name, and its own job in prometheus.yml.
- labels:
    cluster: roundtable
  targets:
    - m1:9080
    - m2:9080
    - m3:9080
