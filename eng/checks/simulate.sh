#!/usr/bin/env bash
# Runs a simulation with faults for more seeds than ./test.sh does, or repeats one seed. A simulation that fails prints its seed.
# usage: eng/checks/simulate.sh NAME [FIRST_SEED] [SEEDS] [ARGUMENT...]      the default of FIRST_SEED is 1
#
#   claims FIRST_SEED SEEDS [ACTIONS]    jobs, keys and locks under faults about as long as a lease (default: 1,000 seeds). ACTIONS: as for managers
#   sleep FIRST_SEED SEEDS [ACTIONS]     a single host that sleeps between faults, then grows to three (default: 1,000 seeds)
#   claim-protocol FIRST_SEED SEEDS [ACTIONS]
#                                        the same rules and the same code of claims, on models of Raft and gRPC (default: 50,000 seeds)
#   cluster FIRST_SEED SEEDS [NODES] [TASKS] [FAULTS] [LOSS]
#                                        a cluster that must run all tasks in the end (default: 500 seeds)
#   histories FIRST_SEED SEEDS [STEPS]   all operations in random order; checks the rules after each step (default: 1,000 seeds, 60 steps)
#   hosts FIRST_SEED SEEDS [ACTIONS]     complete host programs with peers, work, schedules, scaling, networks, volumes and host names, under wrong clocks,
#                                        copied directories, new addresses, pauses, blocked threads, little CPU, slow disks, little memory, lost
#                                        directories, damaged files and jobs that end their process (default: 1,000 seeds).
#                                        One seed and ACTIONS: as for managers
#   managers FIRST_SEED SEEDS [ACTIONS]  complete managers; each node must end as commanded last (default: 20,000 seeds). With one seed, it prints
#                                        everything that happens. ACTIONS selects some actions of this seed, for example 0,3,7
#   peers FIRST_SEED SEEDS               first starts of nodes with the same peers; never two clusters (default: 1,000,000 seeds)
#   raft FIRST_SEED SEEDS [trace]        Raft members, without and with lost directories (default: one seed); trace prints all events.
#                                        With SWARM_RAFT_SIM_ONLY=WithLostDirectories, it runs only the second kind
#   rollouts FIRST_SEED SEEDS [ACTIONS]  complete host programs that a model of Kubernetes replaces, adds and removes, under all other faults
#                                        (default: 20,000 seeds). One seed and ACTIONS: as for managers
#   sandboxes FIRST_SEED SEEDS [ACTIONS] runs, commands and a warm pool under crashes, power cuts, partitions and clock jumps (default: 300 seeds).
#                                        One seed and ACTIONS: as for managers
#   two-clusters FIRST_SEED SEEDS        two clusters behind one name, under faults and commands; one of them must stop (default: 200 seeds)
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh

# These simulations allocate much memory, and almost all of it is soon unused. A larger first generation saves most garbage collections.
large_generation=(DOTNET_GCgen0size=0x4000000 DOTNET_TieredPGO=1)

# seeds FIRST_SEED SEEDS: selects the seeds of a test. See tests/Swarm.Tests.Support/TestSeeds.cs.
seeds() {
  [[ $1 =~ ^[0-9]+$ && $2 =~ ^[1-9][0-9]*$ ]] || { echo "Error: the first seed and the number of seeds must be numbers; see --help." >&2; exit 2; }
  export SWARM_SEEDS=$1-$((10#$1 + $2 - 1))
}

simulate_cluster() { build_and_run samples/Simulate "${1:-1}" "${2:-500}" "${@:3}"; }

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
  build_and_test tests/Swarm.Hosting.Tests --filter-method '*SimulatedHostsTests.RandomFaults_*'
}

simulate_managers() {
  seeds "${1:-1}" "${2:-20000}"
  export "${large_generation[@]}"
  [ -z "${3:-}" ] || export SWARM_SIM_ACTIONS=$3
  build_and_test tests/Swarm.Hosting.Tests --filter-method '*SimulatedManagersTests.RandomScenarios_*'
}

simulate_peers() {
  seeds "${1:-1}" "${2:-1000000}"
  export "${large_generation[@]}"
  build_and_test tests/Swarm.Hosting.Tests --filter-method '*FirstStartSimulationTests.Seeds_*'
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
  build_and_test tests/Swarm.Hosting.Tests --filter-method '*RolloutSimulationTests.RandomActions_*'
}

simulate_sandboxes() {
  seeds "${1:-1}" "${2:-300}"
  export "${large_generation[@]}"
  [ -z "${3:-}" ] || export SWARM_SIM_ACTIONS=$3
  build_and_test tests/Swarm.Hosting.Tests --filter-method '*SimulatedSandboxTests.RandomFaults*'
}

simulate_two_clusters() {
  seeds "${1:-1}" "${2:-200}"
  export "${large_generation[@]}"
  build_and_test tests/Swarm.Hosting.Tests --filter-method '*TwoClustersTests.RandomFaultsAndCommands_*'
}

run_named simulate "$@"
