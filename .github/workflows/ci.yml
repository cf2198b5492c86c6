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
      image: rust:1.95-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: actions/cache@v4
        with:
          path: ~/.cache/samira-ci
          key: ci-${{ hashFiles('Cargo.lock', 'client-fltk/web/Cargo.lock') }}
          restore-keys: ci-
      # Git and Firefox refuse directories that belong to another user.
      - run: chown -R root . "$HOME"
      - run: .ci/run
