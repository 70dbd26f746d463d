#!/usr/bin/env bash
# Measures speed and memory. Results are in docs/reference/performance.md. SWARM_BENCH_DIR selects the disk.
# Expect the comparisons to run for several minutes after the build, and failover for much longer.
# usage: eng/checks/bench.sh NAME [ARGUMENT...]
#
#   calibrate [SECONDS]       this machine's CPU, durable 4 KiB writes and TLS round trips (default: 2 s each). Most benchmarks run this
#                             first. Publish the result with your numbers so that others can compare them
#   sweep [FEATURE...]        each feature through C#, swarmctl, the Docker API and the dashboard, at a usual size and ten times that.
#                             FEATURE is services, secrets, stacks, resources, logs, files, commands, jobs or snapshots (default: all).
#                             Requires root
#   bulk                      the rate of running jobs on three processes, alone and while a bulk enqueue is stored
#   limits [JOBS] [SCHEDULES] a rate limit, partitions and schedules on three processes (default: 100000 of each)
#   claims [KEYS] [JOBS] [STORAGE_MIB]
#                             jobs, keys and locks on three processes with disks and TLS (default: 10000 keys, no job backlog test, default
#                             limits). Fails if a running host loses its lease, or a key runs on two hosts at once
#   flood [--seconds N] [KIND[:CLIENT]...]
#                             ten times the capacity of three hosts with half a core each. KIND is runs, enqueues, lists, watches or logs.
#                             CLIENT is remote, forwarded, embedded or raw (default: all, 60 s each, about 40 minutes). Requires root
#   peers [--keys N] [--seconds N] [PEER...]
#                             job queues side by side (swarm, wolverine, wolverine-quorum, hangfire), and keys on Swarm, orleans and akka
#                             (default: all, 10000 keys, 3 s per round of jobs). Installs PostgreSQL and starts temporary servers
#   quiet [SETUP...]          CPU time, latency and disk writes at 50 individual jobs per second. One host: swarm-single, wolverine-single.
#                             Three hosts: swarm, wolverine, wolverine-quorum, hangfire (default: all, 135 s each). Every process on the
#                             machine counts, so stop other work first
#   footprint                 a jobs-only web application on Swarm, Hangfire with SQLite, and Orleans: startup, memory and idle CPU time
#   backplanes                the Swarm and Redis SignalR backplanes, on three processes. Installs Redis and starts a temporary server
#   raft-peers                writes and linearizable reads on RaftGroup and DotNext, three processes each (about 3 minutes)
#   embedded                  a small web application without a node, with a node and with Orleans: startup, memory and idle CPU time
#   native                    size and memory of an empty, a jobs-only and a containers-only web application with Native AOT. Requires root
#   nodes [SWARMKIT]          1,000 nodes join, idle and run 10,000 tasks: on native swarmd, on swarmd with the JIT, and on SwarmKit's
#                             swarmd if you pass its path
#   writes                    writes per second on swarmd and etcd, three processes each. Downloads Debian's etcd
#   scheduler [OPTION...]     scheduler microbenchmarks. Options are passed to BenchmarkDotNet, for example --job short
#   raft-parts [OPTION...]    the same for Raft: commits, appends, encryption and recovery
#   costs [ROW...]            control plane time and memory per task
#   job-json                  CPU time to serialize a job, with and without the checks against data loss
#   managers [SECONDS] [ROW[:CALLERS]...]
#                             writes on full managers with network and disk. ROW is three, control, bulk or one (default: all, 5 s each)
#   scale [OPTION...] STEP... managers under load from simulated nodes, for example: scale --nodes 1000 join idle:30 create:10000. Pass
#                             --swarmkit PATH to measure SwarmKit's swarmd, or no arguments to list all options and steps
#   scale plot CSV... --out DIRECTORY
#                             plots the results of scale --csv FILE
#   raft [SECONDS]            the Raft core with three members in one process, and the on-disk log (default: 5 s per row)
#   converge [RUNS] [NODES] [TASKS]
#                             time for an in-process cluster to start all of a service's tasks (default: 20 runs, 3 nodes, 300 tasks)
#   inproc [TASKS] [ROUNDS]   in-process tasks: time until all are running, and memory per task (default: 10000 tasks, 5 rounds)
#   failover [KILLS]          kill -9 in a three-process cluster under load: recovery time for replicas and leader-only work, and failed
#                             calls (default: 20 leader kills and 20 follower kills)
#   docker [--runs N] [--replicas N] [--rounds N]
#                             container startup: Engine API, docker run, our executor, our service and a Docker Swarm mode service
#   runs process|container|sandbox|pool [ROUNDS]
#                             RunAsync versus Process.Start or Docker.DotNet, a sandbox's commands, files and resumes versus Docker.DotNet,
#                             or a warm claim versus a cold start (default: 3 rounds)
#   snapshots [ROUNDS] [FILES]
#                             a snapshot and a fork on another engine versus docker commit, save and load, and a volume move versus a tar
#                             pipe (default: 3 rounds, and 50,000 files of 20 kB)
#   gateway [SECONDS]         requests and bytes through a gateway to another host: to an open port, a direct tunnel and a manager's relay
#                             (default: 5 s each, about 3 minutes). Requires root
#   waiting-clients [--clients N] [--services N] [--seconds N] [--rounds N]
#                             clients that wait for services, as `docker service create` does, compared with a Docker Engine
#   net [ROUNDS]              kernel configuration versus the standard tools, DNS, and overlays (default: 7 rounds). If this kernel lacks
#                             IPVS, it also runs under a separate kernel. Results from the two kernels are not comparable
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
load=artifacts/bin/Load/release/Load
micro=artifacts/bin/Micro/release/Micro

