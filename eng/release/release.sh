#!/usr/bin/env bash
# Builds all release artifacts and their checksums in artifacts/release. docs/guides/install.md shows how to install them.
#
#   eng/release/release.sh [PART...]      the parts are programs, deb, image, packages and sbom (default: all)
#   --arch ARCHITECTURE           x64 or arm64; can be repeated (default: the architecture of this machine)
#   --out FOLDER                  overrides the output folder
#   --base-image IMAGE            the container base image, for example from your own registry. It must include OpenSSL 3
#
# The binaries are native, so target machines do not need .NET. File names include the version and architecture. As with the packages, the
# version comes from the latest tag. The sbom folder lists the components of each program and package in CycloneDX format.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. eng/lib/need.sh
umask 022
export SwarmStampVersion=true SwarmSkipAnalysis=true
parts=() portable=() architectures=() out=artifacts/release base=()
while [ $# -gt 0 ]; do
  case "$1" in
    programs | deb | image) parts+=("$1") ;;
    packages | sbom) portable+=("$1") ;;
    --arch) architectures+=("${2:-}"); shift ;;
    --out) out=${2:-}; shift ;;
    --base-image) base=("-p:ContainerBaseImage=${2:-}"); shift ;;
    -h | --help) help_if_requested "$1" ;;
    *) echo "Error: unknown argument '$1'. Use programs, deb, image, packages, sbom, --arch, --out, --base-image or --help." >&2; exit 2 ;;
  esac
  shift
