#!/usr/bin/env bash
# Builds and runs the tests. The last line is 'N passed, N failed, N skipped', and the exit code is 0 only if tests ran and none failed.
# usage: ./test.sh [--smoke | --all] [--fail-skips] [NAME...]
#
#   (default)       the quick run: the fast suite with fewer seeds and without its [Slow] tests, then a walkthrough with real processes.
#                   It skips analyzers, and needs no root
#   --smoke         what CI runs: the whole solution with analyzers, the fast suite, and the smoke suite, which uses a real Docker
#                   Engine, kernel and browser. The Node and Jobs projects run as in the quick run, unless you name them
#   --all           adds random seeds, the long suite and Wine. This takes hours
#   --fail-skips    fails a test whose prerequisites are missing, instead of skipping it
#   NAME...         only the projects (Store), or else classes (Tree), or else methods whose name contains NAME, including [Slow] tests
#
# As root, the script installs what the tests need. Logs are written to artifacts/test-logs.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
. eng/lib/need.sh

# declares class|method NAME FOLDER...: checks the source for a match. NAME may be qualified, as in the output of a failed test.
# A class also matches by its namespace, which selects the tests of a package that shares a project.
declares() {
  local prefix='(class |^namespace Swarm\.(\w+\.)*)'
  [ "$1" = class ] || prefix='public (async )?(void|Task|ValueTask) '
  grep -rqiE --include='*.cs' "$prefix\w*${2##*.}" "${@:3}"
}

# kind_of NAME: prints project, class or method. Fails if NAME matches none.
kind_of() {
  local projects=(tests/*.Tests)
  if [ ! -d "tests/Swarm.$1.Tests" ] && grep -rqF --include='*.cs' "namespace Swarm.$1.Tests" "${projects[@]}"; then
    echo class # a package that shares a project
  elif [[ ${projects[*],,} == *"${1,,}"* ]]; then
    echo project
  elif [[ $1 != *[!.]Tests.* ]] && declares class "$1" "${projects[@]}"; then
    echo class
  else
    declares method "$1" "${projects[@]}" && echo method
  fi
}

levels=() names=() options=(--no-ansi --progress off --output Detailed --ignore-exit-code 8) precompile=false
for argument in "$@"; do
  help_if_requested "$argument"
  [[ $argument == -* ]] || argument=$(basename "${argument%.csproj}" .cs)
  case "$argument" in
    --smoke) levels=(Smoke) ;;
    --all) levels=(Smoke Long) ;;
    --fail-skips) options+=(--fail-skips on) ;;
    *[!A-Za-z0-9._]* | "") echo "Error: unknown argument '$argument'. See ./test.sh --help." >&2; exit 2 ;;
    *)
      kind_of "$argument" >/dev/null || { echo "Error: no test project, class or method has '$argument' in its name." >&2; exit 2; }
      [[ " ${names[*]} " == *" $argument "* ]] || names+=("$argument")
      ;;
  esac
done
quick=false
[ $((${#levels[@]} + ${#names[@]})) -gt 0 ] || quick=true
passed=0 failed=0 skipped=0 logs=() phases='' phase_start=0
declare -A running=() started=()

finish() {
  [ -z "$phases" ] || echo "Time: ${phases}total $SECONDS s"
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
  exit
}

fail() {
  echo "Error: $*"
  failed=$((failed + 1))
}

# end_phase NAME: records the time since the previous phase ended.
end_phase() {
  phases+="$1 $((SECONDS - phase_start)) s, "
  phase_start=$SECONDS
}

counted() { echo $((passed + failed + skipped)); }

# start PART COMMAND...: starts a test program in the background as soon as a core is free.
start() {
  wait_for_tests $(($(nproc) - 1))
  # Background commands ignore Ctrl-C by default, and so would the programs that the tests interrupt.
  # Job control gives each test program a process group, so that an interrupt also stops its children.
  set -m
  env --default-signal=INT,QUIT "${@:2}" "${options[@]}" </dev/null >"artifacts/test-logs/$1.log" 2>&1 &
  set +m
  running[$!]=$1 started[$1]=$SECONDS
}

# wait_for_tests [COUNT]: reports test programs as they finish, until at most COUNT are still running.
wait_for_tests() {
  local pid
  trap 'interrupt 130 "${!running[@]}"' INT
  trap 'interrupt 143 "${!running[@]}"' TERM HUP
  while [ ${#running[@]} -gt "${1:-0}" ]; do
    # Poll, because 'wait -n' misses a program that exited before the call.
    sleep 0.1
    for pid in "${!running[@]}"; do
      ! kill -0 "$pid" 2>/dev/null || continue
      wait "$pid"
      report "${running[$pid]}" $?
      unset "running[$pid]"
    done
  done
}

# report PART EXIT_CODE
report() {
  local log=artifacts/test-logs/$1.log good bad skip
  read -r good bad skip < <(count_tests "$log" "$2")
  passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + skip))
  [ $((good + bad + skip)) -gt 0 ] || { rm "$log"; return; }

  logs+=("$log")
  printf '%-40s %5d passed %3d failed %3d skipped %5d s\n' "$1" "$good" "$bad" "$skip" $((SECONDS - ${started[$1]}))
  [ "$skip" -eq 0 ] || grep -aho 'This test needs .*' "$log" | sort -u
  [ "$bad" -eq 0 ] || show_failures "$log"
}

# run PART COMMAND...: runs a test program and waits for it.
run() {
  start "$@"
  wait_for_tests
}

# show_slowest: adds up log lines such as 'passed NAME(ARGUMENTS) (1m 02s 345ms)' by test method.
show_slowest() {
  awk '
    BEGIN { unit["h"] = 3600; unit["m"] = 60; unit["s"] = 1; unit["ms"] = 0.001 }
    /^(passed|failed) / && match($0, /\([0-9hms ]+\)$/) {
      name = $2
      sub(/\(.*/, "", name)
      for (n = split(substr($0, RSTART + 1, RLENGTH - 2), parts); n > 0; n--) {
        seconds[name] += parts[n] * unit[substr(parts[n], match(parts[n], /[hms]/))]
      }
    }
    END { for (name in seconds) if (seconds[name] >= 1) printf "%7.1f s  %s\n", seconds[name], name }' "${logs[@]}" |
    sort -rn | sed -n -e '1i Slowest tests:' -e 1,10p
}

