#!/usr/bin/env bash
# Fuzzes input handling with malformed data. The exit code is 0 if no input violates an invariant.
# usage: eng/checks/fuzz.sh NAME [MINUTES | FILE]      coverage-guided, with AFL++ and SharpFuzz (default: 10 minutes). Pass a FILE to
#                                                      replay only that input
#
#   gateway        a forwarded request never escapes its route's path
#   joining        bootstrap and join calls never admit an unauthenticated peer or fail with an internal error
#   certificates   chain validation never throws or accepts a forged certificate
#   links          no input can crash a link, let a worker call a forbidden method, or leave a call open
#   hpack          the control socket either rejects HTTP/2 frames or rewrites their headers correctly
#   compose        a Compose file produces either a stack or a user-facing error, within 512 MiB
#   env            the same for env files and the variables in them
#
# usage: eng/checks/fuzz.sh NAME [INPUTS]              seeded random inputs (default: 10,000,000). A failure prints its bytes and seed
#
#   dns            the DNS server must not crash, allocate memory or send a malformed response
#   netlink        the kernel message parser must not crash
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh

# guided PROJECT CLASS "ASSEMBLY..." [MINUTES | FILE]
guided() {
  local project=Swarm.$1.Tests directory=$PWD/artifacts/fuzz/$2 assembly found
  if [ -f "${4:-}" ]; then
    SWARM_FUZZ_REPLAY=$(realpath "$4") build_and_test "tests/$project" --filter-class "*.$2"
  fi

  [[ ${4:-10} =~ ^[1-9][0-9]*$ ]] || { echo "Error: '$4' is neither a number of minutes nor a file." >&2; exit 2; }
  need afl++ afl-fuzz
  dotnet tool restore >/dev/null
  build_with_dotnet "tests/$project"
  rm -rf "$directory"
  mkdir -p "$directory/examples"
  cp -r "artifacts/bin/$project/release" "$directory/program"
  local test=("$directory/program/$project" --progress off --pre-enumerate-theories off --filter-trait 'Level=*' --filter-class "*.$2")
  SWARM_FUZZ_EXAMPLES=$directory/examples "${test[@]}"
  for assembly in $3; do dotnet sharpfuzz "$directory/program/$assembly.dll"; done

  DOTNET_GCHeapHardLimit=${heap_limit:-0} AFL_SKIP_BIN_CHECK=1 AFL_NO_UI=1 AFL_NO_AFFINITY=1 AFL_SKIP_CPUFREQ=1 AFL_I_DONT_CARE_ABOUT_MISSING_CRASHES=1 AFL_FORKSRV_INIT_TMOUT=120000 AFL_MAP_SIZE=65536 \
    afl-fuzz -i "$directory/examples" -o "$directory" -t 60000 -V $((${4:-10} * 60)) -- "${test[@]}" >"$directory/afl.log" 2>&1 ||
    { tail -n 20 "$directory/afl.log"; exit 1; }
  grep -E '^(execs_done|corpus_count|edges_found) ' "$directory/default/fuzzer_stats"
  found=$(find "$directory/default/crashes" "$directory/default/hangs" -name 'id*')
  [ -z "$found" ] || { echo "Error: these inputs fail an assertion or hang. Pass one as FILE to see why:"; echo "$found"; exit 1; }
}

fuzz_gateway() { guided Gateway GatewayFuzzTests Swarm.Gateway "$@"; }
fuzz_joining() { guided Node JoinFuzzTests "Swarm.Rpc Swarm.Manager Swarm.Node" "$@"; }
fuzz_certificates() { guided Node CertificateFuzzTests Swarm.Rpc "$@"; }
fuzz_links() { guided Node LinkFuzzTests Swarm.Rpc "$@"; }
fuzz_hpack() { guided Node HpackFuzzTests Swarm.Node "$@"; }
fuzz_compose() { heap_limit=0x20000000 guided Client ComposeFuzzTests "Swarm.Compose Swarm.Core" "$@"; }
fuzz_env() { heap_limit=0x20000000 guided Client EnvFileFuzzTests "Swarm.Compose Swarm.Core" "$@"; }
fuzz_dns() { SWARM_FUZZ_INPUTS=${1:-10000000} build_and_test tests/Swarm.Networking.Tests --filter-class '*DnsFuzzTests'; }
fuzz_netlink() { SWARM_FUZZ_INPUTS=${1:-10000000} build_and_test tests/Swarm.Networking.Tests --filter-class '*NetlinkFuzzTests'; }

run_named fuzz "$@"
