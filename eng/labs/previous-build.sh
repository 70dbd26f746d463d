#!/usr/bin/env bash
# Builds swarmd from the commit in eng/previous-version, and prints the path of the program. Tests upgrade a cluster from this version.
# The files are in artifacts/previous/COMMIT. Another run for the same commit only prints the path.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. eng/lib/need.sh
help_if_requested "$@"
commit=$(cat eng/previous-version) || exit 1
folder=artifacts/previous/$commit
program=$PWD/$folder/artifacts/bin/swarmd/release/swarmd
# Two tests can need the build at the same time. The servers of the compiler must not keep the lock.
mkdir -p artifacts
exec 9>artifacts/previous.lock
flock 9

if [ ! -e "$folder/complete" ]; then
  need_dotnet || exit 1
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "Error: this clone does not contain the commit $commit of eng/previous-version. Run: git fetch --unshallow" >&2
    exit 1
  fi

  rm -rf artifacts/previous
  mkdir -p "$folder"
  git archive "$commit" | tar -x -C "$folder" || exit 1
  # The log also prevents that the servers of the compiler, which continue to run, keep the output of this script open.
  export MinVerVersionOverride=0.0.0-previous
  if ! (cd "$folder" && build_with_dotnet samples/swarmd -p:RunAnalyzers=false) >"$folder/build.log" 2>&1 </dev/null 9>&-; then
    tail -n 20 "$folder/build.log" >&2
    echo "Error: commit $commit does not build; see $folder/build.log" >&2
    exit 1
  fi
  touch "$folder/complete"
fi
echo "$program"
