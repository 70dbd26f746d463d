#!/usr/bin/env bash
# Publishes swarmctl and swarmd with NativeAOT, then exercises both. This takes a few minutes.
# Reports whether each program works and any compiler warnings about its dependencies, then the CPU time of "swarmctl node ls". The exit
# code is 0 if both programs work and swarmctl has no warnings.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. eng/lib/need.sh
help_if_requested "$@"
need_native "$architecture_here" || exit 1

bad=0
for sample in swarmctl swarmd; do
  out="artifacts/aot/$sample"
  log="$out.log"
  started=$SECONDS
  publish_native "$sample" "$architecture_here" "$out" || { bad=1; continue; }

  # Count the warnings by assembly.
  warnings=$(grep -oE "warning IL[0-9]+: .*" "$log" | sed -E 's/^warning (IL[0-9]+): ([A-Za-z0-9.]+).*/  \1 \2/' | sort | uniq -c | sort -rn)
  [ -z "$warnings" ] || head -n 10 <<<"$warnings"
  if [ "$sample" = swarmctl ] && [ -n "$warnings" ]; then
    echo "$sample: has warnings; see $log"
    bad=1
  fi

  for argument in --version --help; do
    if text=$("$out/$sample" $argument 2>&1) && [ -n "$text" ]; then
      echo "$sample $argument: works ($(head -n 1 <<<"$text"))"
    else
      echo "$sample $argument: fails: $text"
      bad=1
    fi
  done
  echo "$sample: $(($(stat -c %s "$out/$sample") / 1024 / 1024)) MiB, published in $((SECONDS - started)) s"
done
[ $bad = 0 ] || exit $bad

# Start a node and time the client.
state=$(mktemp -d)
socket="$state/swarm.sock"
artifacts/aot/swarmd/swarmd -d "$state/node" --listen-control-api "$socket" --listen-remote-api 127.0.0.1:0 --executor process \
  --process-user "$(id -un)" --docker-api "unix://$state/docker.sock" >"$state/log" 2>&1 &
node=$!
trap 'kill $node 2>/dev/null; wait $node 2>/dev/null; rm -rf "$state"' EXIT
nodes() { artifacts/aot/swarmctl/swarmctl --socket "$socket" node ls; }
for _ in $(seq 300); do nodes >/dev/null 2>&1 && break; sleep 0.1; done
nodes || { echo "swarmctl node ls failed"; tail "$state/log"; exit 1; }

# The message attributes must survive trimming, because they define the JSON that the Docker CLI sees.
api=$(curl -sS --max-time 60 --unix-socket "$state/docker.sock" http://docker/v1.50/nodes 2>&1)
grep -qF '"Spec":{"Labels":{},"Role":"manager","Availability":"active"}' <<<"$api" || { echo "swarmd --docker-api: fails: $api"; exit 1; }
echo "swarmd --docker-api: works"
runs=20 TIMEFORMAT='%U %S'
{ time for ((i = 0; i < runs; i++)); do nodes >/dev/null; done; } 2>&1 |
  awk -v runs=$runs '{ printf "swarmctl node ls: %.0f ms of CPU time (average of %d runs)\n", ($1 + $2) * 1000 / runs, runs }'
