#!/usr/bin/env bash
# Helpers for the demos. They run nodes as processes with a temporary directory, and clean up both when the script exits.
# Before sourcing this file, set root (the repository path) and executor (the nodes' executor). The leave function runs after all nodes have
# stopped, and must stop any other programs that the script started.
# shellcheck disable=SC2034,SC2154 # The script that uses these functions sets root and executor, and reads the other variables.
programs=${SWARM_PROGRAMS:-$root/bin} # the directory with swarmd and swarmctl
swarmd="$programs/swarmd" swarmctl="$programs/swarmctl" replica="$root/artifacts/bin/WebReplica/release/WebReplica"
remote=${SWARM_WALKTHROUGH_ADDRESS:-127.0.0.1:4242}
state=$(mktemp -d "${TMPDIR:-/tmp}/swarm.XXXXXX") || {
  echo "Error: cannot create a directory in ${TMPDIR:-/tmp}. Set TMPDIR to a writable directory." >&2
  exit 1
}
export SWARM_SOCKET="$state/node-1/swarm.sock"
pids=() # process ids of node-1, node-2 and so on; empty for a killed node
launch=() # a command prefix for starting the next node, for example in another network namespace. It must exec the node.
limit=${SWARM_STEP_LIMIT:-300} # step timeout in seconds. A step usually takes a few seconds, but can take much longer on a busy machine.
pause=${SWARM_STEP_PAUSE:-0.5} # polling interval in seconds

leave() { :; }
say() { printf '\n\033[1m== %s\033[0m\n' "$*"; }
ctl() { "$swarmctl" "$@"; }

# Runs a long swarmctl command in the background, so that the shell handles signals without waiting for it to finish.
attend() {
  ctl "$@" &
  attended=$!
  wait "$attended"
  local code=$?
  attended=
  return $code
}

cleanup() {
  trap - EXIT INT TERM
  local pid end=$((SECONDS + limit))
  [ -z "${attended:-}" ] || kill -TERM "$attended" 2>/dev/null
  # Each node stops its own tasks. The first manager stops last, so that it receives the other nodes' reports.
  for pid in "${pids[@]:1}" "${pids[0]:-}"; do [ -n "$pid" ] && kill -TERM "$pid" 2>/dev/null; done
  for pid in "${pids[@]}"; do
    [ -n "$pid" ] || continue
    while kill -0 "$pid" 2>/dev/null && [ $SECONDS -lt $end ]; do sleep 0.1; done
    kill -KILL "$pid" 2>/dev/null
  done
  [ -z "${sleeper:-}" ] || kill "$sleeper" 2>/dev/null
  leave
  wait 2>/dev/null
  rm -rf "$state"
  [ -z "${failure:-}" ] || printf '\nError: %s\n' "$failure" >&2
}
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# die REASON: prints diagnostics and exits. The cleanup repeats the reason, so that it is the last line of output.
die() {
  failure=$*
  printf '\nError: %s\n' "$failure" >&2
  local log
  for log in "$state"/node-*.log; do [ ! -e "$log" ] || { echo "--- ${log##*/}"; tail -n 15 "$log"; } >&2; done
  ctl task ls --all 2>/dev/null >&2
  [ "${keep:-no}" = no ] || stay
  exit 1
}

# Aborts the script if a node has exited, because nothing will restart it. The node's log has the reason.
check_nodes() {
  local i
  for i in "${!pids[@]}"; do
    [ -z "${pids[$i]}" ] || kill -0 "${pids[$i]}" 2>/dev/null || die "node-$((i + 1)) exited unexpectedly: $(tail -n 1 "$state/node-$((i + 1)).log")"
  done
}

# eventually WHAT COMMAND...: retries a command until it succeeds. The pause leaves CPU time for the cluster.
eventually() {
  local what=$1 end=$((SECONDS + limit))
  shift
  until "$@" >/dev/null 2>&1; do
    check_nodes
    [ $SECONDS -lt $end ] || die "timed out after $limit s waiting until $what"
    sleep "$pause"
  done
}

start_node() { # NAME ARGS... The names are node-1, node-2 and so on. A killed node can be restarted.
  local name=$1
  shift
  mkdir -p "$state/$name"
  "${launch[@]}" "$swarmd" --state-dir "$state/$name" --hostname "$name" --executor "$executor" --process-user "$(id -un)" "$@" \
    >"$state/$name.log" 2>&1 &
  pids[${name#node-} - 1]=$!
}

replicas() { ctl service ls | awk -v want="$1" '$2 == "web" && $4 == want { ok = 1 } END { exit !ok }'; }

running_tasks() { ctl task ls | awk 'NR > 2 && $3 == "RUNNING" && $4 == "RUNNING" { print $1 }'; }

progress() { # REPLICAS: prints the running count until it matches, such as 5/5. Never sleeps, as a service can start in half a second.
  local want=$1 end=$((SECONDS + limit)) last="" now
  until [ "$last" = "$want" ]; do
    now=$(ctl service ls | awk '$2 == "web" { print $4 }')
    if [ -n "$now" ] && [ "$now" != "$last" ]; then printf '   web %s\n' "$now"; last=$now; fi
    [ $SECONDS -lt $end ] || die "service web did not reach $want within $limit s"
  done
}

responds() { [ -S "$SWARM_SOCKET" ] && ctl cluster inspect default; }

# If its executor is slow, a new node is READY before it has a name.
nodes_ready() { [ "$(ctl node ls | awk '/ READY / && $2 != "ACCEPTED"' | wc -l)" -eq "$1" ]; }

no_tasks() { [ "$(ctl task ls --all | awk 'NR > 2' | wc -l)" -eq 0 ]; }

must_be_free() { # HOST:PORT
  if (exec 3<>"/dev/tcp/${1%:*}/${1##*:}") 2>/dev/null; then
    echo "Error: $1 is already in use. Stop the program that is using it, or set SWARM_WALKTHROUGH_ADDRESS to another address." >&2
    exit 1
  fi
}

token_of() { # ROLE: extracts the Worker or Manager join token from `cluster inspect` output
  awk -v role="$1:" '$1 == role { print $2 }'
}

stay() { # waits for a signal
  printf '\nPress Ctrl-C to stop the cluster.\n'
  while :; do
    sleep 3600 &
    sleeper=$!
    wait "$sleeper"
  done
}
