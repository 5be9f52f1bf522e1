#!/usr/bin/env bash
# Starts Patroni while etcd has no quorum, without modelfuzz: start_without_quorum.sh PATRONI [control]
#
# The script exits with code 1 if Patroni exits instead of waiting. The control stops all of etcd.
set -euo pipefail
patroni=$(realpath "$1")

work=$(mktemp -d)
trap 'jobs -p | xargs -r kill -KILL; rm -r "$work"' EXIT
cd "$work"

url=http://127.0.0.1
for number in 1 2 3; do
  etcd --name="n$number" --initial-cluster="n1=$url:23801,n2=$url:23802,n3=$url:23803" \
    --listen-peer-urls="$url:2380$number" --initial-advertise-peer-urls="$url:2380$number" \
    --listen-client-urls="$url:2379$number" --advertise-client-urls="$url:2379$number" 2>/dev/null &
done
sleep 8

kill -KILL %2 %3
[ "${2:-}" != control ] || kill -KILL %1

cat >patroni.yml <<END
scope: test
name: n1
restapi: { listen: "127.0.0.1:28008" }
etcd3: { host: "127.0.0.1:23791" }
postgresql: { listen: "127.0.0.1:25432", data_dir: data }
END

timeout 45 "$patroni" patroni.yml >log 2>&1 || true
if grep 'in <module>' log && grep 'in create_lease' log && grep ^etcd.EtcdConnectionFailed log; then
  echo "the bug occurred"
  exit 1
fi
grep -m 1 'waiting on etcd' log
echo "the bug did not occur"
