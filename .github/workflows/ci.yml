# Runs the test tiers that CONTRIBUTING.md describes.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  fast:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run test:fast

  docs:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm run docs -- build
      - uses: actions/upload-artifact@v6
        with:
          name: docs
          path: docs/.vitepress/dist

  # Long tests and the coverage report run only weekly and on request. Each shard is a job.
  choose:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      scripts: ${{ steps.list.outputs.scripts }}
    steps:
      - uses: actions/checkout@v6
      - id: list
        run: |
          case $GITHUB_EVENT_NAME in
            push | pull_request) printf '%s\n' test test:faults ;;
            *) echo coverage; find test/long -mindepth 1 -maxdepth 1 -printf 'test:long -- %f\n' ;;
          esac | jq -Rnr '"scripts=" + ([inputs] | tojson)' >>"$GITHUB_OUTPUT"

  # These tiers install Debian packages, and create mounts, networks and containers as root.
  system:
    name: ${{ matrix.script }}
    needs: choose
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.script == 'coverage' && 360 || 90 }}
    strategy:
      fail-fast: false
      matrix:
        script: ${{ fromJSON(needs.choose.outputs.scripts) }}
    container:
      image: node:26-bookworm
      # The tests start Docker in /tmp, and its storage cannot be on an overlay file system.
      options: --privileged --init --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the tests build an earlier commit
      # The checkout belongs to the runner's user, and the container runs as root.
      - run: git config --global --add safe.directory '*'
      - if: endsWith(matrix.script, 'third-party')
        name: Install the programs that Debian lacks
        working-directory: /usr/local/bin
        run: |
          curl -fsSL https://github.com/rhysd/actionlint/releases/download/v1.7.12/actionlint_1.7.12_linux_amd64.tar.gz | tar -xz actionlint
          curl -fsSL https://github.com/seaweedfs/seaweedfs/releases/download/4.18/linux_amd64.tar.gz | tar -xz weed
          curl -fsSL -o docker-compose https://github.com/docker/compose/releases/download/v5.5.1/docker-compose-linux-x86_64
          curl -fsSL -o cosign https://github.com/sigstore/cosign/releases/download/v3.0.4/cosign-linux-amd64
          curl -fsSL https://github.com/restic/restic/releases/download/v0.18.1/restic_0.18.1_linux_amd64.bz2 | bunzip2 >restic
          chmod +x docker-compose cosign restic
      - run: npm ci
      - run: npm run ${{ matrix.script }}
      - if: matrix.script == 'coverage' && !cancelled()
        uses: actions/upload-artifact@v6
        with:
          name: coverage
          path: coverage/

  seeds:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm run sim -- all --minutes 60
