#!/usr/bin/env bash
# Simulates Raft members with faults, for any number of seeds: without and with lost directories. If a seed fails, it prints the command that repeats this seed.
# usage: eng/raft-sim.sh FIRST_SEED [COUNT] [trace]      default: one seed; trace prints all events
# With SWARM_RAFT_SIM_ONLY=WithLostDirectories, it runs only the members that lose their directories.
set -euo pipefail
cd "$(dirname "$0")/.."
. eng/need.sh
need_dotnet
dotnet build tests/Swarm.Testing.Tests -c Release -v:q -nologo
export SWARM_RAFT_SIM_FIRST="${1:?FIRST_SEED is missing. usage: eng/raft-sim.sh FIRST_SEED [COUNT] [trace]}" SWARM_RAFT_SIM_COUNT="${2:-1}" SWARM_RAFT_SIM_GO_ON=1
if [ "${3:-}" = trace ]; then export SWARM_RAFT_SIM_TRACE=1; fi
exec artifacts/bin/Swarm.Testing.Tests/release/Swarm.Testing.Tests -noColor -method "*RaftSimulationTests.Seeds_${SWARM_RAFT_SIM_ONLY:-}*"
