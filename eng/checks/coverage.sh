#!/usr/bin/env bash
# Runs the fast suite and prints line coverage for each package. No threshold is enforced.
# See artifacts/coverage/index.html for line-by-line results.
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
help_if_requested "$@"
need_dotnet
out=artifacts/coverage
rm -rf "$out"
dotnet tool restore >/dev/null
dotnet build -v:q -nologo -clp:ErrorsOnly
dotnet dotnet-coverage collect --nologo --settings eng/checks/coverage.config --output-format cobertura --output "$out/cobertura.xml" \
  "dotnet test --no-build --progress off"
dotnet reportgenerator -reports:"$out/cobertura.xml" -targetdir:"$out" '-reporttypes:Html;TextSummary' -verbosity:Error
echo
grep -E '^  Line coverage|^(Swarm|swarm)' "$out/Summary.txt" | tr -s ' ' | awk '{ value = $NF; $NF = ""; printf "%-28s %7s\n", $0, value }'
echo "The line coverage report is in $out/index.html."
