#!/usr/bin/env bash
# Creates the packages and checks their contents: README, icon, tags, release notes, XML docs, license, symbols and dependencies.
# usage: eng/release/pack.sh [--no-build | --check-api] [--precompile] [FOLDER]      default: artifacts/package
# Set RepositoryUrl to the repository's URL, either as an environment variable or in Directory.Build.props.
# The packages embed the sandbox guest for x64 and arm64. Compiling it needs Linux and both linkers, which the script installs as root.
# With --no-build, the packages contain the last build, which has a development version and local paths. Do not publish them.
# With --check-api, package validation compares the packages with the last release. This builds that release, too.
# With --precompile, the node packages also contain ReadyToRun code for four platforms, for faster application startup.
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
help_if_requested "$@"
need_dotnet
need unzip unzip
export SwarmStampVersion=true SwarmSkipAnalysis=true
prefix=$(dotnet msbuild src/Swarm.Api -getProperty:SwarmPackagePrefix)

# pack_baseline COMMIT: packs a release and prints the output folder.
pack_baseline() {
  local commit=$1 folder
  folder=$PWD/artifacts/baseline/$commit-$prefix
  if [ ! -e "$folder/complete" ]; then
    rm -rf artifacts/baseline
    mkdir -p "$folder"
    git archive "$commit" | tar -x -C "$folder" || return 1
    # A newer SDK or a different prefix may cause warnings, which cannot be fixed in the old commit.
    MinVerVersionOverride=0.0.0 dotnet pack "$folder/Swarm.sln" -c Release -o "$folder" -v:q -nologo -clp:ErrorsOnly --disable-build-servers \
      -p:RunAnalyzers=false -p:TreatWarningsAsErrors=false "-p:SwarmPackagePrefix=$prefix" >&2 || return 1
    touch "$folder/complete"
  fi
  echo "$folder"
}

# precompile FOLDER: compiles the last build to ReadyToRun code. FOLDER is laid out like a package's 'runtimes' folder.
precompile() {
  local platforms=(linux-x64 linux-arm64 win-x64 osx-arm64) tools=artifacts/tools/crossgen version platform system name
  local compiler=microsoft.netcore.app.crossgen2.linux-$architecture_here
  version=$(dotnet msbuild src/Swarm.Api -getProperty:BundledNETCoreAppPackageVersion)
  download_packages $tools "$version" "$compiler" "${platforms[@]/#/Microsoft.NETCore.App.Runtime.}" "${platforms[@]/#/Microsoft.AspNetCore.App.Runtime.}"
  rm -rf "$1"
  for platform in "${platforms[@]}"; do
    system=${platform%-*}
    mkdir -p "$1/$platform/lib/net11.0"
    for name in Agent Api Client Core Hosting Jobs Jobs.Abstractions Jobs.Client Manager Node Raft Rpc Runtime Scheduler Store; do
      "$tools/packages/$compiler/$version/tools/crossgen2" --optimize --targetos "${system/win/windows}" --targetarch "${platform#*-}" \
        -r "$tools/packages/microsoft.netcore.app.runtime.$platform/$version/runtimes/$platform/lib/net11.0/*.dll" \
        -r "$tools/packages/microsoft.aspnetcore.app.runtime.$platform/$version/runtimes/$platform/lib/net11.0/*.dll" \
        -r "artifacts/bin/swarmd/release/*.dll" --out "$1/$platform/lib/net11.0/Swarm.$name.dll" \
        "artifacts/bin/Swarm.$name/release/Swarm.$name.dll" >/dev/null
    done
  done
}

options=(-p:ContinuousIntegrationBuild=true)
case "${1:-}" in
  --no-build) options=(--no-build); shift ;;
  --check-api)
    shift
    if release=$(git describe --tags --abbrev=0 HEAD^ 2>/dev/null); then
      baseline=$(pack_baseline "$release")
      options+=("-p:SwarmBaseline=$baseline")
    else
      echo "Skipping the API comparison because there is no previous release."
    fi
    ;;
esac
[ "${options[0]}" = --no-build ] || need_guest x64 arm64
if [ "${1:-}" = --precompile ]; then
  shift
  [ "${options[0]}" = --no-build ] || build_with_dotnet Swarm.sln "${options[@]}"
  precompile artifacts/precompiled
  options+=(--no-build "-p:SwarmPrecompiled=$PWD/artifacts/precompiled")
