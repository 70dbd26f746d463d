#!/usr/bin/env bash
# Runs a check that is too long or too large for ./test.sh. The exit code is 0 if the check succeeds. TMPDIR selects the disk.
# usage: eng/checks/soak.sh NAME [ARGUMENT...]
#
#   raft [MINUTES]            writes 1 MiB entries and snapshots to an on-disk log at full speed. Memory and disk usage must stay flat, and
#                             no proposal may stall (default: 10 minutes)
#   manager-kills [KILLS] [MANAGERS]
#                             kills, stops and disconnects managers while clients read and write, and reports write downtime. No write may
#                             be lost (default: 500 kills, 3 managers). Set SWARM_SEED to replay an earlier run's faults
#   large-snapshot [GIB]      restarts a manager from a large snapshot. Its state must be unchanged, and startup may use up to 1.3 times its
#                             steady-state memory (default: 3 GiB, which needs 10 GiB of disk space and 10 GiB of memory)
#   many-tasks [TASKS]        starts process tasks on one worker. The worker must stay READY, and no task may be created twice (default:
#                             2000 tasks)
#   strangers [SECONDS] [CLIENTS]
#                             clients without a certificate send slow, large and incomplete requests to a manager. All nodes must stay
#                             READY, new nodes must be able to join, and memory may grow by at most 50 MiB (default: 60 s, 500 clients).
#                             SWARM_WALKTHROUGH_ADDRESS sets the address
#   year [SEED] [DAYS]        simulates 30 nodes, including three managers, through failures, full disks, partitions, deployments, upgrades,
#                             scaling and certificate rotation, skipping idle hours. After each step, all work must be running, and state,
#                             disk usage, timers and memory must be within limits (default: seed 1, 365 days). SWARM_YEAR_LOGS=1 prints the
#                             logs of a failed step
#   tests [RUNS] [COMMAND...] runs a command while four processes keep the CPUs busy, to expose timing-dependent tests
#                             (default: 3 runs of dotnet test)
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. eng/lib/need.sh
root=$PWD executor=process

# start_manager: starts node-1 on $remote and stores the worker join token in $token.
start_manager() {
  start_node node-1 --listen-control-api "$SWARM_SOCKET" --listen-remote-api "$remote"
  eventually "the manager responds" responds
  token=$(ctl cluster inspect default | token_of Worker)
}

soak_raft() {
  export SWARM_RAFT_SOAK_MINUTES=${1:-10}
  build_and_test tests/Swarm.Raft.Tests --filter-class '*SoakTests'
}

soak_manager_kills() {
  need util-linux nsenter iproute2 ip || exit 1
  export SWARM_MANAGER_KILLS=${1:-500} SWARM_MANAGERS=${2:-3}
  build_and_test tests/Swarm.EndToEnd.Tests --filter-class '*ManagerFaultTests'
}

soak_large_snapshot() {
  size=${1:-3} program=artifacts/bin/Load/release/Load
  directory=$(mktemp -d) || exit 1
  trap 'rm -rf "$directory"' EXIT
  free=$(($(df --output=avail -k "$directory" | tail -1) / 1024 / 1024))
  [ "$free" -ge "$((3 * ${size%.*} + 1))" ] || { echo "Error: $directory has only $free GiB free. Set TMPDIR to a directory on a larger disk." >&2; exit 1; }
  build_with_dotnet benchmarks/Load || exit 1
  export DOTNET_TieredPGO=0 # as in swarmd
  attended "$program" large-snapshot write "$directory" "$size" && attended "$program" large-snapshot restart "$directory"
}

soak_many_tasks() {
  tasks=${1:-2000} port=$((20000 + RANDOM % 10000))
  ./run.sh --build || exit 1
  . eng/lib/tour.sh
  remote=127.0.0.1:$port
  running() { ctl task ls | grep -c ' RUNNING .* RUNNING '; }

  start_manager
  start_node node-2 --listen-control-api "$state/node-2/swarm.sock" --listen-remote-api "127.0.0.1:$((port + 1))" --join-addr "$remote" --join-token "$token"
  eventually "both nodes are READY" nodes_ready 2

  start=$SECONDS not_ready=0 lookups=0
  ctl service create --name many --runtime process --command sleep --args 100000 --replicas "$tasks" --constraint node.hostname==node-2 >/dev/null ||
    die "failed to create the service"
  until [ "$(running)" -ge "$tasks" ]; do
    nodes_ready 2 || not_ready=$((not_ready + 1))
    lookups=$((lookups + 1))
    check_nodes
    [ $((SECONDS - start)) -lt 900 ] || die "only $(running) of $tasks tasks are running after 900 s"
    sleep 1
  done
  took=$((SECONDS - start))
  # If the worker was presumed dead, extra tasks show up a little later.
  for _ in $(seq 20); do
    nodes_ready 2 || not_ready=$((not_ready + 1))
    lookups=$((lookups + 1))
    sleep 1
  done
  all=$(ctl task ls --all | awk 'NR > 2' | wc -l)
  echo "$tasks tasks are running after $took s. Tasks created: $all. The worker was not READY in $not_ready of $lookups checks."
  [ "$all" -eq "$tasks" ] && [ "$not_ready" -eq 0 ]
}

