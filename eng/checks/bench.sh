#!/usr/bin/env bash
# Measures speed and memory. benchmarks/README.md has results. SWARM_BENCH_DIR selects the disk.
# Expect the comparisons to run for several minutes after the build, and failover for much longer.
# usage: eng/checks/bench.sh NAME [ARGUMENT...]
#
#   calibrate [SECONDS]       this machine: CPU, durable writes of 4 KiB, TLS round trips (default: 2 s for each). Most benchmarks run this one first.
#                             Publish its result with your figures, otherwise they cannot be compared
#   limits [JOBS] [SCHEDULES] a rate, partitions and schedules on three processes (default: 100000 of each)
#   claims [KEYS] [JOBS]      jobs, keys and locks on three processes with disks and TLS (default: 10000 keys, and no test of waiting jobs)
#   peers [--keys N] [--seconds N] [PEER...]
#                             claims, and then the same work with wolverine, wolverine-quorum, hangfire, orleans and akka (default: all, 10000
#                             keys, 3 s for each round of jobs). It installs PostgreSQL, and starts temporary servers
#   quiet [SETUP...]          CPU time, latency and disk writes at 50 single jobs per second. One host: swarm-single, wolverine-single. Three
#                             hosts: swarm, wolverine, wolverine-quorum, hangfire (default: all, 135 s each). It counts all processes of the
#                             machine, so stop other work
#   footprint                 a jobs-only web application on Swarm, Hangfire with SQLite, and Orleans: startup, memory and idle CPU time
#   backplanes                SignalR on three processes, with this backplane and with that for Redis. It installs Redis, and starts a temporary
#                             server
#   raft-peers                writes and linearizable reads on RaftGroup and DotNext, three processes each (about 3 minutes)
#   embedded                  a small web application without a node, with a node and with Orleans: start, memory and idle CPU time
#   nodes [SWARMKIT]          1,000 nodes join, idle and run 10,000 tasks: on native swarmd, on swarmd with the JIT, and on SwarmKit's
#                             swarmd if you pass its path
#   writes                    writes per second on three processes of swarmd and of etcd. It downloads Debian's etcd
#   scheduler [OPTION...]     BenchmarkDotNet measures the scheduler. The options are its own, for example --job short
#   raft-parts [OPTION...]    the same for Raft: commits, appends, encryption and recovery
#   costs [ROW...]            time and memory of the control plane for each task
#   managers [SECONDS] [ROW[:CALLERS]...]
#                             changes on complete managers with network and disk. ROW is three, control, bulk or one (default: all, 5 s for each)
#   scale [OPTION...] STEP... managers under the load of simulated nodes, for example: scale --nodes 1000 join idle:30 create:10000. With --swarmkit PATH,
#                             it measures the swarmd of SwarmKit. Without arguments, it shows all options and steps
#   scale plot CSV... --out DIRECTORY
#                             draws the results of scale --csv FILE
#   raft [SECONDS]            the Raft core with three members in one process, and the log on disk (default: 5 s for each row)
#   converge [RUNS] [NODES] [TASKS]
#                             the time until an in-process cluster runs all tasks of a service (default: 20 runs, 3 nodes, 300 tasks)
#   inproc [TASKS] [ROUNDS]   tasks inside the host program: the time until all run, and the memory for each (default: 10000 tasks, 5 rounds)
#   failover [KILLS]          kill -9 in a cluster of three processes under load: the time until copies and leader-only work run again, and
#                             failed calls (default: 100 kills of the leader and 100 of a follower)
#   docker [--runs N] [--replicas N] [--rounds N]
#                             the start of containers: Engine API, docker run, our executor, our service, a service of the engine's own swarm mode
#   runs process|container|pool [ROUNDS]
#                             RunAsync versus Process.Start or Docker.DotNet, or a warm claim versus a cold start (default: 3 rounds)
#   waiting-clients [--clients N] [--services N] [--seconds N] [--rounds N]
#                             clients that wait for services, as `docker service create` does, beside a Docker Engine
#   net [ROUNDS]              the configuration of the kernel beside the usual tools, DNS, and overlays (default: 7 rounds). If this kernel has no IPVS,
#                             it also runs under a separate kernel. Do not compare the figures of the two kernels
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
bench_limits() { calibrate 1; exec "$load" limits "$@"; }

bench_claims() { calibrate 1; exec "$load" claims "$@"; }
bench_costs() { build_and_run benchmarks/Micro costs "$@"; }
bench_managers() { calibrate; build_and_run benchmarks/Micro managers "$@"; }
bench_converge() { calibrate 1; exec "$load" converge "$@"; }
bench_inproc() { calibrate 1; exec "$load" inproc "$@"; }
bench_docker() { with_engine docker "$@"; }
bench_waiting_clients() { with_engine waiting-clients "$@"; }
bench_scheduler() { build_and_run benchmarks/Micro --filter '*Scheduling*' --inProcess "$@"; }
bench_raft_parts() { build_and_run benchmarks/Micro --filter '*Raft*' --inProcess "$@"; }

bench_runs() {
  [ "${1:-process}" = process ] || need_engine || exit 1
  calibrate 1
  exec "$load" runs "$@"
}

bench_failover() {
  build_with_dotnet samples/EmbeddedHost
  calibrate 1
  exec "$load" failover "$PWD/artifacts/bin/EmbeddedHost/release/EmbeddedHost" "${1:-100}"
}

bench_embedded() {
  local precompiled=artifacts/precompiled-host
  build_with_dotnet benchmarks/Peers
  attended dotnet publish benchmarks/SmallHost --use-current-runtime -p:PublishReadyToRun=true -o $precompiled -v:q -nologo
  build_with_dotnet benchmarks/SmallHost
  run_generator compare-hosts artifacts/bin/SmallHost/release/SmallHost $precompiled/SmallHost \
    artifacts/bin/Peers/release/Peers
}

bench_nodes() {
  need_native "$architecture_here" && publish_native swarmd "$architecture_here" artifacts/aot/swarmd || exit 1
  build_with_dotnet samples/swarmd
  # The configuration of a machine can prefer a key exchange that costs twice as much.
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
  "$load" claims "$keys"
  echo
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
