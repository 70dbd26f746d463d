#!/usr/bin/env bash
# Kills the leader of several managers many times, with other faults in between, while clients write and read. Prints how long writes were impossible.
# usage: eng/manager-kills.sh [KILLS] [MANAGERS]      default: 500 kills, 3 managers; set SWARM_SEED to repeat the faults of an earlier run
set -euo pipefail
cd "$(dirname "$0")/.."
. eng/need.sh
need_dotnet
need util-linux nsenter iproute2 ip
dotnet build tests/Swarm.EndToEnd.Tests -c Release -v:q -nologo -clp:ErrorsOnly
export SWARM_MANAGER_KILLS="${1:-500}" SWARM_MANAGERS="${2:-3}"
exec artifacts/bin/Swarm.EndToEnd.Tests/release/Swarm.EndToEnd.Tests -noColor -class '*ManagerFaultTests'
