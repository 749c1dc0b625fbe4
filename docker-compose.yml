# Three managers, each with its node, as in production: TLS, tokens, unprivileged users, read-only root file systems.
# The node is the stand-in simnodeos, on a private chain where every slot is ours: the hardest case, with no gap between
# windows.
#
#	make compose-up        builds the image and starts the cluster
#	make compose-drill     tests it in a separate project: handoff, docker kill, network disconnect, restarts
#
#	docker compose exec m1 roundtable status --home /var/lib/roundtable        needs no token: it uses m1's own socket
#	docker compose exec m1 roundtable handoff --wait --home /var/lib/roundtable
#
# docs/containers.md: tokens, the APIs at https://127.0.0.1:9081 to 9083, Prometheus and Grafana, a real nodeos.

x-service: &service
  image: ${ROUNDTABLE_IMAGE:-roundtable:local}
  pull_policy: never # built locally by make image
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: {driver: json-file, options: {max-size: 50m, max-file: "5"}}
  ulimits:
    core: 0 # memory holds keys

x-manager: &manager
  <<: *service
  init: true # reaps nodeos' orphaned processes
  restart: unless-stopped
  # A handoff, then nodeos writes its state to the disk: node.stop_limit (1h) and a margin.
  stop_grace_period: 65m
  ulimits:
    core: 0
    nofile: 16384
  tmpfs: ["/tmp:size=64m,mode=1777"]
  networks: [cluster]
  depends_on:
    init: {condition: service_completed_successfully}
  healthcheck:
    test: ["CMD", "/usr/bin/roundtable", "healthcheck", "--role", "ready", "--home", "/var/lib/roundtable"]
    interval: 5s
    timeout: 5s
    retries: 3
    start_period: 1m

services:
  # Creates whatever is missing (CA, certificates, keys, configurations, tokens), then exits.
  init:
    <<: *service
    restart: "no"
    network_mode: none
    command:
      - init
      - --dir=/homes
      - --at=/var/lib/roundtable
      - --members=m1,m2,m3
      - --cluster=demo
      - --producers=bp
      - --demo-chain
      - --nodeos=/usr/bin/simnodeos
      - --token-dir=/homes/tokens
      - --scraper-dir=/homes/scraper
    healthcheck: {disable: true}
    volumes:
      - m1:/homes/m1
      - m2:/homes/m2
      - m3:/homes/m3
      - tokens:/homes/tokens
      - scraper:/homes/scraper
      - prometheus:/homes/prometheus # mounted only to set its owner

  # The ports are published only to this machine. An empty ROUNDTABLE_PORT_1 picks a free one.
  m1:
    <<: *manager
    hostname: m1
    volumes: ["m1:/var/lib/roundtable"]
    ports: ["127.0.0.1:${ROUNDTABLE_PORT_1-9081}:9080"]
  m2:
    <<: *manager
    hostname: m2
    volumes: ["m2:/var/lib/roundtable"]
    ports: ["127.0.0.1:${ROUNDTABLE_PORT_2-9082}:9080"]
  m3:
    <<: *manager
    hostname: m3
    volumes: ["m3:/var/lib/roundtable"]
    ports: ["127.0.0.1:${ROUNDTABLE_PORT_3-9083}:9080"]

  # docker compose --profile observability up -d
  prometheus:
    profiles: [observability]
    image: prom/prometheus:v3.5.0@sha256:63805ebb8d2b3920190daf1cb14a60871b16fd38bed42b857a3182bc621f4996
    restart: unless-stopped
    user: "65532:65532" # the same as init, so that it can read the token
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/data
      - --storage.tsdb.retention.time=15d
    networks: [cluster]
    depends_on:
      init: {condition: service_completed_successfully}
    volumes:
      - ./deploy/prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/prometheus/targets.yml:/etc/prometheus/targets.yml:ro
      - ./deploy/prometheus/rules.yml:/etc/prometheus/rules.yml:ro
      - ./deploy/prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - scraper:/etc/prometheus/secrets:ro # ca.pem, and token with the role read
      - prometheus:/data
    ports: ["127.0.0.1:${PROMETHEUS_PORT-9090}:9090"]
  grafana:
    profiles: [observability]
    image: grafana/grafana:12.1.0@sha256:6ac590e7cabc2fbe8d7b8fc1ce9c9f0582177b334e0df9c927ebd9670469440f
    restart: unless-stopped
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:-admin} # for the login at http://127.0.0.1:3000
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
    networks: [cluster]
    depends_on: [prometheus]
    volumes:
      - ./deploy/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/grafana/dashboards:/var/lib/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    ports: ["127.0.0.1:${GRAFANA_PORT-3000}:3000"]

networks:
  cluster: {}

volumes:
  m1: {}
  m2: {}
  m3: {}
  tokens: {}
  scraper: {}
  prometheus: {}
  grafana: {}
