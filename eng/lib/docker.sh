#!/usr/bin/env bash
# Helpers for scripts that use Docker Engines: API requests, the test image, multi-host setups and the Docker CLI.
# shellcheck disable=SC2034,SC2154 # These functions share root, state and launch with eng/lib/tour.sh and the script that uses both.

# ---- requests, and a small image from Debian's busybox-static

# engine_curl ENDPOINT PATH [CURL ARGS]...: sends a request to the engine at unix:///path, tcp://host[:port], http:// or https://.
# If DOCKER_TLS_VERIFY is set, it uses TLS for tcp://, as Docker's client and swarmd do. The files ca.pem, cert.pem and key.pem are in
# DOCKER_CERT_PATH or ~/.docker.
engine_curl() {
  local endpoint=$1 path=$2 address=${1#*://} scheme=http port=2375 files=${DOCKER_CERT_PATH:-${HOME:-}/.docker} options=()
  shift 2
  case "$endpoint" in
    unix://*) options=(--unix-socket "$address") address=engine port=80 ;;
    https://*) scheme=https ;;
    tcp://*) [ -z "${DOCKER_TLS_VERIFY:-}" ] || scheme=https ;;
    http://*) ;;
    *) echo "Error: DOCKER_HOST is '$endpoint'. Use unix:///path or tcp://host:port." >&2; return 1 ;;
  esac
  if [ $scheme = https ]; then
    port=2376
    [ ! -f "$files/ca.pem" ] || options+=(--cacert "$files/ca.pem")
    [ ! -f "$files/cert.pem" ] || options+=(--cert "$files/cert.pem" --key "$files/key.pem")
  fi
  address=${address%/}
  [[ $address =~ :[0-9]+$ ]] || address+=:$port
  curl -sS --fail-with-body "${options[@]}" "$@" "$scheme://$address$path"
}

# web_server ROOT: extracts Debian's lighttpd, without installing it, for `engine_image` to add to the image. Without lighttpd, the `web`
# command falls back to busybox, which forks for every request and uses ten times as much CPU time.
web_server() {
  local at=$1/artifacts/web-server
  [ -x "$at/bin/lighttpd" ] || (
    new=$(mktemp -d) || exit 1
    trap 'rm -rf "$new"' EXIT
    chmod 755 "$new" && mkdir "$new/files" "$new/files/bin" || exit 1
    (cd "$new" && { apt-get download -qq lighttpd || { apt-get update -qq && apt-get download -qq lighttpd; }; } && dpkg -x lighttpd_*.deb package) >/dev/null 2>&1 &&
      cp "$new/package/usr/sbin/lighttpd" "$new/files/bin/" && mkdir -p "$new/files/usr/lib" && cp -r "$new/package/usr/lib/lighttpd" "$new/files/usr/lib/" &&
      for library in $(ldd "$new/files/bin/lighttpd" | grep -oE '/[^ ]+'); do
        mkdir -p "$new/files$(dirname "$library")" && cp -L "$library" "$new/files$library" || exit 1
      done && rm -rf "$at" "$at.new" && mkdir -p "$1/artifacts" && cp -r "$new/files" "$at.new" && mv "$at.new" "$at"
  )
  [ ! -x "$at/bin/lighttpd" ] || export SWARM_IMAGE_FILES=$at
}

