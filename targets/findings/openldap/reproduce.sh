#!/usr/bin/env bash
# Shows that a killed provider does not replicate its last writes: reproduce.sh [SCENARIO]
#
# README.md lists the scenarios. Exits with 1 if the bug occurs, and with 2 on an error. Needs Debian's
# slapd and ldap-utils; if they are only unpacked, set ROOT to their prefix.
set -Eeuo pipefail
trap 'exit 2' ERR

scenario=${1-kill}
signal=KILL
checkpoint=
case $scenario in
kill | earlier-write | delete) ;;
terminate) signal=TERM ;;
usual-checkpoint) checkpoint="syncprov-checkpoint 100 10" ;;
eager-checkpoint) checkpoint="syncprov-checkpoint 1 1" ;;
*)
  echo "error: unknown scenario '$scenario': see README.md" >&2
  exit 2
  ;;
esac

root=${ROOT-}
export PATH=$root/usr/bin:$root/usr/sbin:$PATH LD_LIBRARY_PATH=$root/usr/lib/x86_64-linux-gnu
work=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" || true; wait; rm -r "$work"' EXIT

url() {
  echo "ldap://127.0.0.1:1389$1"
}

# ldap TOOL SERVER ARGUMENTS...
ldap() {
  "ldap$1" -x -D cn=admin,o=test -w secret -H "$(url "$2")" "${@:3}"
}

add_person() {
  printf 'dn: cn=%s,o=test\nobjectClass: person\nsn: 1\n' "$2" | ldap add "$1" >/dev/null
}

entries() {
  ldap search "$1" -LLL -b o=test dn | sed -n 's/^dn: //p' | sort | xargs
}

show() {
  echo "$1:"
  for server in 1 2; do
    echo "  server $server: $(entries "$server")"
    ldap search "$server" -LLL -b o=test -s base contextCSN | sed -n 's/^contextCSN/    &/p'
  done
}

start() {
  slapd -d 0 -f "$work/$1.conf" -h "$(url "$1")" &
  pids[$1]=$!
  sleep 2
}

stop() {
  kill "-$2" "${pids[$1]}"
  wait "${pids[$1]}" 2>/dev/null || true
}

for server in 1 2; do
  mkdir "$work/$server"
  cat >"$work/$server.conf" <<END
include $root/etc/ldap/schema/core.schema
modulepath $root/usr/lib/ldap
moduleload back_mdb
moduleload syncprov
serverID $server
database mdb
suffix o=test
rootdn cn=admin,o=test
rootpw secret
directory $work/$server
syncrepl rid=1 provider=$(url $((3 - server))) searchbase=o=test type=refreshAndPersist retry="1 +"
  bindmethod=simple binddn=cn=admin,o=test credentials=secret
multiprovider on
overlay syncprov
$checkpoint
END
  start "$server"
done

printf 'dn: o=test\nobjectClass: organization\n' | ldap add 1 >/dev/null
sleep 3

# A clean shutdown stores a contextCSN with the ID of server 2.
if [ "$scenario" = earlier-write ] || [ "$scenario" = delete ]; then
  add_person 2 earlier
  sleep 2
  stop 2 TERM
  start 2
fi

stop 1 TERM
if [ "$scenario" = delete ]; then
  ldap delete 2 cn=earlier,o=test
else
  add_person 2 first
fi
stop 2 "$signal"

start 2
start 1
sleep 8
show "after the restart"

add_person 2 later
sleep 3
show "after another write"

if [ "$(entries 1)" != "$(entries 2)" ]; then
  echo "the bug occurred"
  exit 1
fi
echo "the bug did not occur"
