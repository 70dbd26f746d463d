#!/usr/bin/env bash
# The run.sh --mesh demo: three hosts, each with its own Docker Engine and node. Argument 1: yes = stop everything after the last step.
#   SWARM_MESH_RATE       new connections per second during the update (default: a quarter of what this machine sustains, at most 128)
#   SWARM_MESH_HOSTS      number of hosts (default: 3)
#   SWARM_MESH_LIMIT      request timeout in seconds (default: 2)
#   SWARM_MESH_REPLICAS   number of replicas that the service scales up to under load (default: 20)
set -uo pipefail
once=${1:-no} rate=${SWARM_MESH_RATE:-} hosts=${SWARM_MESH_HOSTS:-3} max=${SWARM_MESH_REPLICAS:-20} executor=docker
root=$(cd "$(dirname "$0")/../.." && pwd)
. "$root/eng/lib/need.sh"
help_if_requested "$@"
. "$root/eng/lib/docker.sh"
web_server "$root"
own_network "$@"
. "$root/eng/lib/tour.sh"
remote=$network.1:4242
load=$root/artifacts/bin/Load/release
addresses=()
for n in $(seq "$hosts"); do addresses+=("$network.$n:30000"); done

leave() {
  [ -z "${loader:-}" ] || kill -TERM "$loader" 2>/dev/null
  stop_engines
}

# launch_load RATE: starts a client that requests the page from all hosts, RATE times per second, with a new connection per request.
launch_load() {
  # The client may be slow to start, so clear any "running" line left by the previous one.
  : >"$state/load"
  # The client stands in for users on other machines, so it must not queue for a CPU behind the cluster. When starved, it times out
  # responses that have already arrived, then sends its whole backlog at once. Linux shares CPU time by session or by priority, depending on
  # the setup.
  setsid nice -n -15 dotnet exec --runtimeconfig "$load/generator.runtimeconfig.json" "$load/Load.dll" mesh "$1" "${addresses[@]}" >"$state/load" 2>&1 &
  loader=$!
}

# start_load RATE: launches the client and waits for its first successful request.
start_load() {
  launch_load "$1"
  eventually "the first request succeeds" load_started
  grep -qx running "$state/load" || die "the load generator exited: $(head -n 1 "$state/load")"
}

load_started() { grep -qx running "$state/load" || ! kill -0 "$loader"; }

# stop_load: returns 0 if no request failed, 1 if requests failed, and 3 if this machine was too slow to send all requests.
stop_load() {
  kill -TERM "$loader"
  wait "$loader"
  local code=$?
  loader=
  sed '/^running$/d; s/^/   /' "$state/load"
  return $code
}

# finish_load WHEN: stops the load, and stops the script unless all requests succeeded.
finish_load() {
  stop_load
  case $? in
    0) ;;
    3) echo "   This machine was too busy to send all $rate connections per second." ;;
    *) die "requests failed $1: $(grep -vx running "$state/load" | head -n 2 | paste -sd ';' | sed 's/;/. Most common error: /')" ;;
  esac
}

# sustains RATE: checks that every request completes within a quarter of the timeout. Slower responses are already queuing for a CPU.
sustains() {
  SWARM_MESH_LIMIT=$(awk -v limit="${SWARM_MESH_LIMIT:-2}" 'BEGIN { print limit / 4 }') launch_load "$1"
  sleep 3
  stop_load >/dev/null
}

ask_replicas() { # SERVER: asks each replica which client address it sees. Hosts pick replicas round-robin.
  seen=$(curl -sf --max-time 60 -H 'Connection: close' "http://$1/cgi-bin/client?[1-$((2 * hosts))]" | sed -E 's/\[::ffff:(.*)\]/\1/' | sort -u)
  [ "$(grep -c ' saw ' <<<"$seen")" -ge $((2 * hosts)) ]
}

no_containers() { for n in $(seq "$hosts"); do [ -z "$(container_of "$n" web)" ] || return 1; done; }

look_up() { # NAME: resolves a name from inside a container
  address=$(in_container 1 "$(container_of 1 web)" nslookup "$1" | awk '/^Name:/ { named = 1 } named && /^Address/ { sub(/^[^:]*: */, ""); print $1; exit }')
  [ -n "$address" ]
}