done
[ $((${#parts[@]} + ${#portable[@]})) -gt 0 ] || parts=(programs deb image) portable=(packages sbom)
[ ${#architectures[@]} -gt 0 ] || architectures=("$architecture_here")
for architecture in "${architectures[@]}"; do
  case "$architecture" in x64 | arm64) ;; *) echo "Error: --arch must be x64 or arm64, not '$architecture'." >&2; exit 2 ;; esac
done

# collect ARCHITECTURE FOLDER: publishes the programs, and copies them and their libraries to a folder.
collect() {
  local program work=artifacts/native/$1
  rm -rf "$2"
  mkdir -p "$2"
  for program in swarmctl swarmd swarm-rafttool; do
    publish_native "$program" "$1" "$work/$program" || return 1
    cp "$work/$program/$program" "$2/" || return 1
    find "$work/$program" -maxdepth 1 -type f -name '*.so' -exec cp -t "$2" {} + || return 1
  done
  cp LICENSE "$2/" && chmod 755 "$2/swarmd" "$2/swarmctl" "$2/swarm-rafttool"
}

# make_programs ARCHITECTURE FOLDER
make_programs() {
  local name=swarm-$version-linux-$1
  tar --owner=0 --group=0 --transform "s|^\.|$name|" -C "$2" -czf "$out/$name.tar.gz" .
}

# make_deb ARCHITECTURE FOLDER
make_deb() {
  local tree=artifacts/native/$1/deb debian=amd64 libc depends library
  [ "$1" = x64 ] || debian=$1
  rm -rf "$tree"
  mkdir -p "$tree"/DEBIAN "$tree"/usr/{bin,lib/swarmd,lib/systemd/system,share/bash-completion/completions,share/doc/swarmd}
  cp "$2"/* "$tree/usr/lib/swarmd/" && mv "$tree/usr/lib/swarmd/LICENSE" "$tree/usr/share/doc/swarmd/copyright" || return 1
  # .NET looks for libraries next to the binary, not next to the symlink.
  ln -s ../lib/swarmd/swarmd "$tree/usr/bin/swarmd" &&
    ln -s ../lib/swarmd/swarmctl "$tree/usr/bin/swarmctl" &&
    ln -s ../lib/swarmd/swarm-rafttool "$tree/usr/bin/swarm-rafttool" &&
    echo "eval \"\$(swarmctl completion bash)\"" >"$tree/usr/share/bash-completion/completions/swarmctl" &&
    cp eng/release/deb/swarmd.service "$tree/usr/lib/systemd/system/" &&
    install -m 644 eng/release/deb/options "$tree/usr/lib/swarmd/options" &&
    install -m 755 eng/release/deb/postinst eng/release/deb/prerm eng/release/deb/postrm "$tree/DEBIAN/" || return 1

  # The highest glibc symbol version that the binaries use.
  libc=$(grep -aohE 'GLIBC_2\.[0-9]+' "$2"/* | sort -uV | tail -n 1)
  depends="libc6 (>= ${libc#GLIBC_}), libssl3"
  # Native libraries from other packages may need the C++ runtime libraries.
  for library in 'libgcc-s1 libgcc_s.so.1' 'libstdc++6 libstdc++.so.6'; do
    ! grep -qaF "${library#* }" "$2"/* || depends+=", ${library% *}"
  done
  cat >"$tree/DEBIAN/control" <<TEXT
Package: swarmd
Version: $debian_version
Architecture: $debian
Maintainer: Swarm contributors
Section: admin
Priority: optional
Installed-Size: $(du -sk "$tree/usr" | cut -f1)
Depends: $depends
Recommends: ca-certificates
Suggests: docker.io | docker-ce, nftables
Description: Swarm cluster node and command-line client
 Swarm runs services, as containers or local processes, across a cluster of
 machines. This package contains the node daemon (swarmd), which runs as a
 systemd service, the command-line client (swarmctl), and a tool for inspecting
 the state of a stopped manager (swarm-rafttool).
TEXT
  chmod -R go-w "$tree"
  dpkg-deb --root-owner-group -Zxz --build "$tree" "$out/swarmd_${debian_version}_$debian.deb" >/dev/null
}

# make_image ARCHITECTURE FOLDER: the .NET SDK adds the folder to the base image.
make_image() {
  local log=artifacts/native/image.log
  attended dotnet msbuild samples/swarmd -t:PublishContainer -v:q -nologo -p:Configuration=Release -p:SwarmAot=true \
    "-p:RuntimeIdentifier=linux-$1" "-p:PublishDir=$PWD/$2/" "-p:ContainerImageTags=\"$version;latest\"" "-p:ContainerVersion=$version" \
    "-p:ContainerArchiveOutputPath=$out/swarmd-$version-linux-$1-image.tar" "${base[@]}" </dev/null >"$log" 2>&1 && return
  grep -v ' at ' "$log" | head -n 3 | cut -c 1-400 >&2
  echo "The .NET SDK pulls the base image from a registry. Check your connection, or select an image from your own registry with --base-image." >&2
  return 1
}

make_packages() { eng/release/pack.sh --check-api --precompile "$out"; }

# list_components PREFIX FOLDER [OPTION...]: writes an SBOM for the project in FOLDER, based on its last restore.
list_components() {
  local prefix=$1 name=${2##*/}
  local file=${name/#Swarm./$prefix.}.cdx.json
  dotnet CycloneDX "$2/$name.csproj" --output "$out/sbom" --filename "$file" --output-format Json --set-name "$name" --set-version "$version" \
    --base-intermediate-output-path "$PWD/artifacts" --disable-package-restore --include-project-references --recursive "${@:3}" \
    >artifacts/sbom.log 2>&1 || { tail -n 5 artifacts/sbom.log >&2; return 1; }
  # A restore does not know the version of our own projects.
  sed -i -zE "s/(\"Swarm\.[A-Za-z.]+(@|\",\s+\"version\": \"))1\.0\.0\"/\1$version\"/g; s/\"Swarm\./\"$prefix./g" "$out/sbom/$file"
}

make_sbom() {
  # The tool lists a package twice if its ID differs from its project name, so the prefix is applied afterward.
  local name prefix plain=-p:SwarmPackagePrefix=Swarm
  prefix=$(dotnet msbuild src/Swarm.Api -getProperty:SwarmPackagePrefix) || return 1
  rm -rf "$out/sbom"
  dotnet tool restore >/dev/null || return 1
  # A native binary embeds the .NET runtime, whose version matches Microsoft.DotNet.ILCompiler. Its SBOM also lists the build tools.
  for name in swarmd swarmctl swarm-rafttool; do
    dotnet restore "$(sample_folder "$name")" -v:q -p:SwarmAot=true $plain && list_components "$prefix" "$(sample_folder "$name")" || return 1
  done
  dotnet restore Swarm.sln -v:q $plain || return 1
  for name in src/*/README.md; do
    name=$(basename "$(dirname "$name")")
    [[ $name != *.Generators && $name != Swarm.Guest ]] || continue
    list_components "$prefix" "src/$name" --exclude-dev || return 1
  done
}

need_dotnet || exit 1
[ ${#parts[@]} -gt 0 ] || architectures=()
for architecture in "${architectures[@]}"; do need_native "$architecture" || exit 1; done
mkdir -p "$out" && out=$(cd "$out" && pwd) || exit 1
version=$(dotnet msbuild samples/swarmd -restore -t:MinVer -getProperty:Version -p:Configuration=Release) && [ -n "$version" ] ||
  { echo "Error: cannot determine the version: $version" >&2; exit 1; }
debian_version=${version/-/\~} # '~' sorts previews before the release
for architecture in "${architectures[@]}"; do
  files=artifacts/native/$architecture/files
  collect "$architecture" "$files" || exit 1
  for part in "${parts[@]}"; do
    "make_$part" "$architecture" "$files" || { echo "Error: $part for $architecture failed." >&2; exit 1; }
  done
done
for part in "${portable[@]}"; do
  "make_$part" || { echo "Error: $part failed." >&2; exit 1; }
done
sums=$(cd "$out" && find . -type f ! -name SHA256SUMS -printf '%P\0' | LC_ALL=C sort -z | xargs -0 sha256sum) || exit 1
echo "$sums" >"$out/SHA256SUMS"
ls -sh "$out"
