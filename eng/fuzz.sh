#!/usr/bin/env bash
# Sends damaged messages and random bytes to code that reads them. If an input fails, the test prints its bytes, and its seed or number.
# usage: eng/fuzz.sh NAME [INPUTS]      default: 10,000,000 inputs
#
#   dns       the DNS server must not crash, allocate memory or send a malformed response
#   netlink   the code that reads messages of the kernel must not crash
set -euo pipefail
cd "$(dirname "$0")/.."
. eng/need.sh
export SWARM_FUZZ_INPUTS=${2:-10000000}

fuzz_dns() { build_and_test tests/Swarm.Networking.Tests --filter-class '*DnsFuzzTests'; }
fuzz_netlink() { build_and_test tests/Swarm.Networking.Tests --filter-class '*NetlinkFuzzTests'; }

run_named fuzz "$@"
