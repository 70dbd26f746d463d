#!/usr/bin/env bash
# Builds everything and runs the tests. The last line is 'N passed, N failed, N skipped'. The exit code is 0 if tests passed, and none failed.
# usage: ./test.sh [--smoke | --all] [--net11] [--fail-skips] [NAME...]
#
#   (no level)      the fast level, as 'dotnet test' runs it, and the walkthrough with real processes. This needs no root
#   --smoke         the fast level, then the smoke level: each real part once, such as a Docker Engine, a second kernel and a browser
#   --all           the fast level with more and random seeds, the smoke level, then the long level, .NET 11 and Wine. This takes hours
#   --net11         also the fast level on the runtime of .NET 11, which it downloads to artifacts/tools
#   --fail-skips    a test fails if this machine lacks something that it needs. Without this option, it is skipped
#   NAME...         only the projects with NAME in their name, such as Store. If there is none, only the classes, such as Tree
#
# If you are root, the script installs what the level needs. The logs are in artifacts/test-logs.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
. eng/lib/need.sh

levels=() names=() options=(--no-ansi --progress off --ignore-exit-code 8) precompile=false net11=false
for argument in "$@"; do
  help_if_requested "$argument"
  case "$argument" in
    --smoke) levels=(Smoke) ;;
    --all) levels=(Smoke Long) net11=true ;;
    --net11) net11=true ;;
    --fail-skips) options+=(--fail-skips on) ;;
    *[!A-Za-z0-9.]* | "") echo "Error: unknown argument '$argument'. See ./test.sh --help." >&2; exit 2 ;;
    *)
      compgen -G "tests/*$argument*/*.Tests.csproj" >/dev/null || grep -rqE "class \w*$argument" tests ||
        { echo "Error: no project and no class in tests/ has '$argument' in its name." >&2; exit 2; }
      [[ " ${names[*]} " == *" $argument "* ]] || names+=("$argument")
      ;;
  esac
done
passed=0 failed=0 skipped=0

finish() {
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
  exit
}

fail() {
  echo "Error: $*"
  failed=$((failed + 1))
}

counted() { echo $((passed + failed + skipped)); }

# run PART COMMAND...: runs tests, keeps their log, and adds their results.
run() {
  local log=artifacts/test-logs/$1.log started=$SECONDS code good bad skip
  # A background command ignores Ctrl-C, and so would the programs that the tests interrupt.
  env --default-signal=INT,QUIT "${@:2}" "${options[@]}" >"$log" 2>&1 &
  attended_wait $!
  code=$?
  read -r good bad skip < <(count_tests "$log" $code)
  passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + skip))
  [ $((good + bad + skip)) -gt 0 ] || { rm "$log"; return; }

  printf '%-40s %5d passed %3d failed %3d skipped %5d s\n' "$1" "$good" "$bad" "$skip" $((SECONDS - started))
  [ "$skip" -eq 0 ] || grep -aho 'This test needs .*' "$log" | sort -u
  [ "$bad" -eq 0 ] || show_failures "$log"
}

# run_under_wine: repeats the fast level on the runtime for Windows. The script lists the tests that it leaves out. They are not counted here.
run_under_wine() {
  local log=artifacts/test-logs/Wine.log good bad
  SWARM_SEEDS='' attended eng/labs/wine.sh test --no-build >"$log" 2>&1
  cat "$log"
  read -r good bad < <(tail -n 1 "$log" | awk '/^[0-9]+ passed, /{print $1, $3}')
  [ "${good:-0}" -gt 0 ] || fail "no test has passed under Wine."
  passed=$((passed + ${good:-0})) failed=$((failed + ${bad:-0}))
}

# run_on_net11 PROJECT ARGUMENT...: repeats its fast level. The folder has no other runtime that the program could use.
run_on_net11() {
  local root=$PWD/artifacts/tools/net11
  run "Net11-$1" env "DOTNET_ROOT=$root" "DOTNET_ROOT_${architecture_here^^}=$root" DOTNET_ROLL_FORWARD=Major SWARM_SEEDS= \
    "artifacts/bin/$1/release/$1" "${@:2}"
}

