#!/usr/bin/env bash
# Shows that etcd 3.4 applies a refused put after a restart: replayed_put.sh [PROGRAM]
#
# The script prints whether the bug occurred, and then exits with 1 if it did.
set -euo pipefail
program=${1:-etcd}
url=http://127.0.0.1:23790
directory=$(mktemp -d)
trap 'kill -9 "$pid"; rm -rf "$directory"' EXIT

send() {
  curl --silent --show-error "$url/v3/$1" --data "$2"
  echo
}

start() {
  "$program" --data-dir="$directory/data" --listen-client-urls=$url --advertise-client-urls=$url \
    --listen-peer-urls=http://127.0.0.1:23800 &>>"$directory/log" &
  pid=$!
  disown
  curl --silent --fail --retry 30 --retry-all-errors --retry-delay 1 --output /dev/null \
    "$url/v3/kv/range" --data '{"key": "AA=="}'
}

start
echo "The put fails, because the lease does not exist yet:"
send kv/put '{"key": "a2V5", "value": "MQ==", "lease": 1}'
send lease/grant '{"ID": 1, "TTL": 7200}' >/dev/null
echo "The key does not exist:"
before=$(send kv/range '{"key": "a2V5"}')
echo "$before"

# etcd commits its database every 100 milliseconds.
sleep 1
kill -9 "$pid"
sleep 1
start
echo "After the restart, the key must still not exist:"
after=$(send kv/range '{"key": "a2V5"}')
echo "$after"

if [[ $before != *'"kvs"'* && $after == *'"kvs"'* ]]; then
  echo "the bug occurred"
  exit 1
fi
echo "the bug did not occur"
