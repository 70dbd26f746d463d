#!/usr/bin/env bash
# Builds everything and runs the tests. The last line is 'N passed, N failed, N skipped'. The exit code is 0 if no test failed.
#
#   ./test.sh           the tests that need no Docker Engine, no browser, no second kernel, no packages and no long-running cluster;
#                       long simulations run only some of their seeds
#   ./test.sh --all     all projects, without the tests that install much software: machines with Ansible, Aspire, Arm releases, pictures of the dashboard
#   ./test.sh NAME...   all tests of the projects that have a NAME in their name, for example Store or Install
#   ./test.sh --list    only shows which projects run when
set -uo pipefail
cd "$(dirname "$0")"
. eng/need.sh
passed=0 failed=0 skipped=0

# The only list of what runs when. A project without a row always runs, and needs less than a minute. 'only:' and 'not:' select test classes.
# The minutes are those on two idle processors. The projects with the most minutes start first. A name with '+installed' runs tests again, with the
# Docker Engine of this machine. All other tests use a current engine, which this script downloads.
table='PROJECT           MINUTES  ./test.sh                                                 ./test.sh --all
Docker            18       no                                                        not:AspireApplicationTests,AspireCommandTests
EndToEnd          10       only:WalkthroughTests,ReadmeStepsTests,ControlErrorTests  yes
Kernel            5        no                                                        yes
Install           5        no                                                        not:AnsibleTests,ArmReleaseTests
Docker+installed  3        no                                                        only:TaskOnEngineTests,NetworkedClusterTests,ImageLayersTests
DashboardPage     3        no                                                        not:PictureTests,SmallPictureTests
Hosting           2        not:PausedHostTests                                       yes
Networking        2        not:Overlays.*                                            yes
Runtime           2        yes                                                       yes
Testing           2        not:PlantedBugTests                                       yes
Agent             1        yes                                                       yes
Aspire            1        yes                                                       yes
Manager           1        yes                                                       yes
Raft              1        yes                                                       yes
Raft.Hosting      1        yes                                                       yes'

# Tests start thousands of short processes, which spend most of their time compiling code. The first two settings make this cheaper. With the third
# one, .NET optimises a method after 8,192 calls instead of 30. With the last one, idle threads sleep at once, and leave the processors to others.
export DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=0x2000 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0

all=no parts=()
for argument in "$@"; do
  case "$argument" in
    -h | --help) sed -n '2,8s/^# \{0,1\}//p' "$0"; exit 0 ;;
    --list) echo "$table"; exit 0 ;;
    --all) all=yes; continue ;;
    -*) echo "Error: unknown argument '$argument'. Use --all, --list, parts of names of test projects, or --help." >&2; exit 2 ;;
  esac
  compgen -G "tests/*$argument*/*.Tests.csproj" >/dev/null || { echo "Error: no test project has '$argument' in its name. The test projects are in tests/." >&2; exit 2; }
  parts+=("$argument")