fi
out=${1:-artifacts/package}
mkdir -p "$out"
rm -f "$out"/*.nupkg "$out"/*.snupkg
tuned_dotnet pack Swarm.sln -c Release -o "$out" -nologo "${options[@]}"

bad=0
complain() {
  echo "Error: $*" >&2
  bad=1
}

# check_pages PACKAGE FILE SPEC: checks the metadata and README that NuGet displays.
check_pages() {
  local spec=$3 line
  for line in '<license type="expression">Apache-2.0</license>' '<readme>README.md</readme>' '<icon>icon.png</icon>' '<tags>' '<releaseNotes>'; do
    grep -qF "$line" <<<"$spec" || complain "$1: $line is missing from its nuspec"
  done
  ! grep -q '<description>Package Description' <<<"$spec" || complain "$1: no description"
  # NuGet shows comments as text, and links to other files do not work there.
  ! unzip -p "$2" README.md | grep -nE '<!--|\]\([^h#]' || complain "$1: these README lines do not work outside the repository"
}

# check_library PACKAGE FILE SPEC: checks the dependencies and symbols of a package with an assembly.
check_library() {
  local references depends
  [ -f "${2%.nupkg}.snupkg" ] || complain "$1: no symbol package"
  ! grep -qE 'id="[^"]*(Analyzers|Generators|MinVer|Grpc\.Tools)' <<<"$3" || complain "$1: depends on a build tool"
  references=$(grep '<ProjectReference' "src/$1/$1.csproj" | grep -oE 'src/[A-Za-z.]+/|"\.\./Swarm\.[A-Za-z.]+/' | grep -oE 'Swarm[A-Za-z.]*[a-z]' \
    | grep -v Generators | LC_ALL=C sort -u || true)
  depends=$(sed -nE "s/.*<dependency id=\"$prefix(\.[A-Za-z.]+)\".*/Swarm\1/p" <<<"$3" | LC_ALL=C sort -u || true)
  [ "$references" = "$depends" ] || complain "$1: depends on [$(xargs <<<"$depends")], but its project depends on [$(xargs <<<"$references")]"
}

# check_guests FILE: checks that Swarm.Runtime.Docker embeds the sandbox guest for both architectures.
check_guests() {
  local architecture
  for architecture in x64 arm64; do
    # Resource names are stored as UTF-8, whereas the same string literals in the code are stored as UTF-16.
    grep -qaF "swarm-guest-$architecture" < <(unzip -p "$1" lib/net11.0/Swarm.Runtime.Docker.dll) ||
      complain "Swarm.Runtime.Docker: the sandbox guest for $architecture is missing"
  done
}

expected=$({ for d in src/*/; do basename "$d"; done | grep -vE '\.(Generators|Guest)$'; echo Swarm.Ctl; echo Swarm.Templates; } | LC_ALL=C sort)
made=$(find "$out" -name '*.nupkg' -exec basename {} \; | sed -E "s/\.[0-9]+\.[0-9]+\.[0-9]+.*$//; s/^$prefix/Swarm/" | LC_ALL=C sort)
[ "$expected" = "$made" ] || complain "packages differ from src/: $(diff <(echo "$expected") <(echo "$made") | grep '^[<>]' | tr '\n' ' ')"

for package in $expected; do
  id=$prefix${package#Swarm}
  file=$(find "$out" -name "$id.[0-9]*.nupkg" | head -n 1)
  [ -n "$file" ] || continue
  spec=$(unzip -p "$file" "$id.nuspec")
  content=("lib/net11.0/$package.dll" "lib/net11.0/$package.xml")
  [ "$package" != Swarm.Ctl ] || content=(tools/net11.0/any/swarmctl.dll tools/net11.0/any/DotnetToolSettings.xml)
  [ "$package" != Swarm.Templates ] || content=(content/swarm-app/.template.config/template.json content/swarm-app/Directory.Packages.props)
  names=$(unzip -Z1 "$file")
  for required in README.md icon.png "${content[@]}"; do
    grep -qxF "$required" <<<"$names" || complain "$package: $required is missing"
  done
  check_pages "$package" "$file" "$spec"
  if [ "$package" = Swarm.Runtime.Docker ] && [ "${options[0]}" != --no-build ]; then check_guests "$file"; fi
  case $package in
    Swarm.Ctl | Swarm.Templates) ;;
    *) check_library "$package" "$file" "$spec" ;;
  esac
done

grep -q '<projectUrl>' <<<"${spec:-}" || cat <<'TEXT'
These packages are ready for local use. RepositoryUrl is empty, so they have no project page or links to the documentation.
To publish them, first set it in Directory.Build.props, or run: RepositoryUrl=https://github.com/OWNER/NAME eng/release/pack.sh
TEXT
[ $bad = 0 ] && echo "$(wc -l <<<"$made") packages in $out are correct."
exit $bad
