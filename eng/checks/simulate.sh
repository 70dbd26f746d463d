#!/usr/bin/env bash
# Runs a fault-injection simulation with more seeds than ./test.sh uses, or replays one seed. A failing simulation prints its seed.
# usage: eng/checks/simulate.sh NAME [FIRST_SEED] [SEEDS] [ARGUMENT...]      FIRST_SEED defaults to 1
#
#   claims FIRST_SEED SEEDS [ACTIONS]    jobs, keys and locks under faults that last about as long as a lease (default: 1,000 seeds). For
#                                        ACTIONS, see managers
#   sleep FIRST_SEED SEEDS [ACTIONS]     a single host that sleeps between faults, then grows to three (default: 1,000 seeds)
#   claim-protocol FIRST_SEED SEEDS [ACTIONS]
#                                        the same invariants and claims code, on models of Raft and gRPC (default: 50,000 seeds)
#   cluster FIRST_SEED SEEDS [NODES] [TASKS] [FAULTS] [LOSS]
#                                        a cluster that must eventually run all tasks (default: 500 seeds)
#   histories FIRST_SEED SEEDS [STEPS]   all operations in random order; checks invariants after each step (default: 1,000 seeds, 60 steps)
#   hosts FIRST_SEED SEEDS [ACTIONS]     full hosts with peers, work, schedules, scaling, networks, volumes and host names, under clock
#                                        skew, cloned directories, address changes, pauses, blocked threads, CPU starvation, slow disks, low
#                                        memory, floods, lost directories, corrupt files and poison jobs (default: 1,000 seeds).
#                                        For single seeds and ACTIONS, see managers
#   managers FIRST_SEED SEEDS [ACTIONS]  full managers; each node must converge to its last requested state (default: 20,000 seeds). A
#                                        single seed prints a full trace. ACTIONS selects a subset of its actions, for example 0,3,7
#   peers FIRST_SEED SEEDS               nodes that bootstrap with the same peers must never form two clusters (default: 1,000,000 seeds)
#   raft FIRST_SEED SEEDS [trace]        Raft members, with and without lost directories (default: one seed); trace prints all events.
#                                        Set SWARM_RAFT_SIM_ONLY=WithLostDirectories to run only that variant
#   rollouts FIRST_SEED SEEDS [ACTIONS]  a Kubernetes model replaces, adds and removes full hosts, under all other faults (default: 20,000
#                                        seeds). For single seeds and ACTIONS, see managers
#   sandboxes FIRST_SEED SEEDS [ACTIONS] runs, commands, suspensions and a warm pool under crashes, power cuts, partitions and clock jumps
#                                        (default: 300 seeds). For single seeds and ACTIONS, see managers
#   snapshots FIRST_SEED SEEDS [ACTIONS] workspaces with volumes and a database that are saved, restored and moved under crashes, prunes,
#                                        drains, full disks, corrupt copies, and machines that are lost or return (default: 300 seeds). For
#                                        ACTIONS, see managers
#   two-clusters FIRST_SEED SEEDS        two clusters behind one name, under faults and commands; one must stop (default: 200 seeds)
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh

# These simulations allocate heavily, and almost all objects are short-lived. A larger gen 0 avoids most garbage collections.
large_generation=(DOTNET_GCgen0size=0x4000000 DOTNET_TieredPGO=1)

# seeds FIRST_SEED SEEDS: sets the seed range for a test. See tests/Swarm.Tests.Support/TestSeeds.cs.
seeds() {
  [[ $1 =~ ^[0-9]+$ && $2 =~ ^[1-9][0-9]*$ ]] || { echo "Error: the first seed and the number of seeds must be numbers; see --help." >&2; exit 2; }
  export SWARM_SEEDS=$1-$((10#$1 + $2 - 1))
}

simulate_cluster() { build_and_run tests/Swarm.Simulator "${1:-1}" "${2:-500}" "${@:3}"; }

simulate_histories() {
  seeds "${1:-1}" "${2:-1000}"
  export SWARM_HISTORY_STEPS=${3:-60} "${large_generation[@]}"
  build_and_test tests/Swarm.Testing.Tests --filter-method '*RandomHistoryTests.AllOperations_*' --output Detailed
}

simulate_claims() {
  seeds "${1:-1}" "${2:-1000}"
  export "${large_generation[@]}"
  [ -z "${3:-}" ] || export SWARM_SIM_ACTIONS=$3
  build_and_test tests/Swarm.Jobs.Tests --filter-method '*ClaimSimulationTests.RandomFaults_*'
}

simulate_sleep() {
  seeds "${1:-1}" "${2:-1000}"
  export "${large_generation[@]}"
  [ -z "${3:-}" ] || export SWARM_SIM_ACTIONS=$3
  build_and_test tests/Swarm.Jobs.Tests --filter-method '*SleepSimulationTests.RandomFaults_*'
}

simulate_claim_protocol() {
  seeds "${1:-1}" "${2:-50000}"
  export "${large_generation[@]}"
  [ -z "${3:-}" ] || export SWARM_SIM_ACTIONS=$3
  build_and_test tests/Swarm.Jobs.Tests --filter-method '*ClaimProtocolTests.RandomFaults_*'
}

simulate_hosts() {
  seeds "${1:-1}" "${2:-1000}"
  export "${large_generation[@]}"
  [ -z "${3:-}" ] || export SWARM_SIM_ACTIONS=$3
  build_and_test tests/Swarm.Node.Tests --filter-method '*SimulatedHostsTests.RandomFaults_*'
}

simulate_managers() {
  seeds "${1:-1}" "${2:-20000}"
  export "${large_generation[@]}"
  [ -z "${3:-}" ] || export SWARM_SIM_ACTIONS=$3
  build_and_test tests/Swarm.Node.Tests --filter-method '*SimulatedManagersTests.RandomScenarios_*'
}

simulate_peers() {
  seeds "${1:-1}" "${2:-1000000}"
  export "${large_generation[@]}"
  build_and_test tests/Swarm.Node.Tests --filter-method '*BootstrapSimulationTests.Seeds_*'
}

simulate_raft() {
  seeds "${1:-1}" "${2:-1}"
  [ "${3:-}" != trace ] || export SWARM_RAFT_SIM_TRACE=1
  build_and_test tests/Swarm.Raft.Tests --filter-method "*RaftSimulationTests.Seeds_${SWARM_RAFT_SIM_ONLY:-}*"
}

simulate_rollouts() {
  seeds "${1:-1}" "${2:-20000}"
  export "${large_generation[@]}"
  [ -z "${3:-}" ] || export SWARM_SIM_ACTIONS=$3
  build_and_test tests/Swarm.Node.Tests --filter-method '*RolloutSimulationTests.RandomActions_*'
}

# run_containers CLASS FIRST_SEED SEEDS ACTIONS
run_containers() {
  seeds "${2:-1}" "${3:-300}"
  export "${large_generation[@]}"
  [ -z "${4:-}" ] || export SWARM_SIM_ACTIONS=$4
  build_and_test tests/Swarm.Node.Tests --filter-method "*$1.RandomFaults*"
}

simulate_sandboxes() { run_containers SimulatedSandboxTests "$@"; }

simulate_snapshots() { run_containers SimulatedSnapshotTests "$@"; }

simulate_two_clusters() {
  seeds "${1:-1}" "${2:-200}"
  export "${large_generation[@]}"
  build_and_test tests/Swarm.Node.Tests --filter-method '*TwoClustersTests.RandomFaultsAndCommands_*'
}

run_named simulate "$@"
