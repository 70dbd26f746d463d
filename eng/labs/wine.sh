#!/usr/bin/env bash
# Runs programs and tests on the .NET runtime for Windows (win-x64), under Wine. ./test.sh --all uses this script.
# usage: eng/labs/wine.sh test [--no-build] [NAME...]
#        eng/labs/wine.sh run PROGRAM [ARGUMENT...]
#
#   test   runs the fast suite for projects whose name contains NAME, or for all projects. tests/not-under-wine.txt lists the tests that
#          Wine cannot run, and each is printed with its reason. The last line is 'N passed, N failed, N left out'.
#   run    runs one program. PROGRAM is an .exe or .dll file in this repository, or the name of a project that is built in Release:
#          eng/labs/wine.sh run Swarm.Core.Tests --filter-class '*JobScheduleTests'
#
# Nothing is compiled for Windows: the regular build's assemblies run on both systems. Programs see the repository as drive D:.
# The first run downloads Wine from Debian 13 and the runtime from NuGet to artifacts/tools/wine (2 GB). Nothing is installed system-wide.
# The script needs x64, apt-get, and root or user namespaces.
set -uo pipefail
from=$PWD
cd "$(dirname "$0")/../.." || exit 1
. eng/lib/need.sh
repository=$PWD tools=$PWD/artifacts/tools/wine

# windows PROGRAM [ARGUMENT...]: replaces this shell with a Windows program. Wine needs Debian 13 libraries, so it gets its own /usr.
windows() {
  local namespaces=(--mount)
  [ "$(id -u)" = 0 ] || namespaces+=(--map-root-user)
  unset DOTNET_ROOT_X64 TMPDIR DISPLAY WAYLAND_DISPLAY
  # Without mscoree=b, Wine cannot load assemblies. The other overrides disable downloads, desktop menu entries and the debugger.
  export WINEPREFIX=$tools/prefix WINEDEBUG=${WINEDEBUG:--all} WINEDLLOVERRIDES='mscoree=b;mshtml=;winemenubuilder.exe=;winedbg.exe=' LC_ALL=C.UTF-8
  export DOTNET_ROOT='D:\artifacts\tools\wine\dotnet' DOTNET_EnableDiagnostics=0
  # shellcheck disable=SC2016 # The inner shell replaces these variables.
  exec unshare "${namespaces[@]}" sh -c 'mount --bind "$0" /usr && exec /usr/lib/wine/wine64 "$@"' "$tools/usr" "$@"
}

# write_into FILE OFFSET TEXT: overwrites part of a file with a null-terminated string.
write_into() { printf '%s\0' "$3" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; }

# Lays out a .NET installation from the packages that 'dotnet publish -r win-x64' uses.
download_runtime() (
  mkdir -p "$tools/new" && cd "$tools/new" || exit 1
  echo '<Project Sdk="Microsoft.NET.Sdk.Web" />' >runtime.csproj
  dotnet restore -v:q -r win-x64 -p:SelfContained=true -p:ArtifactsPath="$PWD" --packages packages >&2 || exit 1
  for framework in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
    package=$(echo "packages/${framework,,}.runtime.win-x64"/*)
    version=${package##*/}
    mkdir -p "../dotnet/shared/$framework/$version" || exit 1
    find "$package/runtimes" -type f -exec mv -t "../dotnet/shared/$framework/$version" {} + || exit 1
  done
  mkdir -p "../dotnet/host/fxr/$version" && mv ../dotnet/shared/*/*/hostfxr.dll "../dotnet/host/fxr/$version" &&
    mv packages/microsoft.netcore.app.host.win-x64/*/runtimes/win-x64/native/apphost.exe .. && rm -rf "$tools/new"
)

# Concurrent runs share a single download.
need_wine() (
  mkdir -p artifacts/tools && exec 9>artifacts/tools/wine.lock && flock 9 || exit 1
  download_wine 9>&-
)

download_wine() {
  [ ! -e "$tools/ready" ] || return 0
  [ "$architecture_here" = x64 ] || { echo "Error: Wine can run win-x64 programs only on x64, not on $(uname -m)." >&2; return 1; }
  need util-linux unshare mount mount || return 1
  echo "Downloading Wine and the .NET runtime for Windows" >&2
  unpack_debian "$tools" trixie install wine64 libc-bin && download_runtime || return 1
  # Installing the packages would normally copy this library and mark it as a Wine builtin.
  local zlib=$tools/usr/lib/x86_64-linux-gnu/wine/x86_64-windows/zlib1.dll
  cp "$tools/usr/x86_64-w64-mingw32/lib/zlib1.dll" "$zlib" && write_into "$zlib" 64 'Wine builtin DLL' || return 1
  # The wineserver script needs a shell, which this /usr does not have.
  ln -sf wineserver64 "$tools/usr/lib/wine/wineserver" || return 1
  if ! (windows wineboot --init) >"$tools/start.log" 2>&1; then
    echo "Error: Wine failed to start. Run this script as root. The log is $tools/start.log." >&2
    return 1
  fi
  # Remove drive Z: so that programs cannot find /tmp or /proc, just as on Windows.
  ln -sfn ../../../../.. "$tools/prefix/dosdevices/d:" && rm "$tools/prefix/dosdevices/z:" && touch "$tools/ready"
}

# write_launcher ASSEMBLY: creates the .exe that a Windows build would: apphost.exe with its placeholder replaced by the assembly name.
write_launcher() {
  local launcher=${1%.dll}.exe offset
  [ ! "$launcher" -nt "$tools/ready" ] || return 0
  offset=$(grep -obUa "$(printf foobar | sha256sum | cut -c 1-64)" "$tools/apphost.exe" | cut -d: -f1)
  # Concurrent runs must never see a partially written file.
  install "$tools/apphost.exe" "$launcher.$$" && write_into "$launcher.$$" "$offset" "${1##*/}" && mv -f "$launcher.$$" "$launcher"
}

