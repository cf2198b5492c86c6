# Runs the servers and clients of the previous release beside those of main. This needs a second build of the server, so it
# does not run on every push.
name: Compatibility

on:
  schedule:
    - cron: "47 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  compatibility:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The same compiler as in ci.yml.
    container:
      image: rust:1.95-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The previous release is built from the history.
          fetch-depth: 0
      # Git refuses directories that belong to another user.
      - run: chown -R root .
      - run: cargo xtask test --suite compatibility
