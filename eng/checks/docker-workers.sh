#!/usr/bin/env bash
# Tests networking with Docker Engines under a kernel that has IPVS. Each part boots its own kernel. A full run takes more than an hour,
# because that kernel has a single slow CPU.
# usage: eng/checks/docker-workers.sh [PART...]      default: all parts
#   rollout    two hosts running our nodes: no request fails during an update, at a quarter of the kernel's steady-state capacity
#   workers    Docker Engines as workers under our manager: a published port responds on the worker that has no task, and names resolve
#              across both kinds of workers
#   speed      latency and throughput between two hosts, compared with Docker's own overlay network
#   takeover   our manager replaces the manager of a Docker swarm: no task restarts, and no request to a published port fails
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. eng/lib/need.sh
help_if_requested "$@"
root=$PWD
parts=("$@")
[ ${#parts[@]} -gt 0 ] || parts=(rollout workers speed takeover)
for part in "${parts[@]}"; do
  case "$part" in rollout | workers | speed | takeover) ;; *) echo "Error: unknown part '$part'; see --help." >&2; exit 2 ;; esac
done

if [ -z "${KERNEL_LAB:-}" ]; then
  need_native "$architecture_here" && need_engine || exit 1
  need user-mode-linux linux.uml kmod modprobe iptables iptables ipvsadm ipvsadm jq jq || exit 1
  build_with_dotnet benchmarks/Load || exit 1
  # Native binaries start three times as fast on this kernel, though they take several minutes to compile.
  for program in swarmd swarmctl; do publish_native "$program" "$architecture_here" "artifacts/aot/$program" || exit 1; done
  failed=0
  for part in "${parts[@]}"; do
    echo "==== $part"
    eng/labs/kernel-lab.sh -m 4G -t 7200 -- "$root/eng/checks/docker-workers.sh" "$part" || { echo "Error: part '$part' failed." >&2; failed=1; }
  done
  exit $failed
fi

# ---- under the guest kernel
part=${parts[0]}
if [ -z "${SWARM_OWN_NETWORK:-}" ]; then
  # New network namespaces inherit this setting from the initial one. Without it, ports published by Docker Engines do not respond.
  echo 1 >/proc/sys/net/ipv4/ip_forward
  : >/etc/resolv.conf # without a DNS server, the engines do not wait for a registry
  # Starting a process is expensive on the single CPU, so poll infrequently.
  export TMPDIR=/lab SWARM_STEP_LIMIT=1800 SWARM_STEP_PAUSE=10 SWARM_PROGRAMS=/lab/bin
  # Disable spin-waiting, because system calls are slow on this kernel.
  export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
  mkdir -p /lab/bin && cp artifacts/aot/swarmd/swarmd artifacts/aot/swarmctl/swarmctl /lab/bin/ || exit 1
fi
[ "$part" != rollout ] || SWARM_MESH_HOSTS=2 SWARM_MESH_REPLICAS=5 exec eng/demos/mesh.sh yes

executor=docker
. eng/lib/docker.sh
own_network "$part"
. eng/lib/tour.sh
remote=$network.254:4242

leave() {
  [ -z "${loader:-}" ] || kill -TERM "$loader" 2>/dev/null
  stop_engines
}

# api HOST METHOD PATH [JSON]: calls a host's Engine API.
api() { engine_curl "$(engine_of "$1")" "$3" -X "$2" -H 'Content-Type: application/json' ${4:+-d "$4"}; }

# join HOST MANAGER TOKEN: joins an engine to a swarm.
join() {
  api "$1" POST /swarm/join "{\"ListenAddr\":\"0.0.0.0:2377\",\"AdvertiseAddr\":\"$network.$1\",\"RemoteAddrs\":[\"$2\"],\"JoinToken\":\"$3\"}" ||
    die "the engine on host-$1 did not join"
}

# start_load RATE ADDRESS...: requests a page continuously.
start_load() {
  # The client may be slow to start, so clear any "running" line left by the previous one.
  : >"$state/load"
  artifacts/bin/Load/release/Load mesh "$@" >"$state/load" 2>&1 &
  loader=$!
  eventually "$2 responds" grep -q running "$state/load"
}

stop_load() {
  kill -TERM "$loader"
  wait "$loader"
  local code=$?
  loader=
  sed '/^running$/d; s/^/   /' "$state/load"
  return $code
}

finds() { in_container "$1" "$(container_of "$1" "$2")" ping -c 3 -W 5 "$3" | grep -q ' 0% packet loss'; }

