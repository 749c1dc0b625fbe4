# Prometheus for a Roundtable cluster. Next to this file, put targets.yml, rules.yml, alerts.yml, and a folder secrets
# with ca.pem (the cluster's CA: <home>/tls/ca.pem of any member) and token (create it with: roundtable token create
# prometheus --role read). Prometheus rereads both at each scrape, so a new token needs no restart.
global:
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s

rule_files:
  - rules.yml
  - alerts.yml

scrape_configs:
  - job_name: roundtable
    scheme: https
    metrics_path: /metrics
    authorization:
      type: Bearer
      credentials_file: secrets/token
    tls_config:
      ca_file: secrets/ca.pem
    file_sd_configs:
      - files: [targets.yml]

  # Each additional cluster has its own CA and token, and so its own job. Rules and dashboard expect the name roundtable@NAME.
  # - job_name: roundtable@testnet
  #   scheme: https
  #   authorization: {credentials_file: secrets/testnet/token}
  #   tls_config: {ca_file: secrets/testnet/ca.pem}
  #   static_configs:
  #     - labels: {cluster: testnet}
  #       targets: [m1:9081, m2:9081, m3:9081]

# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: [alertmanager:9093]
