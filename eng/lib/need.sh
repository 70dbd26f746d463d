#!/usr/bin/env bash
# Shared helpers that print help, install missing packages, make long-running commands interruptible and build programs.

# ---- arguments

# help_if_requested ARGUMENT...: if the first argument is -h or --help, prints the script's header comment and exits.
help_if_requested() {
  [[ ${1:-} = -h || ${1:-} = --help ]] || return 0
  # The script may have changed its directory, so a relative $0 is no longer valid.
  local script
  script=$(find "$(dirname "${BASH_SOURCE[0]}")/.." -name "${0##*/}")
  [ -n "$script" ] || script=${0##*/}
  sed -n '1d; /^#/!q; s/^# \{0,1\}//p' "$script"
  exit 0
}

# run_named PREFIX NAME [ARGUMENT...]: calls the script's PREFIX_NAME function, replacing each '-' in NAME with '_'.
run_named() {
  local prefix=$1 name=${2:-} names
  help_if_requested "$name"
  help_if_requested "${3:-}"
  if ! declare -F "${prefix}_${name//-/_}" >/dev/null; then
    names=$(compgen -A function "${prefix}_" | sed "s/^${prefix}_//; s/_/-/g" | paste -sd ' ')
    [ -z "$name" ] && name="a name is required" || name="unknown name '$name'"
    echo "Error: $name. Use one of these names, or --help: $names" >&2
    exit 2
  fi
  need_dotnet || exit 1
  "${prefix}_${name//-/_}" "${@:3}"
}

# ---- packages

# install_packages ARGUMENT...: runs apt-get install noninteractively, because its output is hidden.
install_packages() {
  local -x DEBIAN_FRONTEND=noninteractive
  { apt-get install -y -qq "$@" || { apt-get update -qq && apt-get install -y -qq "$@"; }; } </dev/null >/dev/null 2>&1
}

# need DEBIAN_PACKAGE COMMAND [PACKAGE COMMAND]...: installs the packages for missing commands, or lists them if not running as root.
# NEED_OPTIONS can contain one option for apt-get.
need() {
  local missing=()
  while [ $# -gt 1 ]; do
    command -v "$2" >/dev/null 2>&1 || missing+=("$1")
    shift 2
  done
  [ ${#missing[@]} -eq 0 ] && return 0
  # 'dotnet pack' sets SWARM_NO_INSTALL, because nobody expects it to change the machine.
  if [ "$(id -u)" = 0 ] && [ -z "${SWARM_NO_INSTALL:-}" ] && command -v apt-get >/dev/null 2>&1; then
    echo "Installing: ${missing[*]}"
    install_packages ${NEED_OPTIONS:+"$NEED_OPTIONS"} "${missing[@]}" && return 0
    echo "Error: apt-get could not install: ${missing[*]}" >&2
  else
    echo "Error: these packages are missing: ${missing[*]}. Run as root: apt-get install ${missing[*]}" >&2
  fi
  return 1
}

# need_engine: installs what eng/labs/engine.sh needs: Debian's Docker Engine, and busybox for its image. The Docker service is neither
# started nor enabled.
need_engine() {
  local missing=() code
  command -v dockerd >/dev/null 2>&1 && command -v containerd >/dev/null 2>&1 && command -v runc >/dev/null 2>&1 || missing+=(docker.io)
  [ -x /bin/busybox ] || missing+=(busybox-static)
  need curl curl util-linux unshare util-linux nsenter iproute2 ip iptables iptables procps pgrep || return 1
  [ ${#missing[@]} -eq 0 ] && return 0
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null 2>&1; then
    echo "Error: these packages are missing: ${missing[*]}. Run as root: apt-get install --no-install-recommends ${missing[*]}" >&2
    return 1
  fi
  echo "Installing: ${missing[*]}"
  (
    # This file prevents the service from starting. It affects all packages, so it must be removed even after Ctrl-C.
    if [ ! -e /usr/sbin/policy-rc.d ]; then
      trap 'rm -f /usr/sbin/policy-rc.d' EXIT
      printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d
    fi
    install_packages --no-install-recommends "${missing[@]}"
  )
  code=$?
  case " ${missing[*]} " in *" docker.io "*)
    if command -v systemctl >/dev/null 2>&1; then systemctl disable docker.service docker.socket containerd.service >/dev/null 2>&1; fi ;;
  esac
  [ $code -eq 0 ] || echo "Error: apt-get could not install: ${missing[*]}" >&2
  return $code
}

# need_runtimes: downloads gVisor from Debian's release "trixie" to artifacts/tools/runtimes.
need_runtimes() {
  local folder=$PWD/artifacts/tools/runtimes
  [ -x "$folder/usr/bin/runsc" ] && return 0
  echo "Downloading gVisor"
  # The build in "forky" panics at random, even under a plain "docker run".
  unpack_debian "$folder" trixie download runsc
}

# need_podman: installs Podman, and downloads a newer one from Debian's release "trixie" to artifacts/tools/podman.
need_podman() {
  local folder=$PWD/artifacts/tools/podman
  NEED_OPTIONS=--no-install-recommends need podman podman catatonit catatonit slirp4netns slirp4netns uidmap newuidmap || return 1
  [ -x "$folder/usr/bin/podman" ] && return 0
  echo "Downloading a current Podman"
  unpack_debian "$folder" trixie install podman runc nftables
}

# need_current_pebble: downloads a Pebble with renewal information from Debian's release "trixie" to artifacts/tools/current-pebble.
need_current_pebble() {
  local folder=$PWD/artifacts/tools/current-pebble
  [ -x "$folder/usr/bin/pebble" ] && return 0
  echo "Downloading a current Pebble"
  unpack_debian "$folder" trixie download pebble
}

# need_file_systems: installs the tools that format an engine's disk.
need_file_systems() { NEED_OPTIONS=--no-install-recommends need btrfs-progs mkfs.btrfs e2fsprogs mkfs.ext4 xfsprogs mkfs.xfs; }

# need_python_client: installs the Docker Python client for tests.
need_python_client() {
  local module=/usr/lib/python3/dist-packages/docker
  [ -d $module ] || NEED_OPTIONS=--no-install-recommends need python3-docker $module
}

# need_docker_modules: installs Ansible and its Docker modules for tests.
need_docker_modules() {
  local packages=(ansible ansible-playbook) module=/usr/lib/python3/dist-packages/jsondiff
  [ -d $module ] || packages+=(python3-jsondiff "$module")
  NEED_OPTIONS=--no-install-recommends need "${packages[@]}"
}

# need_kernel_headers: installs the C preprocessor and the x64 and arm64 kernel headers. Tests check constants against them.
need_kernel_headers() {
  local packages=(cpp cpp)
  [ -e /usr/include/linux/fcntl.h ] || packages+=(linux-libc-dev /usr/include/linux/fcntl.h)
  [ -e /usr/aarch64-linux-gnu/include/linux/fcntl.h ] || packages+=(linux-libc-dev-arm64-cross /usr/aarch64-linux-gnu/include/linux/fcntl.h)
  need "${packages[@]}"
}

# need_server NAME: makes a Debian-packaged server available to tests, either on PATH or in artifacts/tools/NAME. The package is only
# extracted, because installing it would start a service.
need_server() {
  local name=$1 folder=artifacts/tools/$1
  command -v "$name" >/dev/null 2>&1 || [ -x "$folder/usr/bin/$name" ] || [ -x "$folder/usr/sbin/$name" ] && return 0
  if ! command -v apt-get >/dev/null 2>&1; then
    echo "Error: $name was not found. Install it." >&2
    return 1
  fi
  echo "Downloading $name"
  mkdir -p "$folder"
  (
    cd "$folder" && rm -rf new ./*.deb || exit 1
    { apt-get download -qq "$name" || { apt-get update -qq && apt-get download -qq "$name"; }; } >/dev/null 2>&1
    dpkg-deb -x ./*.deb new && rm -rf usr ./*.deb && mv new/usr . && rm -rf new
  ) && return 0
  echo "Error: apt-get could not download: $name" >&2
  return 1
}

# unpack_debian FOLDER RELEASE download|install PACKAGE...: extracts the usr folder of packages from another Debian release into FOLDER,
# without installing anything on this machine. "install" also extracts all their dependencies.
unpack_debian() {
  local folder=$1 release=$2 keyring=/usr/share/keyrings/debian-archive-keyring.gpg mirror
  shift 2
  if ! command -v apt-get >/dev/null 2>&1; then
    echo "Error: the tests need apt-get to download: ${*:2}" >&2
    return 1
  fi
  [ -e $keyring ] || need debian-archive-keyring $keyring || return 1
  # shellcheck disable=SC2016 # apt-get replaces this variable.
  debian_mirror() { apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' 2>/dev/null | head -n 1; }
  mirror=$(debian_mirror)
  [ -n "$mirror" ] || { apt-get update -qq >/dev/null 2>&1; mirror=$(debian_mirror); }
  (
    rm -rf "$folder" && mkdir -p "$folder/new" && cd "$folder/new" && touch status || exit 1
    echo "deb [signed-by=$keyring] ${mirror:-http://deb.debian.org/debian} $release main" >sources.list
    # Private package lists keep this release's packages hidden from other apt users.
    own=(-qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=/dev/null -o "Dir::State=$PWD" -o "Dir::State::status=$PWD/status"
      -o "Dir::Cache=$PWD" -o "Dir::Cache::archives=$PWD" -o APT::Sandbox::User=root)
    apt-get "${own[@]}" update && apt-get "${own[@]}" --download-only --no-install-recommends "$@" || exit 1
    for package in *.deb; do dpkg-deb -x "$package" . || exit 1; done
    mv usr .. && rm -rf "$folder/new"
  ) >/dev/null 2>&1 && return 0
  echo "Error: apt-get could not download: ${*:2}" >&2
  return 1
}

# need_current_docker: downloads a current Docker Engine, CLI and CLI plugins from Debian "forky" to artifacts/tools/docker, without
# installing them. eng/labs/engine.sh uses the engine, and the image build tests use the plugins.
need_current_docker() {
  local folder=$PWD/artifacts/tools/docker
  [ -x "$folder/usr/sbin/dockerd" ] && return 0
  echo "Downloading a current Docker Engine"
  # The programs need the newer C library, too.
  unpack_debian "$folder" forky download docker.io docker-cli docker-buildx docker-compose containerd runc tini-static libc6 libseccomp2
}

# need_kubernetes: downloads Kubernetes and CoreDNS from conda-forge, and Debian's etcd and network plugins, to artifacts/tools/kubernetes.
need_kubernetes() {
  local folder=$PWD/artifacts/tools/kubernetes packages=(etcd-server containernetworking-plugins)
  need openssl openssl iptables iptables && need_engine || return 1
  [ -x "$folder/usr/bin/etcd" ] && return 0
  if ! command -v micromamba >/dev/null 2>&1; then
    echo "Error: micromamba is required to download Kubernetes. Install it and add it to PATH." >&2
    return 1
  fi
  echo "Downloading Kubernetes"
  (
    rm -rf "$folder" && mkdir -p "$folder/new" && cd "$folder/new" || exit 1
    micromamba create --yes --prefix "$folder/conda" --override-channels --channel conda-forge kubernetes-{server,node,client}=1.34 coredns || exit 1
    apt-get download -qq "${packages[@]}" || { apt-get update -qq && apt-get download -qq "${packages[@]}"; } || exit 1
    for package in *.deb; do dpkg-deb -x "$package" . || exit 1; done
    mv usr .. && rm -rf "$folder/new"
  ) >/dev/null 2>&1 && return 0
  echo "Error: micromamba could not download Kubernetes, or apt-get could not download: ${packages[*]}" >&2
  return 1
}

# need_traefik: downloads Traefik from conda-forge to artifacts/tools/traefik.
need_traefik() {
  local folder=$PWD/artifacts/tools/traefik
  [ -x "$folder/usr/bin/traefik" ] && return 0
  if ! command -v micromamba >/dev/null 2>&1; then
    echo "Error: micromamba is required to download Traefik. Install it and add it to PATH." >&2
    return 1
  fi
  echo "Downloading Traefik"
  rm -rf "$folder"
  micromamba create --yes --prefix "$folder/usr" --override-channels --channel conda-forge traefik=3 >/dev/null 2>&1 && return 0
  echo "Error: micromamba could not download Traefik." >&2
  return 1
}

# need_sandbox_programs: downloads ordinary programs for the sandbox tests to artifacts/tools/programs: JupyterLab, Node.js and a JDK from
# conda-forge, and a minimal Debian system with gcc, make and one more package for apt-get to install.
need_sandbox_programs() {
  local folder=$PWD/artifacts/tools/programs mirror
  [ -e "$folder/debian.tar" ] && return 0
  need debootstrap debootstrap || return 1
  echo "Downloading programs for sandboxes"
  # shellcheck disable=SC2016 # apt-get replaces this variable.
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian' | head -n 1)
  (
    rm -rf "$folder" && mkdir -p "$folder" && cd "$folder" || exit 1
    micromamba create --yes --prefix "$folder/conda" --override-channels --channel conda-forge jupyterlab nodejs=26 openjdk || exit 1
    debootstrap --variant=minbase --include=gcc,make,libc6-dev bookworm root "$mirror" && rm root/var/cache/apt/archives/*.deb || exit 1
    (cd root/opt && apt-get download -qq hello) && tar -C root -cf new.tar . && rm -rf root && mv new.tar debian.tar
  ) >/dev/null 2>&1 && return 0
  echo "Error: micromamba or debootstrap could not download the programs for sandboxes." >&2
  return 1
}

# need_proxy_clients: downloads Maven, Node.js and Python from conda-forge, and Yarn from npm, to artifacts/tools/proxy-clients.
need_proxy_clients() {
  local folder=$PWD/artifacts/tools/proxy-clients
  [ -e "$folder/bin/yarn" ] && return 0
  echo "Downloading Maven and Yarn"
  (
    rm -rf "$folder" && micromamba create --yes --prefix "$folder" --override-channels --channel conda-forge maven nodejs=26 python &&
      PATH=$folder/bin:$PATH npm install --global --prefix "$folder" --ignore-scripts --no-audit --no-fund @yarnpkg/cli-dist@4
  ) >/dev/null 2>&1 && return 0
  echo "Error: micromamba could not download Maven, or npm could not download Yarn." >&2
  return 1
}

# need_mcp_client: downloads the official TypeScript MCP client from npm to artifacts/tools/mcp. It runs on the sandbox tests' Node.js.
need_mcp_client() {
  local folder=$PWD/artifacts/tools/mcp version=1.32.3
  [ -e "$folder/version-$version" ] && return 0
  need_sandbox_programs || return 1
  echo "Downloading the MCP client"
  rm -rf "$folder" && mkdir -p "$folder" || return 1
  PATH=$PWD/artifacts/tools/programs/conda/bin:$PATH npm install --prefix "$folder" --ignore-scripts --no-audit --no-fund --no-package-lock \
    "@modelcontextprotocol/sdk@$version" >/dev/null 2>&1 && touch "$folder/version-$version" && return 0
  echo "Error: npm could not download @modelcontextprotocol/sdk." >&2
  return 1
}

# need_postgresql: installs Debian's PostgreSQL binaries without creating a database, so no server starts.
need_postgresql() {
  local setting=/etc/postgresql-common/createcluster.d/swarm.conf
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null && return 0
  (
    if [ "$(id -u)" = 0 ]; then
      trap 'rm -f "$setting"' EXIT
      mkdir -p "${setting%/*}" && echo 'create_main_cluster = false' >"$setting"
    fi
    NEED_OPTIONS=--no-install-recommends need postgresql '/usr/lib/postgresql/*/bin/initdb'
  )
}

# need_browser: installs Debian's Chromium and a font, unless Chromium or Chrome is already installed.
need_browser() {
  local packages=() name font=/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf
  for name in chromium chromium-browser google-chrome google-chrome-stable; do
    ! command -v "$name" >/dev/null 2>&1 || return 0
  done
  packages+=(chromium chromium)
  [ -e $font ] || packages+=(fonts-dejavu-core "$font")
  NEED_OPTIONS=--no-install-recommends need "${packages[@]}"
}

# download_packages FOLDER VERSION PACKAGE...: downloads packages from NuGet, each to FOLDER/packages/NAME-IN-LOWER-CASE/VERSION.
download_packages() (
  local package downloads=""
  mkdir -p "$1" && cd "$1" || return 1
  for package in "${@:3}"; do downloads+="<PackageDownload Include=\"$package\" Version=\"[$2]\" />"; done
  echo "<Project Sdk=\"Microsoft.NET.Sdk\"><ItemGroup>$downloads</ItemGroup></Project>" >download.csproj
  dotnet restore -v:q -p:ArtifactsPath="$PWD" --packages packages >&2 && rm download.csproj
)

# need_for_smoke_tests: installs the smoke suite's prerequisites. Continues on error, so that unaffected tests can still run.
need_for_smoke_tests() {
  need git git curl curl procps pgrep util-linux setsid iproute2 ip iptables iptables nftables nft unzip unzip shellcheck shellcheck
  need user-mode-linux linux.uml kmod modprobe ipvsadm ipvsadm
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || need postgresql /usr/lib/postgresql/initdb
  need_kernel_headers
  need_engine
  need_current_docker
  need_guest
  need_browser
  need_server nginx
}

# need_for_long_tests: installs the long suite's additional prerequisites.
need_for_long_tests() {
  need openssl openssl faketime faketime pebble pebble debootstrap debootstrap systemd-container systemd-nspawn openssh-client ssh
  need python3 /usr/bin/python3 gcc gcc vde-switch vde_switch vde-wirefilter wirefilter ufw ufw
  need libarchive-tools bsdtar zstd zstd
  [ -e /usr/include/stdio.h ] || need libc6-dev /usr/include/stdio.h
  need_server prometheus
  need_python_client
  need_docker_modules
  need_kubernetes
  need_traefik
  need_runtimes
  need_sandbox_programs
  need_proxy_clients
  need_mcp_client
  need_file_systems
  need_podman
  need_current_pebble
  need socat socat musl-tools musl-gcc attr getfattr acl setfacl libcap2-bin setcap
}

# need_dotnet: checks that the .NET SDK specified in global.json is installed.
need_dotnet() {
  if ! command -v dotnet >/dev/null 2>&1 || ! dotnet --version >/dev/null 2>&1; then
    echo "Error: the .NET 11 SDK was not found. Install it, and check that 'dotnet --version' works in this folder (see global.json)." >&2
    return 1
  fi
}

# ---- long-running commands

# attended COMMAND...: runs a long command so that Ctrl-C or SIGTERM immediately stops both it and this script. Normally, the shell defers
# signal handling until a foreground command exits, and a background command does not receive Ctrl-C.
attended() {
  "$@" &
  trap 'interrupt 130 $!' INT
  trap 'interrupt 143 $!' TERM
  wait $!
  local code=$?
  trap - INT TERM
  return $code
}

# interrupt EXIT_CODE PID...: stops these background commands, with their process groups if they have their own, and exits.
interrupt() {
  trap '' INT TERM
  local pid
  for pid in "${@:2}"; do kill -TERM -- "-$pid" || kill -TERM "$pid" || true; done 2>/dev/null
  wait "${@:2}" 2>/dev/null
  echo "Interrupted." >&2
  exit "$1"
}

# ---- test results

# count_tests LOG EXIT_CODE: prints the number of passed, failed and skipped tests.
count_tests() {
  local good bad skip
  read -r good bad skip < <(awk '/^  succeeded: /{g=$2} /^  failed: /{b=$2} /^  skipped: /{s=$2} END{print g+0, b+0, s+0}' "$1")
  # A test program that crashes or exits early does not report a failure itself.
  if [ "$bad" -eq 0 ] && { [ "$2" -ne 0 ] || ! grep -aq '^Test run summary' "$1"; }; then bad=1; fi
  echo "$good $bad $skip"
}

# show_failures LOG: prints the first tests that failed.
show_failures() {
  { grep -a -m 10 -A 25 '^failed ' "$1" || tail -n 40 "$1"; } | grep -av '^passed ' | cut -c 1-400
  echo "The full log is in $1."
}

# ---- builds

# tuned_dotnet ARGUMENT...: runs an SDK command with runtime settings that suit MSBuild and the compiler. The important one is the
# tiering delay: by default, the compiler's hot methods are not optimized until it stops calling new ones.
tuned_dotnet() {
  DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0 DOTNET_TC_CallCountingDelayMs=0 DOTNET_TC_CallCountThreshold=0x1000 \
    DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=0x8000000 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 attended dotnet "$@"
}

# build_with_dotnet (Swarm.sln | PROJECT_FOLDER...) [OPTION...]: builds in Release and reports each project as it finishes.
# Analyzers and nullable analysis are skipped unless you pass -p:SwarmSkipAnalysis=false.
build_with_dotnet() {
  local target=$1 projects=() code=0
  while [[ $# -gt 0 && $1 != -* ]]; do
    projects+=("\"$1/${1##*/}.csproj\"")
    shift
  done
  if [ ${#projects[@]} -gt 1 ]; then
    # A solution filter restores and evaluates shared dependencies only once.
    target=artifacts/build-$$.slnf
    mkdir -p artifacts
    (IFS=,; echo "{ \"solution\": { \"path\": \"../Swarm.sln\", \"projects\": [${projects[*]}] } }") >"$target" || return 1
  fi
  tuned_dotnet build "$target" -c Release -nologo -p:SwarmSkipAnalysis=true "$@" || code=$?
  rm -f "artifacts/build-$$.slnf"
  return $code
}

# build_and_run PROJECT [ARGUMENT...]: builds a project, such as tests/Swarm.Simulator, and execs its program.
build_and_run() {
  build_with_dotnet "$1" || exit 1
  exec "artifacts/bin/${1##*/}/release/${1##*/}" "${@:2}"
}

# build_and_test PROJECT ARGUMENT...: like build_and_run, but runs the tests that the arguments select, from any suite.
build_and_test() { build_and_run "$1" --progress off --filter-trait 'Level=*' "${@:2}"; }

# triple_of ARCHITECTURE: prints the compiler target triple for an architecture.
triple_of() { case "$1" in x64) echo x86_64-linux-gnu ;; arm64) echo aarch64-linux-gnu ;; esac; }

# need_native ARCHITECTURE: installs a linker, or a cross toolchain when targeting the other architecture.
need_native() {
  local triple
  triple=$(triple_of "$1")
  [ -n "$(triple_of "$architecture_here")" ] || { echo "Error: native binaries can be built only on x64 and arm64, not on $(uname -m)." >&2; return 1; }
  need_dotnet || return 1
  if [ "$1" != "$architecture_here" ]; then
    local packages=(clang clang "gcc-${triple//_/-}" "$triple-gcc") library=libc6-dev-arm64-cross
    [ "$1" = arm64 ] || library=libc6-dev-amd64-cross
    [ -e "/usr/$triple/lib/libc.so" ] || packages+=("$library" "/usr/$triple/lib/libc.so")
    need "${packages[@]}"
    return
  fi
  local native_packages=()
  command -v clang >/dev/null 2>&1 || native_packages+=(gcc gcc)
  [ -e /usr/include/zlib.h ] || native_packages+=(zlib1g-dev zlib-header)
  need "${native_packages[@]}"
}

# sample_folder NAME: prints the folder of a sample, whichever group it is in.
sample_folder() { find samples -maxdepth 2 -type d -name "$1"; }

# publish_native PROGRAM ARCHITECTURE FOLDER: publishes a program into an empty folder, swarmd with its guest. The log is in FOLDER.log.
publish_native() {
  local options=(-p:SwarmAot=true)
  [ "$1" != swarmd ] || need_guest "$2" || return 1
  if [ "$2" != "$architecture_here" ]; then
    options+=("-p:ObjCopyName=$(triple_of "$2")-objcopy")
  elif ! command -v clang >/dev/null 2>&1; then
    options+=(-p:CppCompilerAndLinker=gcc)
  fi
  rm -rf "$3"
  mkdir -p "$3"
  # The -r option leaves the regular build output untouched.
  # The list of restored packages is shared, though, so the final restore resets it.
  attended dotnet publish "$(sample_folder "$1")" -c Release -r "linux-$2" -p:TreatWarningsAsErrors=false -o "$3" -v:q -nologo \
    "${options[@]}" >"$3.log" 2>&1 </dev/null && dotnet restore "$(sample_folder "$1")" -v:q >>"$3.log" 2>&1 </dev/null && return 0
  echo "Error: failed to publish $1 for $2. The full log is in $3.log." >&2
  grep -E 'error' "$3.log" | sed -E 's/ \[[^]]*\]$//' | sort -u | head -n 20 >&2
  return 1
}

# need_guest [ARCHITECTURE...]: compiles the sandbox guest, unless it is up to date. Builds that follow embed it.
need_guest() {
  local architecture guest work options
  for architecture in "${@:-$architecture_here}"; do
    guest=artifacts/guest/swarm-guest-$architecture work=$PWD/artifacts/guest/build-$architecture
    [ -n "$(triple_of "$architecture")" ] || { echo "Error: the guest has no build for '$architecture'. Use x64 or arm64." >&2; return 1; }
    [ ! -e "$guest" ] || [ -n "$(find src/Swarm.Guest src/Swarm.Networking/Dns -newer "$guest" -print -quit)" ] || continue
    need_native "$architecture" || return 1
    echo "Compiling the sandbox guest for $architecture"
    options=()
    if [ "$architecture" != "$architecture_here" ]; then
      options=("-p:ObjCopyName=$(triple_of "$architecture")-objcopy")
    elif command -v gcc >/dev/null 2>&1; then
      options=(-p:CppCompilerAndLinker=gcc)
    fi
    mkdir -p "$work"
    if ! attended dotnet publish src/Swarm.Guest -c Release -r "linux-$architecture" -o "$work/out" -v:q -nologo "-p:ArtifactsPath=$work" \
      -p:SwarmAot=true -p:SwarmSkipAnalysis=true "${options[@]}" >"$work.log" 2>&1 </dev/null; then
      echo "Error: failed to compile the guest. The full log is in $work.log." >&2
      grep -E 'error' "$work.log" | sed -E 's/ \[[^]]*\]$//' | sort -u | head -n 20 >&2
      return 1
    fi
    cp "$work/out/Swarm.Guest" "$guest"
  done
}

architecture_here=$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_SKIP_FIRST_TIME_EXPERIENCE=1
