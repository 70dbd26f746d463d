#!/usr/bin/env bash
# Compares the three ways from a gateway to a backend on another host: to an open port, through a direct tunnel, and through a manager.
# The hosts are network namespaces. Run it through eng/checks/bench.sh gateway.
# usage: eng/checks/gateway.sh [SECONDS]      the length of each measurement (default: 5)
set -uo pipefail
seconds=${1:-5} executor=process
root=$(cd "$(dirname "$0")/../.." && pwd)
. "$root/eng/lib/need.sh"
help_if_requested "$@"
. "$root/eng/lib/docker.sh"
own_network "$@"
. "$root/eng/lib/tour.sh"
swarmd=$root/artifacts/bin/swarmd/release/swarmd swarmctl=$root/artifacts/bin/swarmctl/release/swarmctl
nginx=$(PATH=$PATH:$root/artifacts/tools/nginx/usr/sbin command -v nginx)
ways=(open direct relayed) holders=()
leave() { kill "${holders[@]}"; }
on() { nsenter "--net=/proc/${holders[$1]}/ns/net" "${@:2}"; }
has_own_network() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/$$/ns/net)" ]; }

start_host() { # N FLAG...
  unshare --net sleep infinity &
  holders[$1]=$!
  eventually "host $1 exists" has_own_network $!
  ip link add "host$1" type veth peer name eth0 netns $! && ip link set "host$1" master switch up &&
    on "$1" sh -c "ip link set lo up && ip link set eth0 up && ip addr add $network.$1/24 dev eth0" || die "cannot connect host $1"
  launch=(nsenter "--net=/proc/$!/ns/net")
  start_node "node-$1" --networks off "${@:2}"
}

publish() { # WAY HOST ADDRESS PORT
  cat >"$state/$1.conf" <<END
daemon off; master_process off; pid $state/$1.pid; error_log stderr; events {}
http {
  access_log off; keepalive_requests 1000000; sendfile on;
  client_body_temp_path $state; proxy_temp_path $state; fastcgi_temp_path $state; uwsgi_temp_path $state; scgi_temp_path $state;
  server { listen $3:$4; root $state; location = /small { return 200 ok; } }
}
END
  ctl service create --name "$1" --runtime process --command "$nginx" --args -c --args "$state/$1.conf" --constraint "node.hostname==node-$2" \
    --label "swarm.gateway.host=$1.test" --label "swarm.gateway.port=$4" --label swarm.gateway.certificate=none --wait >/dev/null || die "no $1 service"
  eventually "the $1 service answers" curl -sf --noproxy '*' -H "Host: $1.test" "http://$network.2/small"
}

cpu_of() { for pid in "$@"; do cat "/proc/$pid/stat"; done | awk -v hertz="$(getconf CLK_TCK)" '{ sum += $14 + $15 } END { print sum / hertz }'; }

# measure WAY FILE CONNECTIONS: prints requests per second, requests per CPU second of all nodes, and the manager's share of a core.
measure() {
  local all manager report
  all=$(cpu_of "${pids[@]}") manager=$(cpu_of "${pids[0]}")
  report=$(wrk -t 1 -c "$3" -d "${seconds}s" --timeout 30s -H "Host: $1.test" "http://$network.2/$2")
  ! grep -qE 'Non-2xx|Socket errors' <<<"$report" || die "requests failed: $report"
  awk -v all="$all" -v manager="$manager" -v all_now="$(cpu_of "${pids[@]}")" -v manager_now="$(cpu_of "${pids[0]}")" -v seconds="$seconds" \
    '/requests in/ { print $1 / seconds, $1 / (all_now - all), 100 * (manager_now - manager) / seconds }' <<<"$report"
}

median() { cut -d ' ' -f "$2" "$1" | sort -g | sed -n 2p; }

ip link set lo up && ip link add switch type bridge && ip link set switch up && ip addr add "$network.254/24" dev switch || die "cannot create a bridge"
head -c 1M /dev/urandom >"$state/large"
start_host 1 --listen-control-api "$SWARM_SOCKET"
eventually "the manager responds" responds
join=(--join-addr "$network.1:4242" --join-token "$(ctl cluster inspect default | token_of Worker)")
start_host 2 "${join[@]}" --gateway
start_host 3 "${join[@]}"
start_host 4 "${join[@]}" --listen-remote-api 127.0.0.1:4242 # only a manager can reach this node
eventually "all nodes are READY" nodes_ready 4
ctl node update node-2 --label-add swarm.gateway=true >/dev/null
publish open 3 0.0.0.0 8080
publish direct 3 127.0.0.1 8081
publish relayed 4 127.0.0.1 8081

# The first two rounds warm up the JIT compiler.
for round in 1 2 3 4 5; do
  for way in "${ways[@]}"; do
    [ "$round" != 3 ] || rm "$state/$way".{small,large}
    measure "$way" small 32 >>"$state/$way.small"
    measure "$way" large 4 >>"$state/$way.large"
  done
done

echo "| Way | Requests/s | Per CPU second | Manager's CPU | MiB/s | Per CPU second | Manager's CPU |"
echo '|---|---|---|---|---|---|---|'
for way in "${ways[@]}"; do
  printf '| %s ' "$way"
  for file in "$state/$way".{small,large}; do printf '| %.0f | %.0f | %.0f %% ' "$(median "$file" 1)" "$(median "$file" 2)" "$(median "$file" 3)"; done
  echo '|'
done