# calibrate [SECONDS]: builds benchmarks/Load and measures this machine.
calibrate() {
  build_with_dotnet benchmarks/Load
  "$load" calibrate "$@"
  echo
}

# with_engine SCENARIO [ARGUMENT...]: runs a scenario that starts swarmd and Docker Engines.
with_engine() {
  need_engine || exit 1
  build_with_dotnet samples/swarmd
  calibrate 1
  exec "$load" "$1" artifacts/bin/swarmd/release/swarmd "${@:2}"
}

# run_generator COMMAND [ARGUMENT...]: runs Load with low-overhead runtime settings, to leave the CPUs to the servers it measures.
# The settings are in a file because those servers would inherit environment variables.
run_generator() {
  build_with_dotnet benchmarks/Load
  exec dotnet exec --runtimeconfig "$PWD/${load%/*}/generator.runtimeconfig.json" "$load.dll" "$@"
}

bench_calibrate() { calibrate "$@"; }
bench_bulk() { calibrate 1; exec "$load" bulk; }
bench_limits() { calibrate 1; exec "$load" limits "$@"; }

bench_claims() { calibrate 1; exec "$load" claims "$@"; }
bench_flood() { calibrate 1; exec "$load" flood "$@"; }
bench_costs() { build_and_run benchmarks/Micro costs "$@"; }
bench_managers() { calibrate; build_and_run benchmarks/Micro managers "$@"; }
bench_converge() { calibrate 1; exec "$load" converge "$@"; }
bench_inproc() { calibrate 1; exec "$load" inproc "$@"; }
bench_docker() { with_engine docker "$@"; }
bench_waiting_clients() { with_engine waiting-clients "$@"; }
bench_scheduler() { build_and_run benchmarks/Micro --filter '*Scheduling*' --inProcess "$@"; }
bench_raft_parts() { build_and_run benchmarks/Micro --filter '*Raft*' --inProcess "$@"; }

bench_runs() {
  [ "${1:-process}" = process ] || { need_engine && need_guest; } || exit 1
  calibrate 1
  exec "$load" runs "$@"
}

bench_sweep() {
  need_engine && need_guest || exit 1
  build_with_dotnet samples/swarmd samples/swarmctl
  calibrate 1
  exec "$load" sweep artifacts/bin/swarmd/release/swarmd artifacts/bin/swarmctl/release/swarmctl "$@"
}

bench_snapshots() {
  need_engine && need_guest || exit 1
  calibrate 1
  exec "$load" snapshots "$@"
}

bench_gateway() {
  need wrk wrk iproute2 ip curl curl && need_server nginx || exit 1
  build_with_dotnet samples/swarmd samples/swarmctl
  calibrate 1
  exec eng/checks/gateway.sh "$@"
}

bench_failover() {
  build_with_dotnet samples/Applications/EmbeddedHost
  calibrate 1
  exec "$load" failover "$PWD/artifacts/bin/EmbeddedHost/release/EmbeddedHost" "${1:-20}"
}

bench_embedded() {
  local precompiled=artifacts/precompiled-host
  build_with_dotnet benchmarks/Peers
  attended dotnet publish benchmarks/SmallHost --use-current-runtime -p:PublishReadyToRun=true -o $precompiled -v:q -nologo
  build_with_dotnet benchmarks/SmallHost
  run_generator compare-hosts artifacts/bin/SmallHost/release/SmallHost $precompiled/SmallHost \
    artifacts/bin/Peers/release/Peers
}

