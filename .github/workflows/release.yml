name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  maintainer: # without one, the packages would name an example address
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    env:
      MAINTAINER: ${{ vars.MAINTAINER }}
    steps:
      - run: ': "${MAINTAINER:?set the repository variable MAINTAINER to NAME <ADDRESS>}"'

  fast:
    uses: ./.github/workflows/ci.yml

  real:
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
      - run: .ci/get-nodeos /srv
      - run: .ci/as-root .ci/full real --nodeos /srv/leap/usr/bin/nodeos --nodeos /srv/spring/usr/bin/nodeos

  packages:
    needs: [maintainer, fast, real]
    permissions:
      contents: write # for the release
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      MAINTAINER: ${{ vars.MAINTAINER }}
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
      - run: make release VERSION="$GITHUB_REF_NAME"
      - name: Attach the packages and their checksums to a draft release
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." bin/release/*
        env:
          GH_TOKEN: ${{ github.token }}