# engine_image ENDPOINT NAME TAG DIR: builds the image in the empty directory DIR and imports it.
# Its containers run until they receive a signal. The `web` command serves a page with the container's name on $PORT (default: 80). After a
# signal, it keeps accepting connections for $STOP_DELAY seconds (default: 0), then finishes its in-flight requests. The image also includes
# the files in $SWARM_IMAGE_FILES.
# With $CLIENT_PAGE, `web` also serves /cgi-bin/client, which shows the client's address.
engine_image() {
  local endpoint=$1 name=$2 tag=$3 dir=$4
  mkdir -p "$dir"/bin "$dir"/etc "$dir"/tmp "$dir"/www && chmod 1777 "$dir/tmp" && cp /bin/busybox "$dir/bin/busybox" || return 1
  "$dir/bin/busybox" --install "$dir/bin" || return 1
  [ -z "${SWARM_IMAGE_FILES:-}" ] || cp -r "$SWARM_IMAGE_FILES/." "$dir/" || return 1
  echo root:x:0:0:root:/:/bin/sh >"$dir/etc/passwd"
  echo nobody:x:65534:65534:nobody:/:/bin/sh >>"$dir/etc/passwd"
  # A container's PID 1 receives only the signals it handles, so both scripts trap TERM. A trap runs only during `wait`.
  cat >"$dir/bin/idle" <<'TEXT'
#!/bin/sh
trap 'exit 0' TERM INT
while :; do sleep 3600 & wait $!; done
TEXT
  cat >"$dir/bin/web" <<'TEXT'
#!/bin/sh
stop() {
  sleep "${STOP_DELAY:-0}"
  kill -$signal $server
  while pidof httpd lighttpd >/dev/null; do sleep 0.02; done # httpd has one process for each open request
  exit 0
}
signal=TERM
trap stop TERM INT
mkdir -p /tmp/www && echo "container $(hostname)" >/tmp/www/index.html
if [ -n "${CLIENT_PAGE:-}" ]; then
  mkdir -p /tmp/www/cgi-bin
  printf '%s\n' '#!/bin/sh' 'printf "Content-Type: text/plain\r\n\r\n%s saw %s\n" "$(/bin/hostname)" "$REMOTE_ADDR"' >/tmp/www/cgi-bin/client
  chmod +x /tmp/www/cgi-bin/client
fi
if command -v lighttpd >/dev/null; then
  printf '%s\n' 'server.document-root = "/tmp/www"' "server.port = ${PORT:-80}" 'index-file.names = ( "index.html" )' >/tmp/lighttpd.conf
  [ -z "${CLIENT_PAGE:-}" ] || printf '%s\n' 'server.modules += ( "mod_cgi" )' 'cgi.assign = ( "/client" => "" )' >>/tmp/lighttpd.conf
  signal=INT # lighttpd then completes its open requests
  lighttpd -D -f /tmp/lighttpd.conf >/dev/null 2>&1 &
else
  httpd -f -p "${PORT:-80}" -h /tmp/www &
fi
server=$!
wait $server
TEXT
  chmod +x "$dir/bin/idle" "$dir/bin/web"
  local query="fromSrc=-&repo=$name&tag=$tag&changes=CMD%20%5B%22idle%22%5D&changes=ENV%20PATH%3D%2Fbin"
  local response
  response=$(tar -C "$dir" -c . | engine_curl "$endpoint" "/images/create?$query" -X POST -H 'Content-Type: application/x-tar' -T -) && return 0
  echo "$response" >&2
  return 1
}

# ---- several hosts, each with its own engine

# The hosts are network namespaces connected by a bridge. The bridge lives in the script's own namespace, so it leaves the machine's network
# untouched and disappears when the last process exits. Call own_network before sourcing eng/lib/tour.sh.
network=198.18.0 # the hosts are .1, .2 and so on, and the script is .254. This range is reserved for network testing (RFC 2544).
engines=()       # engine PIDs

# own_network ARGUMENT...: re-executes the script in a new network namespace. File descriptor 5 refers to the original namespace.
own_network() {
  if [ -z "${SWARM_OWN_NETWORK:-}" ]; then
    exec 5</proc/self/ns/net
    SWARM_OWN_NETWORK=yes exec unshare --net "$0" "$@"
  fi
  unset SWARM_OWN_NETWORK
}

stop_engines() {
  local pid
  for pid in "${engines[@]}"; do kill -TERM "$pid" 2>/dev/null; done
}

engine_of() { sed -n 's/^export DOCKER_HOST=//p' "$state/node-$1-engine.log"; }

