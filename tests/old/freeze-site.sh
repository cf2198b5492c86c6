#!/bin/bash
# Writes the second set of fixtures of a release to tests/old/VERSION-site, for tests/web/releases.test.js (docs/releasing.md).
# Needs root, cmake, and what the browser tests need. SOURCES is a tree of the release, built by `cargo build` and `cargo xtask web`.
set -euo pipefail
sources=$(realpath "${1:?usage: freeze-site.sh SOURCES}")
here=$(realpath "$(dirname "$0")")

# Namespaces keep this machine's name, paths and addresses out of the fixtures, and end all programs with the script.
if [ $$ != 1 ]; then
    board=$(mktemp -d)
    trap 'rm -r "$board"' EXIT
    cmake -S "$sources/wire/firmware/c" -B "$board"
    cmake --build "$board"
    unshare --uts --net --pid --mount-proc --kill-child bash "$0" "$sources" "$board/sockets"
    exit
fi
hostname fixture

out=$here/$("$sources/target/debug/chat" --version | cut -d' ' -f2)-site
[ ! -e "$out" ] || { echo "$out exists, and fixtures are never regenerated" >&2; exit 1; }

mount -t tmpfs none /srv
TZ=UTC node "$here/../web/releases/freeze.js" "$sources" "$2" /srv
cp -R /srv "$out"