# run_levels NAME: runs the projects or classes with this name. The empty name runs all.
run_levels() {
  local projects filter=() modules=() level project start before
  start=$(counted)
  mapfile -t projects < <(compgen -G "tests/*$1*/*.Tests.csproj" | cut -d/ -f2 | sort)
  if [ ${#projects[@]} -eq 0 ]; then
    mapfile -t projects < <(compgen -G "tests/*/*.Tests.csproj" | cut -d/ -f2 | sort)
    filter=(--filter-class "*$1*")
  fi

  for project in "${projects[@]}"; do
    modules+=("$project/release/$project.dll")
    [ -e "artifacts/bin/${modules[-1]}" ] || fail "$project was not built. Add it to Swarm.sln."
  done
  run "Fast${1:+-$1}" dotnet test --root-directory artifacts/bin --test-modules "$(IFS=';'; echo "${modules[*]}")" "${filter[@]}"
  if $net11; then
    for project in "${projects[@]}"; do run_on_net11 "$project" "${filter[@]}"; done
  fi

  for level in "${levels[@]}"; do
    before=$(counted)
    for project in "${projects[@]}"; do
      local program=("artifacts/bin/$project/release/$project")
      if [ "$project" = Swarm.Kernel.Tests ] && [ "$(id -u)" = 0 ] && command -v linux.uml >/dev/null; then
        program=(eng/checks/kernel-tests.sh --no-build)
      fi
      run "$level-$project" "${program[@]}" --filter-trait "Level=$level" --parallel none "${filter[@]}"
    done
    [ -n "$1" ] || [ "$(counted)" -gt "$before" ] || fail "the level $level has no tests."
  done
  # Without root, the tests of Swarm.Wine.Tests were skipped, and have said why.
  if [[ ${levels[1]:-} = Long && -z ${filter[*]} && " ${projects[*]} " = *" Swarm.Wine.Tests "* && $(id -u) = 0 ]]; then run_under_wine; fi
  [ "$(counted)" -gt "$start" ] || fail "'$1' has no tests in the levels that ran. Add --smoke or --all."
}

if [ "${levels[1]:-}" = Long ]; then
  export SWARM_SEEDS=${SWARM_SEEDS:-random}
  # The long level starts swarmd and swarmctl thousands of times. Compiling them to machine code first saves time.
  [[ ${#names[@]} -gt 0 && ${names[*]} != *Kubernetes* ]] || precompile=true
fi
# These settings make the start of a .NET program cheaper.
export DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=0x2000 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0

if [ "$(id -u)" != 0 ] && [ -n "$(find artifacts -maxdepth 3 -user root -print -quit 2>/dev/null)" ]; then
  fail "files in artifacts belong to root. Run: sudo chown -R $(id -un) artifacts"
  finish
fi

# If an installation fails, it prints the reason, and the tests that need the program are skipped.
if [ "$(id -u)" = 0 ]; then
  for level in "${levels[@]}"; do "need_for_${level,,}_tests"; done
fi
echo "Building."
if ! need_dotnet || ! build_with_dotnet Swarm.sln "-p:Precompile=$precompile"; then
  fail "the build failed."
  finish
fi

if $net11 && ! need_net11; then
  fail "the download of .NET 11 failed."
  finish
fi

[ ${#names[@]} -gt 0 ] || rm -rf artifacts/test-logs
mkdir -p artifacts/test-logs
for name in "${names[@]:-}"; do run_levels "$name"; done
if [ ${#levels[@]} -eq 0 ] && [ ${#names[@]} -eq 0 ]; then
  run Walkthrough artifacts/bin/Swarm.EndToEnd.Tests/release/Swarm.EndToEnd.Tests --filter-trait Level=Smoke --filter-class '*.WalkthroughTests' \
    --minimum-expected-tests 1
fi
finish