done
[ ${#parts[@]} -eq 0 ] || all=yes
[ $all = yes ] || export SWARM_FEW_SEEDS=yes # see tests/Shared/TestSeeds.cs

finish() {
  # If the tests of installations fail early, their download still runs.
  kill -TERM $(jobs -pr) 2>/dev/null
  echo
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
  exit $?
}

fail() {
  echo "Error: $*" >&2
  failed=$((failed + 1))
  finish
}

need_dotnet || fail "the tests need the .NET SDK"
need curl curl openssl openssl procps pgrep util-linux setsid iproute2 ip iptables iptables nftables nft || fail "the tests need these packages"

echo "== build"
# Only the complete run starts swarmd and swarmctl so often that their compilation to machine code saves time.
[ $all = yes ] && [ ${#parts[@]} -eq 0 ] && precompile=true || precompile=false
attended dotnet restore Swarm.sln -v:q -p:Precompile=$precompile || fail "restore failed"
build_with_dotnet Swarm.sln --no-restore -p:Precompile=$precompile || fail "the build failed"
./run.sh --build --no-compile || fail "./run.sh --build failed"

# report NAME CODE SECONDS: reads the log of a test project, counts its results and prints them.
report() {
  local name=$1 code=$2 log="artifacts/test-logs/$1.log" line total errors bad skip good
  line=$(grep -aE "Total: [0-9]+, Errors: [0-9]+, Failed: [0-9]+, Skipped: [0-9]+" "$log" | tail -n 1)
  if [ -z "$line" ]; then
    eng/failed-tests.sh "$log"
    echo "$name: ended with exit code $code and without a summary; see $log"
    failed=$((failed + 1))
    return
  fi

  read -r total errors bad skip < <(sed -E 's/.*Total: ([0-9]+), Errors: ([0-9]+), Failed: ([0-9]+), Skipped: ([0-9]+).*/\1 \2 \3 \4/' <<<"$line")
  bad=$((bad + errors))
  # An exit code without a failed test, or a project without tests, is a failure, too.
  if [ "$bad" -eq 0 ] && { [ "$code" -ne 0 ] || [ "$total" -eq 0 ]; }; then bad=1; fi
  good=$((total - bad - skip))
  [ "$good" -ge 0 ] || good=0
  passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + skip))
  if [ "$bad" -eq 0 ]; then
    # Tests print their measurements as tables.
    grep -a '^| ' "$log"
  else
    eng/failed-tests.sh "$log"
  fi
  printf '%-34s %5d passed %3d failed %3d skipped  %4d s\n' "$name" "$good" "$bad" "$skip" "$3"
}

# missing NAME: installs what a test project needs besides the packages above. Succeeds if something is still missing.
missing() {
  case "${1%+installed}" in
    Swarm.Unix.Tests) ! need_kernel_headers ;;
    Swarm.EndToEnd.Tests) [ $all = yes ] && ! { need_prometheus && need pebble pebble; } ;;
    Swarm.DashboardPage.Tests) ! need_browser ;;
    Swarm.Docker.Tests)
      ! { need_engine && need_current_docker && need faketime faketime pebble pebble && need_python_client && need_docker_modules && need_prometheus; } ;;
    Swarm.Install.Tests)
      ! { need_engine && need_current_docker && need debootstrap debootstrap systemd-container systemd-nspawn openssh-client ssh &&
        { [ ${#parts[@]} -eq 0 ] || need ansible-core ansible-playbook; }; } ;;
    Swarm.Kernel.Tests) ! need user-mode-linux linux.uml kmod modprobe ipvsadm ipvsadm busybox-static busybox ;;
    *) false ;;
  esac
}

# run NAME: runs the tests that the table selects.
# The time limit only ends a project that hangs. On a busy machine, a project can need 20 times as long as usual.
run() {
  local option=-class class classes=() arguments=() project=${1%+installed}
  [[ ${tests[$1]} != not:* ]] || option=-class-
  [[ ${tests[$1]} != *:* ]] || IFS=, read -ra classes <<<"${tests[$1]#*:}"
  for class in "${classes[@]}"; do arguments+=("$option" "*.$class"); done

  # The package of the installation tests contains .NET instead of native programs, which takes one minute instead of several.
  [ ${#parts[@]} -gt 0 ] || export SWARM_QUICK_RELEASE=yes
  if [ "$1" = Swarm.Kernel.Tests ]; then
    exec timeout -k 20 7200 eng/kernel-tests.sh --short
  fi
  [ "$project" = "$1" ] || export SWARM_ENGINE=installed
  exec timeout -k 20 7200 "artifacts/bin/$project/release/$project" -noColor "${arguments[@]}"
}

# prepare NAME COMMAND...: starts a preparation of a project that takes minutes. Other tests run at the same time.
prepare() {
  [ -n "${tests[$1]:-}" ] && ! missing "$1" || return 0
  nice -n 19 "${@:2}" </dev/null >"artifacts/test-logs/$1-prepare.log" 2>&1 &
}

# is_named NAME: succeeds if a project has one of the names in the arguments, or if there are none.
is_named() {
  local part
  for part in "${parts[@]}"; do [[ $1 != *"$part"* ]] || return 0; done
  [ ${#parts[@]} -eq 0 ]
}

declare -A rows=() tests=() # what the table says, and what this run includes
while read -r name row; do
  project=Swarm.${name%+installed}.Tests
  [ -d "tests/$project" ] || fail "the table in test.sh has a row for '$name', but there is no such project"
  rows[$project${name#"${name%+installed}"}]=$row
done < <(tail -n +2 <<<"$table")
for name in $(basename -s .csproj tests/*/*.Tests.csproj) "${!rows[@]}"; do
  read -r _ short long <<<"${rows[$name]:=0 yes yes}"
  [ $all = no ] || short=$long
  [ ${#parts[@]} -eq 0 ] || [[ $name = *+installed ]] || short=yes
  [ $short = no ] || ! is_named "$name" || tests[$name]=$short
done
names=$(for name in "${!tests[@]}"; do echo "${rows[$name]%% *} $name"; done | sort -k1,1nr -k2 | cut -d' ' -f2)

declare -A running=() started=()
stop_all() {
  trap '' INT TERM
  kill -TERM $(jobs -pr) 2>/dev/null
  wait
  echo "Interrupted." >&2
  exit "$1"
}
trap 'stop_all 130' INT
trap 'stop_all 143' TERM

wait_for_one() {
  local pid code
  wait -n -p pid "${!running[@]}"
  code=$?
  report "${running[$pid]}" $code $((SECONDS - started[$pid]))
  unset "running[$pid]"
}

mkdir -p artifacts/test-logs
prepare Swarm.Install.Tests eng/machines.sh --prepare
[ $all = no ] || prepare Swarm.EndToEnd.Tests eng/previous-build.sh
for name in $names; do
  if missing "$name"; then
    echo "$name: this machine cannot run these tests; the reason is above"
    failed=$((failed + 1))
    continue
  fi

  # Many tests wait for timers or other programs. With only two projects at a time, two processors are idle for a sixth of the time.
  while [ ${#running[@]} -ge 3 ]; do wait_for_one; done
  run "$name" >"artifacts/test-logs/$name.log" 2>&1 &
  running[$!]=$name started[$!]=$SECONDS
done
while [ ${#running[@]} -gt 0 ]; do wait_for_one; done
finish