# start_engines COUNT [ARGUMENT...]: starts the engines in parallel and connects each to the bridge.
start_engines() {
  local count=$1 n socket holder
  shift
  ip link set lo up && ip link add switch type bridge && ip link set switch up && ip addr add "$network.254/24" dev switch || die "cannot create a bridge"
  for n in $(seq "$count"); do
    # A separate session shields the engine from Ctrl-C, so it keeps running while its node stops the containers.
    setsid "$root/eng/labs/engine.sh" --name "host-$n" "$@" >"$state/node-$n-engine.log" 2>&1 </dev/null &
    engines+=($!)
  done
  for n in $(seq "$count"); do
    until grep -q Ctrl-C "$state/node-$n-engine.log"; do
      kill -0 "${engines[$n - 1]}" 2>/dev/null || die "the engine on host-$n did not start"
      sleep 0.5
    done
    socket=$(engine_of "$n")
    holder=$(cat "$(dirname "${socket#unix://}")/holder.pid")
    ln -s "/proc/$holder/ns/net" "$state/host-$n"
    ip link add "host-$n" type veth peer name eth0 netns "$holder" && ip link set "host-$n" master switch up &&
      on_host "$n" ip addr add "$network.$n/24" dev eth0 && on_host "$n" ip link set eth0 up || die "cannot set up the network for host-$n"
  done
}

# on_host HOST COMMAND...: runs a command in a host's network namespace.
on_host() { nsenter "--net=$state/host-$1" "${@:2}"; }

# start_node_on HOST [ARGUMENT...]: starts node-HOST in that host's network namespace, using its engine.
start_node_on() {
  launch=(nsenter "--net=$state/host-$1")
  start_node "node-$1" --engine-addr "$(engine_of "$1")" "${@:2}"
  launch=()
}

# engine_command HOST COMMAND: controls a host's engine: start, stop, kill, pause, resume or reset; see engine.sh.
engine_command() {
  local folder lines response
  folder=$(dirname "$(engine_of "$1")")
  folder=${folder#unix://}
  lines=$(wc -l <"$folder/responses")
  echo "$2" >"$folder/commands"
  until [ "$(wc -l <"$folder/responses")" -gt "$lines" ]; do sleep 0.1; done
  response=$(tail -n 1 "$folder/responses")
  [ "$response" = ok ] || { echo "Error: host-$1: $2: $response" >&2; return 1; }
}

# container_of HOST SERVICE: prints the ID of one of the service's containers on a host.
container_of() {
  engine_curl "$(engine_of "$1")" /containers/json -G --data-urlencode "filters={\"label\":[\"com.docker.swarm.service.name=$2\"]}" |
    grep -oE '"Id":"[0-9a-f]{64}"' | head -n 1 | cut -d'"' -f4
}

# in_container HOST ID COMMAND...: runs a command in a container and prints its output.
in_container() {
  local engine words run
  engine=$(engine_of "$1")
  words=$(printf ',"%s"' "${@:3}")
  run=$(engine_curl "$engine" "/containers/$2/exec" -H 'Content-Type: application/json' \
    -d "{\"AttachStdout\":true,\"Tty\":true,\"Cmd\":[${words:1}]}" | cut -d'"' -f4)
  engine_curl "$engine" "/exec/$run/start" -H 'Content-Type: application/json' -d '{"Tty":true}' | tr -d '\r'
}

# ---- the Docker CLI

# docker ARGUMENT...: makes 'docker swarm join' wait until the node has joined. On a busy machine, the CLI times out after 20 s while the
# join continues in the background. Other docker commands pass through unchanged.
docker() {
  if [[ " $* " != *' swarm join '* ]]; then
    command docker "$@"
    return
  fi

  local options=() text code=0 role='' end=$((SECONDS + 300))
  while [ "$1" != swarm ]; do
    options+=("$1")
    shift
  done
  text=$(command docker "${options[@]}" "$@" 2>&1) || code=$?
  if [[ $text != *'continue in the background'* ]]; then
    if [ "$code" = 0 ]; then echo "$text"; else echo "$text" >&2; fi
    return "$code"
  fi

  # A new manager cannot serve other commands until it knows the leader.
  until [ -n "$role" ]; do
    if [ $SECONDS -ge $end ]; then
      echo "$text" >&2
      command docker "${options[@]}" info >&2
      return 1
    fi
    sleep 0.5
    case $(command docker "${options[@]}" info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}' 2>/dev/null) in
      'active false') role=worker ;;
      'active true') if command docker "${options[@]}" node ls >/dev/null 2>&1; then role=manager; fi ;;
    esac
  done
  echo "This node joined a swarm as a $role."
}