soak_strangers() {
  seconds=${1:-60} clients=${2:-500} program=artifacts/bin/Load/release/Load
  ./run.sh --build && build_with_dotnet benchmarks/Load || exit 1
  . eng/lib/tour.sh
  must_be_free "$remote"
  memory() { awk -v name="$1:" '$1 == name { print int($2 / 1024) }' "/proc/${pids[0]}/status"; } # in MiB; VmRSS: current, VmHWM: peak

  say "Start a manager and two workers"
  start_manager
  for i in 2 3; do start_node "node-$i" --join-addr "$remote" --join-token "$token"; done
  eventually "all nodes are READY" nodes_ready 3

  say "Send requests from $clients clients for $seconds s"
  # Warm up the manager, which has not JIT-compiled its code yet.
  "$program" anonymous "$remote" 4 20 ordinary || die "the ordinary clients failed"
  before=$(memory VmRSS) nodes=3 checks=0 joining=
  "$program" anonymous "$remote" "$clients" "$seconds" &
  load=$!
  leave() { kill "$load" 2>/dev/null; }
  start=$SECONDS
  while kill -0 "$load" 2>/dev/null; do
    check_nodes
    list=$(ctl node ls) && checks=$((checks + 1))
    grep -q ' DOWN ' <<<"$list" && die "a node is DOWN"
    if [ -n "$joining" ] && [ "$(grep -c ' READY ' <<<"$list")" -eq "$nodes" ]; then
      printf '   node-%d joined within %d s\n' "$nodes" $((SECONDS - joining))
      joining=
    fi
    if [ -z "$joining" ] && [ "$nodes" -lt 6 ] && [ $((SECONDS - start)) -ge $(((nodes - 3) * seconds / 4)) ]; then
      nodes=$((nodes + 1)) joining=$SECONDS
      start_node "node-$nodes" --join-addr "$remote" --join-token "$token"
    fi
    sleep 0.5
  done
  wait "$load" || die "the clients failed"
  [ "$nodes" -gt 4 ] || [ -z "$joining" ] || die "no node joined under load"
  most=$(memory VmHWM)
  printf '   Manager memory: %d MiB before, peaking at %d MiB under load (%+d MiB). No node was DOWN in %d checks.\n' \
    "$before" "$most" $((most - before)) "$checks"
  eventually "all nodes are READY" nodes_ready "$nodes"
  [ $((most - before)) -le 50 ] || die "memory usage grew by more than 50 MiB"
}

soak_year() {
  export SWARM_YEAR_SEED=${1:-1} SWARM_YEAR_DAYS=${2:-365} DOTNET_GCgen0size=0x4000000 DOTNET_TieredPGO=1
  build_and_test tests/Swarm.Node.Tests --filter-method '*SimulatedYearTests.AllEvents_*'
}

soak_tests() {
  runs=3
  if [[ "${1:-}" =~ ^[0-9]+$ ]]; then
    runs=$1
    shift
  fi
  [ "$runs" -gt 0 ] || { echo "Error: the number of runs must be at least 1." >&2; exit 2; }
  [ $# -gt 0 ] || set -- dotnet test
  mkdir -p artifacts

  busy=()
  for _ in 1 2 3 4; do
    (while :; do :; done) &
    busy+=($!)
  done
  trap 'kill "${busy[@]}" 2>/dev/null' EXIT
  trap 'exit 130' INT
  trap 'exit 143' TERM

  result=0
  for ((run = 1; run <= runs; run++)); do
    started=$SECONDS log=artifacts/test-under-load-$run.log outcome=passed
    "$@" >"$log" 2>&1 || outcome=FAILED result=1
    echo "run $run of $runs: $outcome after $((SECONDS - started)) s; see $log"
  done
  exit $result
}

run_named soak "$@"
