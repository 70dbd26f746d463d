#!/usr/bin/env bash
# Starts a group of three members, kills the leader with kill -9, continues with the others, and starts the killed member again.
# usage: samples/RaftKeyValue/walk.sh [FIRST_PORT]      uses six ports from FIRST_PORT on, 7001 by default
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
need_dotnet
need curl curl
program=artifacts/bin/RaftKeyValue/release/RaftKeyValue
[ -x "$program" ] || dotnet build samples/RaftKeyValue -c Release -v:q -nologo

first=${1:-7001}
limit=300 # the maximum time of a step in seconds
home=$(mktemp -d)
declare -A pid
trap 'kill "${pid[@]}" 2>/dev/null || true; wait; rm -r "$home"' EXIT
peers="1=127.0.0.1:$first,2=127.0.0.1:$((first + 1)),3=127.0.0.1:$((first + 2))"
http() { echo "127.0.0.1:$((first + 2 + $1))"; }
start() { # MEMBER [--new]
  "$program" --id "$1" --peers "$peers" --data "$home/$1" --http "$(http "$1")" --snapshot-entries 100 "${@:2}" >>"$home/$1.log" 2>&1 &
  pid[$1]=$!
}
# -L: only the leader executes writes, and the others redirect. A request that failed is repeated. This is safe even if it was executed.
ask() { # MEMBER PATH CURL-OPTION...
  local end=$((SECONDS + limit))
  until curl -sS -L --fail "${@:3}" "http://$(http "$1")/$2" 2>>"$home/curl.log"; do
    if [ $SECONDS -ge $end ]; then echo "Error: no response within $limit s" >&2; tail -n 20 "$home"/*.log >&2; return 1; fi
    sleep 0.05
  done
}
put() { ask "$1" "kv/$2" -X PUT -d "$3" >/dev/null; }
get() { ask "$1" "kv/$2"; }
field() { ask "$1" status | sed -n "s/^$2 //p"; }
until_is() { # MEMBER FIELD VALUE
  local end=$((SECONDS + limit))
  until [ "$(field "$1" "$2")" = "$3" ]; do
    if [ $SECONDS -ge $end ]; then echo "Error: $2 of member $1 is not $3 after $limit s" >&2; tail -n 20 "$home"/*.log >&2; exit 1; fi
    sleep 0.1
  done
}

echo "== start three members"
for id in 1 2 3; do start $id --new; done
put 1 colour red
leader=$(field 1 leader)
echo "member $leader is the leader; member $((leader % 3 + 1)) returns the colour $(get $((leader % 3 + 1)) colour)"

echo "== kill -9 of member $leader"
{ kill -9 "${pid[$leader]}"; wait "${pid[$leader]}" || true; } 2>/dev/null
other=$((leader % 3 + 1))
since=$(date +%s%N)
put $other colour green
echo "the next write took $((($(date +%s%N) - since) / 1000000)) ms; member $(field $other leader) is the leader, the colour is $(get $other colour)"

echo "== write 300 keys, more than the log keeps, then start member $leader again"
to=$(http "$(field $other leader)")
for i in $(seq 300); do echo "url = http://$to/kv/key-$i"; done >"$home/urls"
curl -sS --fail -X PUT -d "a value" -K "$home/urls" >/dev/null
start "$leader"
until_is "$leader" keys 301
until_is "$leader" applied "$(field $other applied)"
grep "restored from a snapshot" "$home/$leader.log" | tail -n 1
echo "member $leader has $(field "$leader" keys) keys, and returns the colour $(get "$leader" colour)"
echo "== done"
