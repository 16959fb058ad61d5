# Builds, checks and signs the packages of a tag, and attaches them to a draft release (ADR 0045).
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    environment: release
    # The container images take their C libraries from this system.
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Install the libraries for the images
        run: |
          apt-get update
          apt-get install -y --no-install-recommends libc6 libstdc++6 libatomic1 libstdc++6-arm64-cross libatomic1-arm64-cross
      - name: Trust the checkout, which belongs to a user outside the container
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Write the signing key
        run: umask 077 && printenv RELEASE_KEY >/tmp/release.key
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
      - run: npm run release -- --key /tmp/release.key --tag "$GITHUB_REF_NAME" --out packages
      - uses: actions/upload-artifact@v6
        with:
          name: packages
          path: packages/
          compression-level: 0

  # A separate job, so that no dependency runs with permission to write to the repository.
  draft:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: packages
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Tendril ${GITHUB_REF_NAME#v}" --notes "" ./*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
