#!/usr/bin/env bash
# Builds a program of a released commit, and prints its path. Tests upgrade from these builds, which are cached in artifacts/previous.
# usage: eng/labs/previous-build.sh [PROGRAM [COMMIT]]
#
#   PROGRAM   swarmd (the default); Swarm.Upgrade.Host, which is today's source with that commit's packages; or source, for only its folder
#   COMMIT    a line of eng/baselines (default: the last one)
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. eng/lib/need.sh
help_if_requested "$@"
program=${1:-swarmd} commit=${2:-$(tail -n 1 eng/baselines)} repository=$PWD
folder=$PWD/artifacts/previous/$commit
# Two tests may need a build at the same time. The compiler servers must not inherit the lock.
mkdir -p artifacts
exec 9>artifacts/previous.lock
flock 9

if [ ! -e "$folder/complete" ]; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null && ! git fetch -q --unshallow; then
    echo "Error: this clone does not contain commit $commit from eng/baselines. Clone the repository with its history." >&2
    exit 1
  fi

  rm -rf "$folder"
  mkdir -p "$folder"
  git archive "$commit" | tar -x -C "$folder" || exit 1
  # It would conflict with this repository's, which also applies to a nested folder.
  rm -f "$folder/.globalconfig"
  touch "$folder/complete"
fi
[ "$program" != source ] || { echo "$folder"; exit 0; }

build() {
  cd "$folder" && need_dotnet || return 1
  export MinVerVersionOverride=0.0.0-previous
  [ "$program" != swarmd ] || { build_with_dotnet samples/swarmd; return; }
  rm -rf "tests/$program"
  cp -rp "$repository/tests/$program" tests && eng/release/guest.sh && build_with_dotnet "tests/$program" "-p:SwarmBaselineCommit=${commit:0:9}"
}

# Redirecting to a log also prevents the long-lived compiler servers from holding this script's output open.
if ! (build) >"$folder/build.log" 2>&1 </dev/null 9>&-; then
  tail -n 20 "$folder/build.log" >&2
  echo "Error: $program does not build with commit $commit; see $folder/build.log" >&2
  exit 1
fi
echo "$folder/artifacts/bin/$program/release/$program"
