#!/usr/bin/env bash
# Builds swarmd from the commit in eng/previous-version and prints the binary's path. Tests upgrade a cluster from this version.
# The build is cached in artifacts/previous/COMMIT, so later runs for the same commit only print the path.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. eng/lib/need.sh
help_if_requested "$@"
commit=$(cat eng/previous-version) || exit 1
folder=artifacts/previous/$commit
program=$PWD/$folder/artifacts/bin/swarmd/release/swarmd
# Two tests may need the build at the same time. The compiler servers must not inherit the lock.
mkdir -p artifacts
exec 9>artifacts/previous.lock
flock 9

if [ ! -e "$folder/complete" ]; then
  need_dotnet || exit 1
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "Error: this clone does not contain commit $commit from eng/previous-version. Run: git fetch --unshallow" >&2
    exit 1
  fi

  rm -rf artifacts/previous
  mkdir -p "$folder"
  git archive "$commit" | tar -x -C "$folder" || exit 1
  # Redirecting to a log also prevents the long-lived compiler servers from holding this script's output open.
  export MinVerVersionOverride=0.0.0-previous
  if ! (cd "$folder" && build_with_dotnet samples/swarmd -p:RunAnalyzers=false) >"$folder/build.log" 2>&1 </dev/null 9>&-; then
    tail -n 20 "$folder/build.log" >&2
    echo "Error: commit $commit does not build; see $folder/build.log" >&2
    exit 1
  fi
  touch "$folder/complete"
fi
echo "$program"
