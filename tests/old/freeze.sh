#!/bin/bash
# Writes the fixtures of a release to tests/old/VERSION, for tests/tests/storage/releases.rs (docs/releasing.md).
# Needs curl, ip, jq, and root or user namespaces.
set -euo pipefail
PATH=$(realpath "${1:?usage: freeze.sh DIRECTORY_WITH_NODE_AND_CHAT}"):$PATH

# Namespaces keep this machine's name and addresses out of the fixtures, and end the server with the script.
[ $$ = 1 ] || exec unshare --map-root-user --uts --net --pid --mount-proc --kill-child bash "$0" "$1"
hostname fixture
ip link set lo up

out=$(realpath "$(dirname "$0")")/$(chat --version | cut -d' ' -f2)
mkdir "$out"
cd "$out"
unset "${!SAMIRA_@}"
export SAMIRA_DATA_DIR=data TZ=UTC

start() {
    # The profile remembers the port, and no test listens on this one.
    node --listen 127.0.0.1:1 --name old &
    until node policy get &>/dev/null; do kill -0 $!; sleep 0.1; done
}
stop() { kill $!; wait $!; }
ann() { SAMIRA_PASSWORD='frozen password' chat --data-dir profile --json "$@"; }
bob() { SAMIRA_PASSWORD='frozen password' chat --data-dir bob --json "$@"; }

start
stop
cp data/state.db early-state.db
start

node policy set signup invitation
node policy name 'Fjord School'
invitation=$(node invite create --uses 3 --json | jq -er .link)
token=$(node account add robot --bot --json | jq -er .token)
ann --connect "$invitation" signup ann --nickname 'Ann Ågren'
bob --connect "$invitation" signup bob
node account promote ann

ann send bob hello
ann send bob mistake
ann delete bob 2
bob send ann 'grüß dich'
ann pin bob
bob profile --status 'At sea'
bob block robot

ann room create lab bob --topic Experiments
results=$(echo 1,2 | ann send room:lab results --file - --file-name data.csv | jq -e .number)
reply=$(bob send room:lab thanks --reply-to "$results" | jq -e .number)
bob edit room:lab "$reply" 'many thanks @ann'
bob react room:lab "$results" 👍
ann pin room:lab "$results"
ann report room:lab "$reply" 'too polite'
webhook=/hooks/$(ann room webhook lab CI | jq -er '.url | split("/hooks/")[1]')
curl --fail --silent --noproxy '*' "http://127.0.0.1:1$webhook" -d '{"text": "build passed"}'

ann room create crew bob
ann alarm set crew roll-call
ann alarm raise crew --drill 'Fire on deck 2'
bob alarm answer crew help
chat --data-dir profile alarm status crew --csv >roll-call.csv

node policy meeting-url https://meet.example.org/fjord
echo frozen-relay-secret | node calls turn turn:relay.example.org --secret-file -
node calls show --json >calls.json
ann admin board add sensor

mkdir -p slack/imported
echo '[{"id": "U1", "name": "cy"}]' >slack/users.json
echo '[{"id": "C1", "name": "imported", "members": ["U1"]}]' >slack/channels.json
echo '[{"ts": "1000000000.000100", "user": "U1", "text": "from Slack"}]' >slack/imported/2001-09-09.json
node import --from slack slack --yes

for who in bob room:lab; do ann history $who; done >history.jsonl
echo 'frozen recovery passphrase' >passphrase
node backup samira.backup --passphrase-file passphrase
node export export.jsonl
stop
ann send bob 'queued offline' --queue

jq -n --argjson time_s "$(date +%s)" --arg invitation "$invitation" --arg token "$token" --arg webhook "$webhook" \
    '$ARGS.named' >fixture.json
rm -r bob data/*-shm
