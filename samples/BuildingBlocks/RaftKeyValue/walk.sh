#!/usr/bin/env bash
# Starts a three-member group, kills the leader with kill -9, continues with the survivors, then restarts the killed member.
# usage: samples/BuildingBlocks/RaftKeyValue/walk.sh [FIRST_PORT]      uses six ports starting at FIRST_PORT (default: 7001)
set -euo pipefail
cd "$(dirname "$0")/../../.."
. eng/lib/need.sh
need_dotnet
need curl curl
program=artifacts/bin/RaftKeyValue/release/RaftKeyValue
[ -x "$program" ] || dotnet build samples/BuildingBlocks/RaftKeyValue -c Release -v:q -nologo

first=${1:-7001}
limit=300 # step timeout in seconds
home=$(mktemp -d)
declare -A pid
trap 'kill "${pid[@]}" 2>/dev/null || true; wait; rm -r "$home"' EXIT
members=()
for id in 1 2 3; do members+=("--Raft:Members:$id=127.0.0.1:$((first + id - 1))"); done
http() { echo "127.0.0.1:$((first + 2 + $1))"; }
start() { # MEMBER
  "$program" --Raft:Id "$1" --Raft:Directory "$home/$1" "${members[@]}" --urls "http://$(http "$1")" \
    --Raft:Node:SnapshotEntries 100 --Raft:Node:KeepEntries 10 >>"$home/$1.log" 2>&1 &
  pid[$1]=$!
}
# Retries until the request succeeds. An idempotency key makes that safe for writes.
ask() { # MEMBER PATH CURL-OPTION...
  local end=$((SECONDS + limit))
  until curl -sS --fail "${@:3}" "http://$(http "$1")/$2" 2>>"$home/curl.log"; do
    if [ $SECONDS -ge $end ]; then echo "Error: no response within $limit s" >&2; tail -n 20 "$home"/*.log >&2; return 1; fi
    sleep 0.05
  done
}
put() { ask "$1" "kv/$2" -X PUT -d "$3" -H "Idempotency-Key: $2-$3" >/dev/null; }
get() { ask "$1" "kv/$2"; }
field() { ask "$1" status | sed -n "s/^$2 //p"; }
visit() { ask "$1" kv/visits -X PATCH -d 1 -H "Idempotency-Key: first-visit"; }

echo "== start three members"
for id in 1 2 3; do start $id; done
put 1 color red
leader=$(field 1 leader)
echo "member $leader is the leader; member $((leader % 3 + 1)) returns the color $(get $((leader % 3 + 1)) color)"
echo "an increment returns $(visit "$leader")"

echo "== kill -9 member $leader"
{ kill -9 "${pid[$leader]}"; wait "${pid[$leader]}" || true; } 2>/dev/null
other=$((leader % 3 + 1))
since=$(date +%s%N)
put $other color green
echo "the next write took $((($(date +%s%N) - since) / 1000000)) ms; member $(field $other leader) is the leader, the color is $(get $other color)"
echo "the retry returns $(visit $other), and the counter is still $(get $other visits)"

echo "== write 300 keys, more than the log keeps, then start member $leader again"
sleep 5 # the leader retains its log for a silent member for a few election timeouts
to=$(http $other)
for i in $(seq 300); do echo "url = http://$to/kv/key-$i"; done >"$home/urls"
curl -sS --fail -X PUT -d "a value" -K "$home/urls" >/dev/null
start "$leader"
echo "member $leader returns the color $(get "$leader" color)"
grep "from a snapshot" "$home/$leader.log"
echo "== done"
