# Plants each bug of tests/mutants, and fails if the simulator does not find it. A bug with a regression plan must be found
# with the committed seed of that plan. This needs a second build of the simulator, so it does not run on every push.
name: Mutants

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  mutants:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # The same compiler as in ci.yml.
    container:
      image: rust:1.100-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
      # Git refuses directories that belong to another user.
      - run: chown -R root .
      - run: cargo xtask mutants
