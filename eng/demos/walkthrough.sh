#!/usr/bin/env bash
# The default run.sh demo. Argument 1: yes = stop the cluster after the last step. Argument 2: the executor, process or docker.
set -uo pipefail
once=${1:-no} executor=${2:-process}
root=$(cd "$(dirname "$0")/../.." && pwd)
. "$root/eng/lib/need.sh"
help_if_requested "$@"
. "$root/eng/lib/tour.sh"
leave() { [ "$executor" = process ] || leave_engine; }

# Executor-specific helpers for process and container replicas.
case "$executor" in
  process)
    work=(--runtime process --command "$replica")
    port_of() { ctl task inspect "$1" | grep -oE '[0-9]+/tcp' | head -n 1 | cut -d/ -f1; }
    page_of() { # TASK
      local port
      port=$(port_of "$1")
      [ -n "$port" ] && curl -sf --max-time 60 "http://127.0.0.1:$port/"
    }
    kill_replica() { # TASK
      local pid
      pid=$(page_of "$1" | sed -nE 's/.*pid[ :=]+([0-9]+).*/\1/p')
      [ -n "$pid" ] || die "the page does not contain the process ID"
      kill -KILL "$pid" || die "cannot kill process $pid"
    }
    ;;
  docker)
    . "$root/eng/lib/docker.sh"
    engine=${DOCKER_HOST:-unix:///var/run/docker.sock}
    image=swarm-walkthrough tag=${state##*.}
    work=(--image "$image:$tag" --no-resolve-image --args web)
    containers() { # FILTER VALUE: gets the ids of the containers that match the filter
      engine_curl "$engine" "/containers/json" -G --data-urlencode "all=1" --data-urlencode "filters={\"$1\":[\"$2\"]}" |
        grep -oE '"Id":"[0-9a-f]{64}"' | cut -d'"' -f4
    }
    # The request runs inside the container, because the engine may be on another machine.
    # Debian 12's wget crashes with -T.
    page_of() { # TASK
      local id run
      id=$(containers label "com.docker.swarm.task.id=$1" | head -n 1)
      [ -n "$id" ] || return 1
      run=$(engine_curl "$engine" "/containers/$id/exec" -H 'Content-Type: application/json' \
        -d '{"AttachStdout":true,"Tty":true,"Cmd":["wget","-q","-O","-","http://127.0.0.1/"]}' | cut -d'"' -f4)
      engine_curl "$engine" "/exec/$run/start" -H 'Content-Type: application/json' -d '{"Tty":true}' | tr -d '\r' | grep container
    }
    kill_replica() { # TASK
      local id
      id=$(containers label "com.docker.swarm.task.id=$1" | head -n 1)
      [ -n "$id" ] || die "the engine has no container for task $1"
      engine_curl "$engine" "/containers/$id/kill" -X POST || die "cannot kill container $id"
    }
    leave_engine() {
      local id
      [ -n "${imported:-}" ] || return
      for id in $(containers ancestor "$image:$tag"); do engine_curl "$engine" "/containers/$id?force=1" -X DELETE; done >/dev/null 2>&1
      engine_curl "$engine" "/images/$image:$tag" -X DELETE >/dev/null 2>&1
    }
    why=$(engine_curl "$engine" /_ping 2>&1 >/dev/null) || {
      echo "Error: no Docker Engine is responding at $engine${why:+ ($why)}. Start the engine, set DOCKER_HOST, or run eng/labs/engine.sh to start a private engine." >&2
      exit 1
    }
    engine_image "$engine" "$image" "$tag" "$state/image" || { echo "Error: the engine did not import the image." >&2; exit 1; }
    imported=yes
    ;;
esac

fetch_all() { # writes one line per replica to $state/pages
  local id page
  for id in $(running_tasks); do
    page=$(page_of "$id") || return 1
    printf '   %s  %s\n' "$id" "$(tr '\n' ' ' <<<"$page")"
  done >"$state/pages"
}

must_be_free "$remote"

say "Start a manager on $remote"
start_node node-1 --listen-control-api "$SWARM_SOCKET" --listen-remote-api "$remote"
eventually "the manager responds" responds
cluster=$(ctl cluster inspect default)
token=$(token_of Worker <<<"$cluster")
[ -n "$token" ] || die "the cluster shows no worker token"
echo "$cluster"

say "Start two workers, which join with the worker token"
start_node node-2 --join-addr "$remote" --join-token "$token"
start_node node-3 --join-addr "$remote" --join-token "$token"
eventually "three nodes are READY" nodes_ready 3
ctl node ls

say "Create a service with five replicas, run by the '$executor' executor"
attend service create --name web "${work[@]}" --replicas 5 --wait --wait-timeout "${limit}s" || die "the service did not start"
progress 5/5
ctl service ls
ctl task ls

say "Request a page from each replica"
eventually "each replica responds" fetch_all
cat "$state/pages"

say "Kill one replica: the cluster replaces it in the same slot"
read -r victim _ <"$state/pages"
slot=$(ctl task ls | awk -v id="$victim" '$1 == id { print $2 }')
kill_replica "$victim"
replaced() {
  local id
  id=$(ctl task ls | awk -v slot="$slot" '$2 == slot && $3 == "RUNNING" && $4 == "RUNNING" { print $1 }')
  [ -n "$id" ] && [ "$id" != "$victim" ]
}
eventually "the killed task $victim ($slot) is replaced" replaced
progress 5/5
ctl task ls --all | awk -v slot="$slot" 'NR <= 2 || $2 == slot'

say "Scale the service to eight replicas"
attend service update web --replicas 8 --wait --wait-timeout "${limit}s" || die "the service did not scale"
progress 8/8

say "Drain node-3: its tasks move to other nodes"
ctl node drain node-3 || die "failed to drain the node"
drained() { ! ctl task ls | awk 'NR > 2' | grep -qE ' node-3 *$' && replicas 8/8; }
eventually "node-3 has no tasks and web has 8/8" drained
ctl node ls
ctl task ls

if [ "$once" = yes ]; then
  say "All steps converged. Stopping the cluster"
  ctl service rm web || die "failed to remove the service"
  eventually "the removed service's tasks have stopped" no_tasks
  exit 0
fi

say "Try these commands"
cat <<TEXT
   export SWARM_SOCKET=$SWARM_SOCKET
   bin/swarmctl node ls
   bin/swarmctl node activate node-3
   bin/swarmctl service inspect web
   bin/swarmctl service update web --replicas 3
   bin/swarmctl service logs web
   bin/swarmd --state-dir DIR --hostname node-4 --executor $executor --process-user $(id -un) --join-addr $remote --join-token $token
TEXT
stay