start_manager() { # ARGUMENT...: our manager runs outside the hosts and takes no tasks
  executor=process
  export SWARM_SOCKET="$state/node-9/swarm.sock"
  start_node node-9 --listen-control-api "$SWARM_SOCKET" --listen-remote-api "$remote" "$@"
  executor=docker
  eventually "the manager responds" responds
  # While a container starts, an engine on this kernel can miss several heartbeats.
  ctl cluster update default --heartbeatperiod 60s >/dev/null || die "failed to update the cluster"
}

test_workers() {
  say "Start a manager, and two Docker Engines as workers"
  start_engines 2 --storage-driver overlay2
  start_manager
  local token
  token=$(token_of Worker < <(ctl cluster inspect default))
  join 1 "$remote" "$token"
  join 2 "$remote" "$token"
  eventually "three nodes are READY" nodes_ready 3

  say "Run a service with a published port on host-1, and request its page through host-2"
  ctl network create both --attachable || die "failed to create the network"
  attend service create --name web --image swarm-test:latest --no-resolve-image --args web --network both --publish 30000:80 \
    --constraint node.hostname==host-1 --wait --wait-timeout "${limit}s" || die "the service did not start"
  eventually "host-2 responds" curl -sf --max-time 60 "http://$network.2:30000/"
  start_load 1 "$network.2:30000"
  sleep 10
  stop_load || die "requests to host-2 failed"

  say "Replace the worker on host-2 with a swarmd node"
  api 2 POST '/swarm/leave?force=true'
  start_node_on 2 --join-addr "$remote" --join-token "$token" --docker-gossip
  eventually "three nodes are READY" nodes_ready 3
  eventually "our node routes to the container on the Docker worker" curl -sf --max-time 60 "http://$network.2:30000/"

  say "Resolve names across both kinds of workers"
  attend service create --name ours --image swarm-test:latest --no-resolve-image --network both --constraint node.hostname==node-2 \
    --wait --wait-timeout "${limit}s" || die "the service did not start"
  eventually "a container on our node reaches web" finds 2 ours web
  eventually "a container on a Docker worker reaches ours" finds 1 web ours
}

# measure TEXT SERVICE PATTERN: measures latency and throughput between a service's containers on two hosts. PATTERN selects the address.
measure() {
  local first second address latency speed bytes=$((640 * 65536))
  first=$(container_of 1 "$2") second=$(container_of 2 "$2")
  address=$(in_container 2 "$second" ip -4 -o addr show | awk -v net="$3" '$4 ~ net { sub("/.*", "", $4); print $4; exit }')
  [ -n "$address" ] || die "the container on host-2 has no address in the network"
  latency=$(in_container 1 "$first" ping -c 50 -i 0.1 -q "$address" | awk -F/ '/round-trip/ { print $4 }')
  in_container 2 "$second" sh -c 'nc -l -p 5001 >/dev/null' &
  # Retry until the other side is listening.
  speed=$(in_container 1 "$first" sh -c "while start=\$(cat /proc/uptime); ! dd if=/dev/zero bs=64k count=640 2>/dev/null | nc $address 5001; do sleep 1; done; echo at \$start; echo at \$(cat /proc/uptime)" | awk -v bytes=$bytes '$1 == "at" { if (start) print int(bytes * 8 / 1000000 / ($2 - start)); start = $2 }')
  wait $!
  [ -n "$latency" ] && [ -n "$speed" ] || die "the containers cannot reach each other"
  printf '| %-24s | %8s ms | %6d Mbit/s |\n' "$1" "$latency" "$speed"
}

both_run() { [ -n "$(container_of 1 "$1")" ] && [ -n "$(container_of 2 "$1")" ]; }

# Both sides of an encrypted network must have sent encrypted packets.
is_encrypted() { [ "$(on_host "$1" ip -s xfrm state | grep -cE '^[[:space:]]+[0-9]+\(bytes\), [1-9][0-9]+\(packets\)')" -ge 2 ]; }

# measure_ours SERVICE TEXT SUBNET [ARGUMENT...]: creates a network and a service, and measures traffic between its containers.
measure_ours() {
  ctl network create "$1" --subnet "10.$3.0.0/24" "${@:4}" || die "failed to create the network"
  ctl service create --detach --name "$1" --mode global --image swarm-test:latest --no-resolve-image --network "$1" \
    --constraint node.hostname!=node-9 || die "failed to create the service"
  eventually "both containers are running" both_run "$1"
  measure "$2" "$1" "^10[.]$3[.]" >>"$state/speed"
}

