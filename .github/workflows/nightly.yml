name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    strategy:
      fail-fast: false
      matrix:
        suite:
          - clusters
          - cures
          - episodes
          - kill-points
          - crash-points
          - baseline
          - real
          - size
          - stores
          - browser
          - releases
          - noise
          - exhaustive
          - mutants
          - race
          - seeds
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # Tests make namespaces and mounts, listen on ::1, keep clusters in /dev/shm, and need sparse files in /tmp.
      options: >-
        --init --tmpfs /dev/shm:rw,exec,size=4g --volume /tmp --sysctl net.ipv6.conf.all.disable_ipv6=0
        --cap-add SYS_ADMIN --cap-add NET_ADMIN --device /dev/net/tun
        --security-opt seccomp=unconfined --security-opt apparmor=unconfined --security-opt systempaths=unconfined
    timeout-minutes: 90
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
      - if: matrix.suite == 'real' || matrix.suite == 'size'
        run: |
          .ci/get-nodeos /srv
          echo "NODEOS_FLAGS=--nodeos /srv/leap/usr/bin/nodeos --nodeos /srv/spring/usr/bin/nodeos" >>"$GITHUB_ENV"
      - run: .ci/as-root .ci/full --whole ${{ matrix.suite }} ${{ env.NODEOS_FLAGS }}

  docker: # these suites start containers themselves
    strategy:
      fail-fast: false
      matrix:
        suite:
          - ansible
          - containers
          - packaging
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # for the version, and for the tests of upgrades
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          check-latest: true
          cache: false
      - run: .ci/as-root .ci/full --whole ${{ matrix.suite }}

  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # for the version, and for the tests of upgrades
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          check-latest: true
          cache: false
      - run: make vulncheck
