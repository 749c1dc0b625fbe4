name: CI

on:
  workflow_call: # by the release
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

jobs:
  fast:
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # Tests make namespaces and mounts, listen on ::1, keep clusters in /dev/shm, and need sparse files in /tmp.
      options: >-
        --init --tmpfs /dev/shm:rw,exec,size=4g --volume /tmp --sysctl net.ipv6.conf.all.disable_ipv6=0
        --cap-add SYS_ADMIN --cap-add NET_ADMIN
        --security-opt seccomp=unconfined --security-opt apparmor=unconfined --security-opt systempaths=unconfined
    timeout-minutes: 60
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # for the version, and for the tests of upgrades
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          check-latest: true
          cache: false
      - run: .ci/as-root .ci/run
