# Runs every check, with those that are too slow for each push and those whose result can change without a change of the code:
# fresh seeds and advisories.
name: Nightly

on:
  schedule:
    - cron: "47 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # The same container as in ci.yml.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          # The previous release is built from the history.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version-file: tests/web/package.json
      # Git and Firefox refuse directories that belong to another user.
      - run: chown -R root . "$HOME"
      - run: .ci/run --all