test_speed() {
  say "Start two Docker Engines with their own swarm and overlay network"
  start_engines 2 --storage-driver overlay2
  api 1 POST /swarm/init "{\"ListenAddr\":\"0.0.0.0:2377\",\"AdvertiseAddr\":\"$network.1\"}" >/dev/null || die "the engine failed to create a swarm"
  join 2 "$network.1:2377" "$(api 1 GET /swarm | jq -r .JoinTokens.Worker)"
  api 1 POST /networks/create '{"Name":"theirs","Driver":"overlay","IPAM":{"Config":[{"Subnet":"10.71.0.0/24"}]}}' >/dev/null || die "failed to create the network"
  api 1 POST /services/create '{"Name":"peer","Mode":{"Global":{}},"TaskTemplate":{"ContainerSpec":{"Image":"swarm-test:latest"},"Networks":[{"Target":"theirs"}]}}' \
    >/dev/null || die "failed to create the service"
  eventually "both containers are running" both_run peer
  measure "Docker's overlay" peer '^10[.]71[.]' >"$state/speed"
  for n in 2 1; do api "$n" POST '/swarm/leave?force=true'; done

  say "Connect the same engines with swarmd nodes"
  start_manager
  local token
  token=$(token_of Worker < <(ctl cluster inspect default))
  for n in 1 2; do start_node_on "$n" --join-addr "$remote" --join-token "$token"; done
  eventually "three nodes are READY" nodes_ready 3
  measure_ours peer "this project" 72
  measure_ours hidden "this project, encrypted" 73 --opt encrypted
  for n in 1 2; do is_encrypted "$n" || die "host-$n sent unencrypted packets"; done
  printf '| %-24s | %11s | %13s |\n|---|---|---|\n' "between containers on" latency throughput
  cat "$state/speed"
}

# running HOST...: prints the ids and start times of all containers.
running() {
  local n
  for n in "$@"; do
    api "$n" GET /containers/json | jq -r '.[].Id' | sort | while read -r id; do api "$n" GET "/containers/$id/json" | jq -r '.Id + " " + .State.StartedAt'; done
  done
}

leads_alone() { [ "$(ctl node ls | awk 'NR > 2 && $NF == "*" { print $2 }')" = node-9 ] && [ "$(ctl node ls | grep -c REACHABLE)" -eq 1 ]; }

test_takeover() {
  say "Start a Docker swarm with a published port"
  start_engines 2 --storage-driver overlay2
  api 1 POST /swarm/init "{\"ListenAddr\":\"0.0.0.0:2377\",\"AdvertiseAddr\":\"$network.1\"}" >/dev/null || die "the engine failed to create a swarm"
  join 2 "$network.1:2377" "$(api 1 GET /swarm | jq -r .JoinTokens.Worker)"
  api 1 POST /services/create '{"Name":"web","Mode":{"Replicated":{"Replicas":2}},"TaskTemplate":{"ContainerSpec":{"Image":"swarm-test:latest","Args":["web"]}},
    "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":30000}]}}' >/dev/null || die "failed to create the service"
  for n in 1 2; do eventually "host-$n responds" curl -sf --max-time 60 "http://$network.$n:30000/"; done
  local before node
  before=$(running 1 2)

  say "Add our manager, then demote the Docker manager, while a client requests the page from both hosts"
  start_load 2 "$network.1:30000" "$network.2:30000"
  start_manager --join-addr "$network.1:2377" --join-token "$(api 1 GET /swarm | jq -r .JoinTokens.Manager)"
  eventually "the swarm has three nodes" nodes_ready 3
  # Our manager may already be the leader, because a slow process startup can trigger an election.
  node=$(api 1 GET /nodes | jq -r '.[] | select(.Description.Hostname == "host-1") | "\(.ID)/update?version=\(.Version.Index)"')
  api 1 POST "/nodes/$node" '{"Role":"worker","Availability":"active"}' || die "failed to demote the Docker manager"
  eventually "our manager is the leader and the only manager" leads_alone
  eventually "all nodes are READY" nodes_ready 3
  sleep 60 # Long enough for workers that lost their manager to restart their tasks.
  stop_load || die "requests failed during the takeover"
  [ "$(running 1 2)" = "$before" ] || die "containers were restarted"
  ctl service ls
}

"test_$part"
say "Part '$part' succeeded"
