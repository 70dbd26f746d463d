#!/usr/bin/env bash
# Lets a released commit write the files that every later version must open, to tests/Swarm.Node.Tests/Releases/Files.
# usage: eng/release/stored-files.sh [COMMIT]
#
#   COMMIT    a line of eng/baselines (default: the last one)
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
help_if_requested "$@"
commit=${1:-$(tail -n 1 eng/baselines)} folder=tests/Swarm.Node.Tests/Releases repository=$PWD
export SWARM_STORED_FILES=$repository/$folder/Files/${commit:0:9}.tar.zst
if [ -e "$SWARM_STORED_FILES" ]; then
  echo "Error: $SWARM_STORED_FILES exists. What a release has written never changes." >&2
  exit 1
fi

source=$(eng/labs/previous-build.sh source "$commit")
mkdir -p "$source/$folder"
for file in ReleaseFiles ReleaseWorld ReleaseWriter Schema; do
  sed "1a #define BASELINE_${commit:0:9}" "$folder/$file.cs" >"$source/$folder/$file.cs"
done

cd "$source"
need_dotnet
MinVerVersionOverride=0.0.0-previous build_with_dotnet tests/Swarm.Node.Tests
artifacts/bin/Swarm.Node.Tests/release/Swarm.Node.Tests --progress off --filter-class '*.ReleaseWriter'
echo "Wrote $SWARM_STORED_FILES"
