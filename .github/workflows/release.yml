name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  fast:
    uses: ./.github/workflows/ci.yml

  real:
    runs-on: ubuntu-22.04 # what the packages of nodeos are made for
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          check-latest: true
          cache: false
      - name: Install the published packages of Leap and Spring
        working-directory: ${{ runner.temp }}
        run: |
          gh release download v5.0.3 --repo AntelopeIO/leap --pattern 'leap_5.0.3_amd64.deb' --output leap.deb
          gh release download v1.2.2 --repo AntelopeIO/spring --pattern 'antelope-spring_1.2.2_amd64.deb' --output spring.deb
          sudo apt-get update -qq
          for name in leap spring; do # both have /usr/bin/nodeos, so each gets a folder
            sudo apt-get satisfy -y -qq "$(dpkg-deb --field "$name.deb" Depends)"
            sudo dpkg-deb --extract "$name.deb" "/srv/$name"
          done
        env:
          GH_TOKEN: ${{ github.token }}
      - run: .ci/as-root .ci/full real --nodeos /srv/leap/usr/bin/nodeos --nodeos /srv/spring/usr/bin/nodeos

  packages:
    needs: [fast, real]
    permissions:
      contents: write # for the release
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # for the version, and for the tests of upgrades
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          check-latest: true
          cache: false
      - run: make release VERSION="$GITHUB_REF_NAME"
        env:
          MAINTAINER: ${{ vars.MAINTAINER }}
      - name: Attach the packages and their checksums to a draft release
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." bin/release/*
        env:
          GH_TOKEN: ${{ github.token }}