say "Start $hosts hosts, each with its own Docker Engine"
start_engines "$hosts"
start_node_on 1 --listen-control-api "$SWARM_SOCKET" --listen-remote-api "$remote"
eventually "the manager responds" responds
token=$(ctl cluster inspect default | token_of Worker)
[ -n "$token" ] || die "the cluster shows no worker token"
for n in $(seq 2 "$hosts"); do start_node_on "$n" --join-addr "$remote" --join-token "$token"; done
eventually "all nodes are READY" nodes_ready "$hosts"
ctl node ls

say "Create a network, and a service with $((2 * hosts)) replicas that publishes port 30000"
ctl network create front --attachable || die "failed to create the network"
# A new container gets connections only after its health check passes. Without one, they could arrive before the server is listening.
attend service create --name web --image swarm-test:latest --no-resolve-image --args web --replicas $((2 * hosts)) --network front --publish 30000:80 \
  --env STOP_DELAY=1 --env CLIENT_PAGE=1 --health-cmd 'wget -q -O /dev/null http://127.0.0.1/' --health-interval 3s --update-parallelism 2 \
  --wait --wait-timeout "${limit}s" || die "the service did not start"
ctl task ls

say "Request the page from each host"
for server in "${addresses[@]}"; do
  eventually "$server responds" curl -sf --max-time 60 "http://$server/"
  printf '   http://%s/  %s\n' "$server" "$(curl -sf --max-time 60 "http://$server/")"
done

say "Show which address each replica sees for the client $network.254"
for server in "${addresses[@]}"; do
  eventually "all replicas respond at $server" ask_replicas "$server"
  while read -r line; do echo "   http://$server/  container $line"; done <<<"$seen"
done

say "Resolve the service name from a container"
eventually "a container resolves web" look_up web
printf '   web has the address %s\n' "$address"

say "Check the networks end to end"
attend network doctor || die "network doctor found problems"

if [ -z "$rate" ]; then
  say "Measure how much load this machine sustains"
  # Starting containers takes most of the CPU time during the update, so leave three quarters of the capacity free.
  rate=2
  for candidate in 8 32 128; do
    sustains $((4 * candidate)) || break
    rate=$candidate
  done
fi

say "Update the service and let it scale up to $max replicas, with $rate new connections per second to all hosts"
# Each connection stays open for a second. With this target, these connections need a few more replicas than the maximum.
SWARM_MESH_HOLD=1 start_load "$rate"
attend service update web --env VERSION=2 --replicas "0..$max" --scale-on "connections=$(awk -v r="$rate" -v m="$max" 'BEGIN { print 0.8 * r / m }')" \
  --scale-window 5s --wait --wait-timeout "${limit}s" || die "failed to update the service"
eventually "$max replicas are running" replicas "$max/$max"
finish_load "while the service was updated and scaled"

say "Pause the load until the service scales to zero"
eventually "the service has no replicas" replicas 0/0
eventually "the tasks have stopped" no_containers

say "The load returns. Its connections wait while a task starts"
SWARM_MESH_LIMIT=$limit start_load "$rate"
finish_load "while the service started"
ctl service why web

if [ "$once" = yes ]; then
  say "All steps succeeded. Stopping the cluster"
  ctl service rm web || die "failed to remove the service"
  eventually "the removed service's tasks have stopped" no_tasks
  exit 0
fi

# Connect the real machine to the bridge. The link is removed along with this script's namespace.
machine=(nsenter --net=/proc/self/fd/5)
"${machine[@]}" ip link add swarm-mesh type veth peer name machine netns $$ && ip link set machine master switch up &&
  "${machine[@]}" ip addr add "$network.253/24" dev swarm-mesh && "${machine[@]}" ip link set swarm-mesh up ||
  die "cannot connect this machine to the hosts. Stop any other mesh demos"
say "Try these commands"
cat <<TEXT
   export SWARM_SOCKET=$SWARM_SOCKET
   curl http://$network.2:30000/
   bin/swarmctl service update web --replicas 12
   bin/swarmctl network doctor
   DOCKER_HOST=$(engine_of 2) docker run --rm --network front swarm-test:latest nslookup web
TEXT
stay
