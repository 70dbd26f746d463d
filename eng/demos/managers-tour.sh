#!/usr/bin/env bash
# The run.sh --managers demo. Argument 1: yes = stop the cluster after the last step. Argument 2: the number of managers.
set -uo pipefail
once=${1:-no} managers=${2:-3} workers=2 executor=process
root=$(cd "$(dirname "$0")/../.." && pwd)
. "$root/eng/lib/need.sh"
help_if_requested "$@"
. "$root/eng/lib/tour.sh"

socket_of() { echo "$state/node-$1/swarm.sock"; }
address_of() { echo "${remote%:*}:$((${remote##*:} + $1 - 1))"; }
at() { local n=$1; shift; SWARM_SOCKET=$(socket_of "$n") "$swarmctl" "$@"; }
now_ms() { echo $(($(date +%s%N) / 1000000)); }

for i in $(seq "$managers"); do must_be_free "$(address_of "$i")"; done

say "Start $managers managers on $remote and the next ports"
# With --no-new-cluster, a manager that loses its state directory stops instead of creating a second cluster.
first=(--listen-control-api "$(socket_of 1)" --listen-remote-api "$remote")
mkdir -p "$state/node-1"
"$swarmd" init --state-dir "$state/node-1" --hostname node-1 --executor "$executor" --process-user "$(id -un)" "${first[@]}" \
  >"$state/node-1.log" 2>&1 || die "failed to create the cluster: $(tail -n 1 "$state/node-1.log")"
start_node node-1 --no-new-cluster "${first[@]}"
eventually "the first manager responds" responds
cluster=$(ctl cluster inspect default)
token=$(token_of Manager <<<"$cluster")
[ -n "$token" ] || die "the cluster shows no manager token"
for i in $(seq 2 "$managers"); do
  start_node "node-$i" --listen-control-api "$(socket_of "$i")" --listen-remote-api "$(address_of "$i")" --join-addr "$remote" --join-token "$token"
  eventually "node-$i has joined" at "$i" cluster inspect default
done

say "Start two workers"
token=$(token_of Worker <<<"$cluster")
for i in $(seq $((managers + 1)) $((managers + workers))); do start_node "node-$i" --join-addr "$remote" --join-token "$token"; done
eventually "all nodes are READY" nodes_ready $((managers + workers))
ctl node ls

say "Create a service with six replicas on the workers"
attend service create --name web --runtime process --command "$replica" --replicas 6 --constraint node.role==worker \
  --update-parallelism 1 --update-delay 1s --wait --wait-timeout "${limit}s" || die "the service did not start"
progress 6/6

say "Update the service: set VERSION=2 on one replica at a time"
updated() { # COUNT: checks that at least COUNT running tasks have the new version
  local id n=0
  for id in $(running_tasks); do ctl task inspect "$id" | grep -q 'VERSION=2' && n=$((n + 1)); done
  [ "$n" -ge "$1" ]
}
ctl service update web --env VERSION=2 --detach || die "failed to update the service"
eventually "two replicas have the new version" updated 2

find_leader() { leader=$(ctl node ls | awk '$NF == "*" { sub("node-", "", $2); print $2 }') && [ -n "$leader" ]; }
eventually "the managers have a leader" find_leader
other=$((leader % managers + 1))
SWARM_SOCKET=$(socket_of "$other")
export SWARM_SOCKET
say "Kill the leader, node-$leader, during the update"
kill -KILL "${pids[$leader - 1]}"
killed=$(now_ms)
pids[leader - 1]=
tries=0
until ctl node update "node-$((managers + 1))" --label "asked=$((tries += 1))" >/dev/null 2>&1; do
  [ $(($(now_ms) - killed)) -lt $((limit * 1000)) ] || die "no manager accepted a request within $limit s"
done
printf '   The cluster was without a leader for at most %d ms. Then it accepted the next request.\n' $(($(now_ms) - killed))

say "The new leader completes the update"
eventually "all six replicas have the new version" updated 6
progress 6/6
ctl node ls
ctl task ls

say "Restart node-$leader"
start_node "node-$leader" --no-new-cluster --listen-control-api "$(socket_of "$leader")" --listen-remote-api "$(address_of "$leader")"
back() { at "$leader" service ls | grep -q ' 6/6' && at "$leader" node ls | awk -v n="node-$leader" '$2 == n && / READY / && / REACHABLE/ { ok = 1 } END { exit !ok }'; }
eventually "node-$leader has the current state" back
ctl node ls

if [ "$once" = yes ]; then
  say "All steps converged. Stopping the cluster"
  ctl service rm web || die "failed to remove the service"
  eventually "the removed service's tasks have stopped" no_tasks
  exit 0
fi

say "Try these commands"
cat <<TEXT
   export SWARM_SOCKET=$SWARM_SOCKET
   bin/swarmctl node ls
   bin/swarmctl node demote node-$leader
   bin/swarmctl node promote node-$((managers + 1))
   bin/swarmctl service update web --replicas 12
   kill -9 PID      (the managers' process IDs are ${pids[*]:0:$managers})
TEXT
stay
