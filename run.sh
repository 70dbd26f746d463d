#!/usr/bin/env bash
# Starts a real cluster on this machine: one manager and two workers, running five replicas of a small web server as processes.
# Docker is not required.
#
#   ./run.sh                runs a demo, then keeps the cluster running until you press Ctrl-C
#   ./run.sh --once         stops the cluster after the demo; the exit code is 0 if every step succeeded
#   ./run.sh --embedded     runs a 10,000-tenant shop as its own cluster, replaces each process and kills one under load, and reports gaps
#   ./run.sh --docker       runs containers on the Docker Engine at DOCKER_HOST or the default socket
#   ./run.sh --managers 3   starts three managers (or 5, or 7) and kills the leader during a service update, which still completes
#   ./run.sh --docker-cli   controls two hosts with the Docker CLI: init, join, services, stacks
#   ./run.sh --mesh         connects containers on three hosts, each with its own Docker Engine, in network namespaces
#   ./run.sh --balancer     uses the kernel to load-balance a virtual IP across local processes, in network namespaces
#   ./run.sh --build        only builds bin/swarmd, bin/swarmctl, bin/swarm-rafttool and bin/WebReplica. The sandbox guest needs
#                           gcc; add --without-guest to go without container runs and sandboxes
# You can combine --once with --embedded, --docker, --docker-cli, --managers, --mesh and --balancer.
set -uo pipefail
root=$(cd "$(dirname "$0")" && pwd)
cd "$root" || exit 1
. eng/lib/need.sh

once=no build_only=no compile=yes guest=yes executor=process managers=1 mesh=no balancer=no docker_cli=no embedded=no
while [ $# -gt 0 ]; do
  arg=$1
  shift
  case "$arg" in
    --managers)
      managers=${1:-}
      shift
      case "$managers" in 1 | 3 | 5 | 7) ;; *) echo "Error: --managers must be 1, 3, 5 or 7. An even number does not improve fault tolerance." >&2; exit 2 ;; esac
      ;;
    --once) once=yes ;;
    --embedded) embedded=yes ;;
    --docker) executor=docker ;;
    --docker-cli) docker_cli=yes ;;
    --mesh) mesh=yes ;;
    --balancer) balancer=yes ;;
    --build) build_only=yes ;;
    --without-guest) guest=no ;;
    --no-compile) compile=no ;;
    -h | --help) sed -n '2,15s/^# \{0,1\}//p' "$0"; exit 0 ;;
    *) echo "Error: unknown argument '$arg'. Valid arguments are --once, --embedded, --docker, --docker-cli, --mesh, --balancer, --managers N, --build, --without-guest and --help." >&2; exit 2 ;;
  esac
done

# compile_projects PROJECT...
compile_projects() {
  need_dotnet || exit 1
  [ $compile = yes ] || return 0
  echo "Building. The first build takes up to two minutes on two cores, plus package downloads."
  build_with_dotnet "$@" || { echo "Error: the build failed. See the errors above." >&2; exit 1; }
}

build() {
  local name samples=(swarmd swarmctl WebReplica) projects=()
  [ $build_only = no ] || samples+=(swarm-rafttool)
  for name in "${samples[@]}"; do projects+=("$(sample_folder "$name")"); done
  [ $mesh = no ] || projects+=(benchmarks/Load)
  compile_projects "${projects[@]}"

  mkdir -p bin
  for name in "${samples[@]}"; do
    # Replace the launcher atomically, because another demo may be running it.
    printf '#!/bin/sh\nexec "%s/artifacts/bin/%s/release/%s" "$@"\n' "$root" "$name" "$name" >"bin/$name.$$"
    chmod +x "bin/$name.$$"
    mv "bin/$name.$$" "bin/$name"
  done
}

# With --once, runs both with and without IPVS. The exit code is 0 if each process received its expected share of connections.
show_balancer() {
  local program=artifacts/bin/Balancer/release/Balancer
  need iproute2 ip iptables iptables nftables nft || exit 1
  [ "$(id -u)" = 0 ] || { echo "Error: only root can create network namespaces. Run: sudo ./run.sh --balancer" >&2; exit 1; }
  compile_projects samples/BuildingBlocks/Balancer
  [ $once = yes ] || exec "$program"

  "$program" --once || exit 1
  [ ! -e /proc/net/ip_vs ] || exit 0
  echo "This kernel does not support IPVS. Starting a User-Mode Linux kernel that does."
  need user-mode-linux linux.uml kmod modprobe || exit 1
  exec eng/labs/kernel-lab.sh -m 1G -t 120 -- "$program" --once
}

show_embedded() {
  compile_projects benchmarks/Load
  [ $once = yes ] && mode=once || mode=stay
  exec artifacts/bin/Load/release/Load shop "$root/artifacts/bin/Shop/release/Shop" "$mode"
}

[ $embedded = no ] || show_embedded
[ $balancer = no ] || show_balancer
if [ $mesh = yes ] || [ $docker_cli = yes ]; then
  [ "$(id -u)" = 0 ] || { echo "Error: only root can create network namespaces. Run this script with sudo." >&2; exit 1; }
  need_engine && need iptables iptables nftables nft || exit 1
fi
if [ "$build_only $compile $guest" = "yes yes yes" ] && ! need_guest; then
  echo "To build without container runs and sandboxes, run: ./run.sh --build --without-guest" >&2
  exit 1
fi
build || exit 1
if [ $build_only = yes ]; then
  [ $compile = no ] || echo "bin/swarmd, bin/swarmctl, bin/swarm-rafttool and bin/WebReplica are ready."
  exit 0
fi
[ $mesh = no ] || exec eng/demos/mesh.sh "$once"
[ $docker_cli = no ] || exec eng/demos/docker-cli.sh "$once"
if [ "$managers" != 1 ]; then
  [ $executor = process ] || { echo "Error: --managers works only with processes. Remove --docker." >&2; exit 2; }
  exec eng/demos/managers-tour.sh "$once" "$managers"
fi
need curl curl || exit 1
[ $executor = process ] || [ -x /bin/busybox ] || need busybox-static busybox || exit 1
exec eng/demos/walkthrough.sh "$once" "$executor"