# run_under_wine: reruns the fast suite on the Windows runtime. wine.sh lists the tests it excludes, which are not counted here.
run_under_wine() {
  local log=artifacts/test-logs/Wine.log good bad
  SWARM_SEEDS='' attended eng/labs/wine.sh test --no-build >"$log" 2>&1
  cat "$log"
  read -r good bad < <(tail -n 1 "$log" | awk '/^[0-9]+ passed, /{print $1, $3}')
  [ "${good:-0}" -gt 0 ] || fail "no tests passed under Wine."
  passed=$((passed + ${good:-0})) failed=$((failed + ${bad:-0}))
}

# projects_for NAME: prints the test projects that NAME selects. The slowest start first, so that all cores stay busy until the end.
projects_for() {
  local folder kind
  kind=$(kind_of "$1")
  for folder in tests/Swarm.{Node,Jobs,Manager,Adapters,Testing,EndToEnd,Docker,DashboardPage,Install,Kernel}.Tests tests/*.Tests; do
    if [ -z "$1" ]; then
      # Projects that default to the long suite have next to no fast tests.
      ! $quick || ! grep -qsF 'assembly: Level(TestLevel.Long)' "$folder/AssemblyAttributes.cs" || continue
    elif [ "$kind" = project ]; then
      [[ ${folder,,} == *"${1,,}"* ]] || continue
    else
      # The long suite has classes that two projects share, so only the fast suite can be narrowed down by source file.
      [ ${#levels[@]} -gt 0 ] || declares "$kind" "$1" "$folder" || continue
    fi
    echo "${folder#tests/}"
  done | awk '!seen[$0]++'
}

build() {
  local name projects
  if [ ${#levels[@]} -gt 0 ]; then
    echo "Building the solution with analyzers."
    build_with_dotnet Swarm.sln -p:SwarmSkipAnalysis=false "-p:Precompile=$precompile"
  else
    echo "Building the tests without analyzers."
    mapfile -t projects < <(for name in "${names[@]:-}"; do projects_for "$name"; done | sort -u)
    ! $quick || projects+=(Swarm.EndToEnd.Tests) # for the walkthrough
    build_with_dotnet "${projects[@]/#/tests/}"
  fi
}

# run_levels NAME: runs the projects, classes or methods that match NAME. An empty name runs everything.
run_levels() {
  local projects kind filter=() level project start before
  start=$(counted)
  mapfile -t projects < <(projects_for "$1")
  kind=$(kind_of "$1")
  [ "$kind" = project ] || filter=("--filter-$kind" "*$1*")

  # These smoke tests only check source code, so they can share the machine with the fast suite.
  local checks=Swarm.Architecture.Tests
  if [[ ${#levels[@]} -gt 0 && " ${projects[*]} " = *" $checks "* ]]; then
    start "Smoke-$checks${filter:+-$1}" "artifacts/bin/$checks/release/$checks" --filter-trait Level=Smoke --parallel none "${filter[@]}"
  fi
  for project in "${projects[@]}"; do
    # Most of the fast suite's time goes to these two projects' simulations, and CI must finish within 25 minutes.
    local seeds=${SWARM_SEEDS:-}
    [[ -n $1 || ${levels[*]} != Smoke || $project != Swarm.@(Node|Jobs).Tests ]] || seeds=${seeds:-quick}
    start "Fast-$project${filter:+-$1}" "SWARM_SEEDS=$seeds" "artifacts/bin/$project/release/$project" "${filter[@]}"
  done
  wait_for_tests
  end_phase "fast suite"

  # Smoke and long tests start many short-lived .NET programs, which these settings make cheaper.
  local -x DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=0x2000 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
  for level in "${levels[@]}"; do
    before=$(counted)
    for project in "${projects[@]}"; do
      [ "$level-$project" != "Smoke-$checks" ] || continue
      local program=("artifacts/bin/$project/release/$project")
      if [ "$project" = Swarm.Kernel.Tests ] && [ "$(id -u)" = 0 ] && command -v linux.uml >/dev/null; then
        program=(eng/checks/kernel-tests.sh --no-build)
      fi
      start "$level-$project${filter:+-$1}" "${program[@]}" --filter-trait "Level=$level" --parallel none "${filter[@]}"
      # Smoke tests assert only on final state, so projects run side by side. Some long tests measure time, and need the whole machine.
      [ "$level" = Smoke ] || wait_for_tests
    done
    wait_for_tests
    end_phase "${level,,} suite"
    [ -n "$1" ] || [ "$(counted)" -gt "$before" ] || fail "the $level suite has no tests."
  done
  # Without root, Swarm.Wine.Tests has already skipped its tests and reported why.
  if [[ ${levels[1]:-} = Long && -z ${filter[*]} && " ${projects[*]} " = *" Swarm.Wine.Tests "* && $(id -u) = 0 ]]; then run_under_wine; fi
  [ "$(counted)" -gt "$start" ] || fail "'$1' has no tests in the suites that ran. Add --smoke or --all."
}

if [ "${levels[1]:-}" = Long ]; then
  export SWARM_SEEDS=${SWARM_SEEDS:-random}
  # The long suite starts swarmd and swarmctl thousands of times, so precompiling them saves time.
  [[ ${#names[@]} -gt 0 && ${names[*]} != *Kubernetes* ]] || precompile=true
fi
! $quick || export SWARM_SEEDS=${SWARM_SEEDS:-quick}

if [ "$(id -u)" != 0 ] && [ -n "$(find artifacts -maxdepth 3 -user root -print -quit 2>/dev/null)" ]; then
  fail "files in artifacts belong to root. Run: sudo chown -R $(id -un) artifacts"
  finish
fi

# If an installation fails, it prints the reason, and the tests that need the program are skipped.
if [ "$(id -u)" = 0 ]; then
  for level in "${levels[@]}"; do "need_for_${level,,}_tests"; done
fi
end_phase setup
if ! need_dotnet || ! build; then
  fail "the build failed."
  finish
fi
end_phase build

# W^X slows down JIT compilation, which is much of the work in a test run.
export DOTNET_EnableWriteXorExecute=0
[ ${#names[@]} -gt 0 ] || rm -rf artifacts/test-logs
mkdir -p artifacts/test-logs
echo "Running the tests. Each project is reported as it finishes."
for name in "${names[@]:-}"; do run_levels "$name"; done
if $quick; then
  run Walkthrough artifacts/bin/Swarm.EndToEnd.Tests/release/Swarm.EndToEnd.Tests --filter-trait Level=Smoke --filter-class '*.WalkthroughTests' \
    --minimum-expected-tests 1
fi
[ ${#logs[@]} -eq 0 ] || show_slowest
finish
