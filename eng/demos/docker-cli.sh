#!/usr/bin/env bash
# The run.sh --docker-cli demo: the Docker CLI controls a two-host cluster. Each host has its own Docker Engine and node.
# Argument 1: yes = stop everything after the last step.
set -uo pipefail
once=${1:-no} executor=docker
root=$(cd "$(dirname "$0")/../.." && pwd)
. "$root/eng/lib/need.sh"
help_if_requested "$@"
. "$root/eng/lib/docker.sh"
web_server "$root"
own_network "$@"
. "$root/eng/lib/tour.sh"
leave() { stop_engines; }

# show COMMAND: prints a command and runs it.
show() {
  printf '\n\033[1m$ %s\033[0m\n' "$1"
  eval "$1" || die "this command failed: $1"
}

# start_api HOST: starts a node that has not joined a cluster and serves the Docker API on a socket.
start_api() {
  start_node_on "$1" --idle --docker-api "unix://$state/host-$1.sock" --listen-control-api "$state/node-$1/swarm.sock"
  eventually "the API on host-$1 responds" docker -H "unix://$state/host-$1.sock" version
}

say "Start two hosts, each with its own Docker Engine and node"
start_engines 2
export DOCKER_CONFIG=$state/docker DOCKER_HOST=unix://$state/host-1.sock
other=unix://$state/host-2.sock
start_api 1
start_api 2
printf '   export DOCKER_HOST=%s\n   other=%s\n' "$DOCKER_HOST" "$other"

say "Create a cluster"
show "docker swarm init --advertise-addr $network.1"
show "docker -H \$other swarm join --advertise-addr $network.2 --token \$(docker swarm join-token -q worker) $network.1:2377"
show "docker node ls"

say "Run a service on both hosts and request its page"
show "docker service create --name web --replicas 5 --publish 8080:80 --update-parallelism 5 --update-monitor 1s --no-resolve-image swarm-test:latest web"
show "docker service ps web"
for n in 1 2; do
  eventually "host-$n responds" curl -sf --max-time 60 "http://$network.$n:8080/"
  show "curl -s http://$network.$n:8080/"
done

say "Update the service, then roll it back"
show "docker service update --env-add VERSION=2 web"
show "docker service rollback web"
show "docker service inspect --pretty web"

say "Work with this host's containers"
show "docker ps"
show "echo hello | docker exec -i \$(docker ps -q | head -n 1) cat"

say "Deploy a Compose file"
cat >"$state/compose.yml" <<'TEXT'
version: "3.8"
services:
  web:
    image: swarm-test:latest
    command: web
    ports: ["8081:80"]
    deploy:
      replicas: 2
  worker:
    image: swarm-test:latest
TEXT
show "cat $state/compose.yml"
show "docker stack deploy --resolve-image never -c $state/compose.yml shop"
eventually "the application responds" curl -sf --max-time 60 "http://$network.1:8081/"
show "curl -s http://$network.1:8081/"
show "docker stack services shop"

if [ "$once" = yes ]; then
  say "Remove everything"
  show "docker stack rm shop"
  show "docker service rm web"
  gone() { [ -z "$(docker ps -aq; docker -H "$other" ps -aq)" ]; }
  eventually "all containers are removed" gone
  show "docker -H \$other swarm leave"
  show "docker swarm leave --force"
  say "All steps succeeded"
  exit 0
fi

say "Try these commands"
cat <<TEXT
   export DOCKER_HOST=$DOCKER_HOST
   docker service scale web=8
   docker service logs web
   docker stack ps shop
   docker events
TEXT
stay
