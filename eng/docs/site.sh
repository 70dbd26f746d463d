#!/usr/bin/env bash
# Builds the documentation site in artifacts/site, with search and the API reference. Warnings and broken links fail the build.
# usage: eng/docs/site.sh [--no-build] [--serve]      --serve serves the result at http://localhost:8080
# Source file links point to RepositoryUrl. If it is not set, they become plain text, followed by the file name for tests.
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
help_if_requested "$@"
need_dotnet
need git git perl perl
build=yes serve=no source=artifacts/site-source
for argument in "$@"; do
  case "$argument" in
    --no-build) build=no ;;
    --serve) serve=yes ;;
    *) echo "Error: unknown argument '$argument'. Use --no-build, --serve or --help." >&2; exit 2 ;;
  esac
done

[ $build = no ] || build_with_dotnet tests/Swarm.Architecture.Tests
dotnet tool restore >/dev/null
rm -rf $source artifacts/site
mkdir -p $source/assemblies
git ls-files -z --cached --others --exclude-standard '*.md' docs ':!tests' ':!templates/swarm-app' | xargs -0 cp --parents -t $source
cp -r eng/docs/site/* eng/release/package/icon.svg $source/
# This project's output contains every package, with its dependencies and XML docs.
cp artifacts/bin/Swarm.Architecture.Tests/release/*.{dll,xml} $source/assemblies/
for project in src/*/README.md; do
  package=$(basename "$(dirname "$project")")
  cp "artifacts/bin/$package/release/$package.xml" $source/assemblies/
done

url=$(dotnet msbuild src/Swarm.Api -getProperty:RepositoryUrl)
cd $source
# shellcheck disable=SC2016 # The variables belong to Perl.
find . -name '*.md' -print0 | URL=${url%.git} xargs -0 perl -0777 -i -pe '
  my ($folder) = $ARGV =~ m{^\./(.*/)?};
  s{\[([^][]+)\]\(([^()\s:#]+)\)}{
    my ($link, $text, $file) = ($&, $1, $2);
    -f "$folder$file" ? $link
      : -f "$folder$file/README.md" ? "[$text]($file/README.md)"
      : $ENV{URL} ? "[$text]($ENV{URL}/blob/HEAD/$folder$file)"
      : $file =~ m{tests/.*/(.+)} ? "$text (`$1`)"
      : $text
  }ge'
# The documentation index doubles as the navigation menu.
(cd docs && awk '/^##+ / { level = substr($1, 2); print level, substr($0, length($1) + 2) } /^- \[/ { print level "#", substr($0, 3) }' README.md >toc.md)
dotnet docfx docfx.json --warningsAsErrors --logLevel warning
[ $serve = no ] || dotnet docfx serve ../site
echo "The site is in artifacts/site."
