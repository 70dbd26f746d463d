#!/usr/bin/env bash
# Regenerates each package's PublicAPI.Unshipped.txt from its code. Review the diff before you commit it.
# Symbols in PublicAPI.Shipped.txt stay there.
# usage: eng/release/public-api.sh [PACKAGE...]      for example Swarm.Store; default: all packages
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
help_if_requested "$@"
need_dotnet

packages=("$@")
if [ ${#packages[@]} -eq 0 ]; then
  for list in src/*/PublicAPI.Shipped.txt; do packages+=("$(basename "$(dirname "$list")")"); done
fi

restore() {
  local package
  for package in "${packages[@]}"; do cp "artifacts/public-api/$package.before" "src/$package/PublicAPI.Unshipped.txt"; done
}

mkdir -p artifacts/public-api
for package in "${packages[@]}"; do
  [ -f "src/$package/PublicAPI.Shipped.txt" ] || { echo "Error: src/$package/PublicAPI.Shipped.txt does not exist. Check the package name." >&2; exit 1; }
done
for package in "${packages[@]}"; do
  rm -f "artifacts/public-api/$package.sarif"
  cp "src/$package/PublicAPI.Unshipped.txt" "artifacts/public-api/$package.before"
done
trap restore EXIT # even after Ctrl-C
for package in "${packages[@]}"; do echo '#nullable enable' >"src/$package/PublicAPI.Unshipped.txt"; done

# With an empty list, the analyzer reports every public symbol (RS0016), and logs it in the format that the list uses.
for package in "${packages[@]}"; do
  if ! dotnet build "src/$package" -c Release -v:q -nologo -p:SwarmWritePublicApi=true >artifacts/public-api/build.log 2>&1 \
    || [ ! -f "artifacts/public-api/$package.sarif" ]; then
    grep -E "error" artifacts/public-api/build.log | sort -u >&2 || true
    echo "Error: src/$package does not build. The API files were not changed. Fix the errors above, then run this script again." >&2
    exit 1
  fi
done
for package in "${packages[@]}"; do
  list="src/$package/PublicAPI.Unshipped.txt"
  { grep -o '"APIName": ".*"' "artifacts/public-api/$package.sarif" || true; } \
    | sed -E 's/^"APIName": "(.*)"$/\1/; s/\\"/"/g; s/\\\\/\\/g' | LC_ALL=C sort -u >>"$list"
  echo "$package: $(($(wc -l <"$list") - 1)) unshipped symbols"
done
trap - EXIT