bench_native() {
  local app out=$PWD/artifacts/aot/small-host linker=gcc engine state memory
  need_engine && need_native "$architecture_here" && need_guest || exit 1
  ! command -v clang >/dev/null 2>&1 || linker=clang
  for app in Empty Jobs Containers; do
    # An incremental build doesn't notice that the entry point has changed.
    rm -rf artifacts/obj/SmallHost/release_*
    attended dotnet publish benchmarks/SmallHost -r "linux-$architecture_here" -p:NativeApp=$app -p:CppCompilerAndLinker=$linker \
      -p:SwarmSkipAnalysis=true -p:TreatWarningsAsErrors=false -o "$out/$app" -v:q -nologo
  done
  dotnet restore benchmarks/SmallHost -v:q

  # The engine exits when this script does, at the end of its standard input.
  coproc eng/labs/engine.sh --commanded
  read -r _ engine <&"${COPROC[0]}"
  echo start >&"${COPROC[1]}"
  read -r state <&"${COPROC[0]}"
  [ "$state" = ok ] || { echo "Error: the engine did not start: $state" >&2; exit 1; }
  for app in Empty Jobs Containers; do
    memory=$(for _ in 1 2 3; do
      state=$(mktemp -d)
      DOCKER_HOST=unix://$engine/docker.sock "$out/$app/SmallHost" --urls=http://127.0.0.1:0 --contentRoot="$out/$app" \
        --Swarm:StateDirectory="$state" || exit 1
      rm -rf "$state"
    done | sort -n | sed -n 2p)
    echo "$app: executable $(($(stat -c %s "$out/$app/SmallHost") >> 20)) MiB, memory $((memory >> 20)) MiB (median of 3)"
  done
}

bench_nodes() {
  need_native "$architecture_here" && publish_native swarmd "$architecture_here" artifacts/aot/swarmd || exit 1
  build_with_dotnet samples/swarmd
  # The machine's OpenSSL configuration may prefer a key exchange that costs twice as much.
  export OPENSSL_CONF=/dev/null
  run_generator compare-nodes --native artifacts/aot/swarmd/swarmd --swarmd artifacts/bin/swarmd/release/swarmd \
    ${1:+--swarmkit "$1"}
}

bench_writes() {
  local etcd=$PWD/artifacts/tools/etcd
  [ -x "$etcd/usr/bin/etcd" ] || unpack_debian "$etcd" trixie download etcd-server
  build_with_dotnet samples/swarmd
  run_generator compare-writes --swarmd artifacts/bin/swarmd/release/swarmd --etcd "$etcd/usr/bin/etcd"
}

bench_peers() {
  local keys=10000
  if [[ " $* " =~ \ --keys\ ([0-9]+)\  ]]; then keys=${BASH_REMATCH[1]}; fi
  need_postgresql || exit 1
  build_with_dotnet benchmarks/Peers
  calibrate 1
  # Swarm's side of the key comparison.
  [[ " $* " =~ \ (swarm|wolverine|hangfire) && ! " $* " =~ \ (orleans|akka) ]] || "$load" claims "$keys"
  exec artifacts/bin/Peers/release/Peers "$@"
}

bench_quiet() {
  need_postgresql || exit 1
  build_with_dotnet benchmarks/Peers
  calibrate 1
  [ $# -gt 0 ] || set -- swarm-single wolverine-single swarm wolverine wolverine-quorum hangfire
  exec artifacts/bin/Peers/release/Peers "${@/#/quiet-}"
}

bench_footprint() {
  build_with_dotnet benchmarks/Peers
  calibrate 1
  exec artifacts/bin/Peers/release/Peers footprint
}

bench_raft_peers() {
  build_with_dotnet benchmarks/Peers
  calibrate 1
  exec artifacts/bin/Peers/release/Peers raft
}

bench_backplanes() {
  need redis-server redis-server
  build_with_dotnet benchmarks/Peers
  calibrate 1
  exec artifacts/bin/Peers/release/Peers signalr-{swarm,redis,swarm,redis,swarm,redis}
}

bench_scale() {
  if [[ $# -gt 0 && $1 != plot && " $* " != *" --swarmd "* && " $* " != *" --swarmkit "* ]]; then
    build_with_dotnet samples/swarmd
    set -- --swarmd artifacts/bin/swarmd/release/swarmd "$@"
  fi
  run_generator scale "$@"
}

bench_job_json() {
  build_with_dotnet benchmarks/Micro
  "$micro" job-json
}

bench_raft() {
  calibrate
  build_with_dotnet benchmarks/Micro
  "$micro" raft-core "${1:-5}"
  echo
  "$micro" raft-log "${1:-5}"
}

bench_net() {
  need util-linux taskset user-mode-linux linux.uml kmod modprobe iproute2 ip iptables iptables nftables nft ipvsadm ipvsadm
  build_with_dotnet benchmarks/Load
  "$load" net "$@"
  [ -e /proc/net/ip_vs ] || exec eng/labs/kernel-lab.sh -m 2G -t 900 -- "$load" net "$@"
}

run_named bench "$@"
