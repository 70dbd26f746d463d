#!/usr/bin/env bash
# Runs the network tests that need IPVS under a separate kernel that has it. ./test.sh runs only the fast ones (--short).
# usage: eng/kernel-tests.sh [--short] [ARGUMENT...]      the test program receives the arguments, for example -class '*DrainTests'
set -euo pipefail
cd "$(dirname "$0")/.."
. eng/need.sh
help_if_requested "$@"
need user-mode-linux linux.uml kmod modprobe iproute2 ip iptables iptables ipvsadm ipvsadm busybox-static busybox
tests=artifacts/bin/Swarm.Kernel.Tests/release/Swarm.Kernel.Tests
if [ "${1:-}" = --short ]; then
  shift
  # These tests start many programs, and this kernel has only one slow CPU. ./test.sh runs them on the machine's own kernel, where nftables balances.
  set -- -class- '*HistoryTests' -class- '*KilledProgramTests' -class- '*RepairTests' -class- '*DrainTests' -class- '*NetworkingDocumentTests' \
    -class- '*TunnelAttackTests' "$@"
else
  dotnet build tests/Swarm.Kernel.Tests -c Release -v:q -nologo -clp:ErrorsOnly
fi
# One test redirects names with nftables, which this kernel does not have.
exec eng/kernel-lab.sh -m 2G -t 7200 -- "$tests" -noColor -showLiveOutput -method- '*.TaskWithADnsServerOfAnotherProgram_FindsTheNamesOfBoth' "$@"