wine_run() {
  local program=${1:-} settings
  [[ $program = /* ]] || program=$from/$program
  [[ ${1:-} = *.exe || ${1:-} = *.dll ]] || program=artifacts/bin/${1:-}/release/${1:-}.dll
  program=$(realpath -m "$program")
  if [[ ! -f $program || $program != "$(pwd -P)"/* ]]; then
    echo "Error: $program is not a file in this repository. Build the project with 'dotnet build -c Release'." >&2
    exit 2
  fi
  need_wine || exit 1
  # Tests launch other programs from the solution.
  for settings in artifacts/bin/*/release/*.runtimeconfig.json; do
    [ ! -e "$settings" ] || write_launcher "${settings%.runtimeconfig.json}.dll" || exit 1
  done
  [[ $program = *.exe ]] || write_launcher "$program" || exit 1
  [[ $from != "$repository"/* ]] || cd "$from" || exit 1
  # The first program starts Wine's services. They outlive it, so they must not inherit our caller's pipes.
  (windows cmd /c exit) </dev/null >/dev/null 2>&1
  windows "${program%.*}.exe" "${@:2}"
}

# list_left_out LOG: prints the reason and name of each excluded test, separated by a tab.
list_left_out() { awk '/^skipped /{ name = $2; sub(/\(.*/, "", name); getline; sub(/^ +/, ""); print $0 "\t" name }' "$1"; }

# test_project PROJECT: runs a project's tests, saves the log and adds the results to the totals.
test_project() {
  local log=artifacts/test-logs/Wine-$1.log started=$SECONDS code good bad skip name
  SWARM_LEFT_OUT=$left_out attended wine_run "$1" --no-ansi --progress off --output Detailed --ignore-exit-code 8 >"$log" 2>&1 </dev/null
  code=$?
  sed -i 's/\r$//' "$log"
  read -r good bad skip < <(count_tests "$log" $code)
  list_left_out "$log" >>"$report"
  # Catch stale entries for tests that have been renamed. A project's namespaces can differ from its name.
  while read -r name; do
    grep -qE "^skipped $name\b" "$log" || { echo "Error: $left_out lists $name, but there is no such test."; bad=$((bad + 1)); }
  done < <(grep -rhoP --include='*.cs' '^namespace \KSwarm\.[\w.]+?\.Tests\b' "tests/$1" | sort -u | sed 's/.*/  &./' | grep -Ff - "$left_out")
  passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + skip))
  [ $((good + bad + skip)) -gt 0 ] || { rm "$log"; return; }
  printf '%-40s %5d passed %3d failed %3d left out %4d s\n' "Wine-$1" "$good" "$bad" "$skip" $((SECONDS - started))
  [ "$bad" -eq 0 ] || show_failures "$log"
}

wine_test() {
  local build=true projects=() project name passed=0 failed=0 skipped=0
  local left_out=tests/not-under-wine.txt report=artifacts/test-logs/Wine-left-out.txt
  [ "${1:-}" != --no-build ] || { build=false; shift; }
  for name in "${@:-}"; do
    compgen -G "tests/*$name*/*.Tests.csproj" >/dev/null || { echo "Error: no project in tests/ has '$name' in its name." >&2; exit 2; }
    mapfile -t -O ${#projects[@]} projects < <(compgen -G "tests/*$name*/*.Tests.csproj" | cut -d/ -f2 | sort)
  done
  need_wine || exit 1
  if $build && [ $# -eq 0 ]; then
    build_with_dotnet Swarm.sln || exit 1
  elif $build; then
    for project in "${projects[@]}"; do build_with_dotnet "tests/$project" || exit 1; done
  fi

  mkdir -p artifacts/test-logs && : >"$report" || exit 1
  for project in "${projects[@]}"; do test_project "$project"; done
  echo "Left out (with test case counts):"
  sort "$report" | uniq -c | awk -F '\t' '{
    count = $1 + 0; sub(/^ *[0-9]+ /, "", $1)
    if ($1 != reason) print "  " (reason = $1)
    printf "    %4d %s\n", count, $2
  }'
  echo "$passed passed, $failed failed, $skipped left out"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}

run_named wine "$@"
