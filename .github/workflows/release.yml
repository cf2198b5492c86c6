# Builds the files of a release from its tag, and attaches them to a draft. docs/releasing.md has the steps before and after.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    # The same container as in ci.yml. The desktop client is linked against its libraries, and so runs on Debian 12 or later.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
      # Git refuses directories that belong to another user.
      - run: chown -R root .
      - run: cargo xtask release --tag "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: |
            target/dist/release
            target/dist/notes.md
          if-no-files-found: error

  # This is a job of its own, so that no dependency's build script runs with a token that can write to the repository.
  draft:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" release/* --draft --verify-tag --title "Samira ${GITHUB_REF_NAME#v}" --notes-file notes.md
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
