name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # Debian, because Ubuntu has its browsers only as snaps. The tests create namespaces and mount small disks.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
      - uses: actions/cache@v6
        with:
          path: ~/.cache/samira-ci
          key: ci-${{ hashFiles('Cargo.lock', 'client-fltk/web/Cargo.lock') }}
          restore-keys: ci-
      - uses: actions/setup-node@v7
        with:
          node-version-file: tests/web/package.json
      # Git and Firefox refuse directories that belong to another user.
      - run: chown -R root . "$HOME"
      - run: .ci/run
