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
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: ${{ matrix.node }}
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
          node-version: 22
      - run: npm run docs -- build
      - uses: actions/upload-artifact@v6
        with:
          name: docs
          path: docs/.vitepress/dist

  # These tiers install Debian packages, and create mounts, networks and containers as root. The long
  # tier and the coverage report take hours, so they run only weekly and on request.
  system:
    name: ${{ matrix.script }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (matrix.script == 'test' || matrix.script == 'test:faults') && 90 || 360 }}
    strategy:
      fail-fast: false
      matrix:
        script: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request')
          && '["test", "test:faults"]' || '["test:long", "coverage"]') }}
    container:
      image: node:20-bookworm
      # The tests start Docker in /tmp, and its storage cannot be on an overlay file system.
      options: --privileged --init --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@v6
      - if: matrix.script == 'test:long'
        uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - if: matrix.script == 'test:long'
        name: Install actionlint, which Debian does not package
        run: GOBIN=/usr/local/bin go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
      - if: matrix.script == 'test:long'
        name: Install Docker Compose, whose Debian package is too old
        run: |
          curl -fsSL -o /usr/local/bin/docker-compose https://github.com/docker/compose/releases/download/v5.5.1/docker-compose-linux-x86_64
          chmod +x /usr/local/bin/docker-compose
      - if: matrix.script == 'test:long'
        name: Install cosign and SeaweedFS, which Debian does not package
        run: |
          curl -fsSL -o /usr/local/bin/cosign https://github.com/sigstore/cosign/releases/download/v3.0.4/cosign-linux-amd64
          chmod +x /usr/local/bin/cosign
          curl -fsSL https://github.com/seaweedfs/seaweedfs/releases/download/4.18/linux_amd64.tar.gz | tar -xzC /usr/local/bin weed
      - run: npm ci
      - run: npm run ${{ matrix.script }}
      - if: matrix.script == 'coverage' && !cancelled()
        uses: actions/upload-artifact@v6
        with:
          name: coverage
          path: coverage/
