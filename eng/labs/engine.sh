#!/usr/bin/env bash
# Starts a private Docker Engine with its own data, socket, containerd, cgroups, processes, mounts and network, all of which are removed on
# exit. If the script is killed, the next run removes the leftover files. The swarm-test:latest image is preloaded. Requires root.
# If test.sh has downloaded a current engine to artifacts/tools/docker, the script runs that one, with the containerd image store.
# Otherwise, or with SWARM_ENGINE=installed, it runs the engine installed on this machine. The engine's firewall rules are on, as in a
# default installation, and apply only to its own network.
#
#   eng/labs/engine.sh [--name NAME]   starts the engine, prints its DOCKER_HOST, and runs until you press Ctrl-C
#   --live-restore                containers continue to run while the engine is stopped
#   --data-size SIZE              stores the data in memory, with at most SIZE (for example 64m)
#   --file-system TYPE            with --data-size, stores the data on a loop device with ext4, xfs or btrfs instead
#   --storage-driver DRIVER       the storage driver (default: overlay, falling back to plain copies). btrfs gets its own file system
#   --runtimes                    registers the runsc (gVisor) container runtime. Requires the current engine
#   --label KEY=VALUE             sets an engine label
#   --machine                     gives the engine its own /run and /dev/shm, like a machine. Use `nsenter --all` to run programs on it
#   --podman root|rootless        runs Podman's Docker-compatible service instead, current or installed like Docker. Implies --machine
#   --commanded                   reads the commands start, stop, kill, pause, resume and reset from standard input, one per line, and
#                                 answers each with `ok` or `failed REASON`. The first output line is `root DIRECTORY`. Exits at EOF.
# The reset command simulates a power failure: all processes die and everything in memory is lost. Start the engine again afterward.
set -uo pipefail
repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
. "$repository/eng/lib/need.sh"
. "$repository/eng/lib/docker.sh"
temp=${TMPDIR:-/tmp}
name=engine live=no size='' file_system='' driver='' label='' machine=no runtimes=no podman='' commanded=no inside='' all=("$@")
current=$repository/artifacts/tools/docker/usr drivers=(overlay2 vfs) settings='{}'
if [ -d "$current" ] && [ "${SWARM_ENGINE:-}" != installed ] && [ -z "${KERNEL_LAB:-}" ]; then
  drivers=(overlayfs native) settings='{"features":{"containerd-snapshotter":true}}'
else
  current=
fi

while [ $# -gt 0 ]; do
  case "$1" in
    --name) name=$2; shift ;;
    --live-restore) live=yes ;;
    --data-size) size=$2; shift ;;
    --file-system) file_system=$2; shift ;;
    --storage-driver) driver=$2; shift ;;
    --label) label=$2; shift ;;
    --runtimes) runtimes=yes ;;
    --machine) machine=yes ;;
    --podman) podman=$2 machine=yes; shift ;;
    --commanded) commanded=yes ;;
    --inside) inside=$2; shift ;;
    -h | --help) help_if_requested "$1" ;;
    *) echo "Error: unknown argument '$1'; see --help." >&2; exit 2 ;;
  esac
  shift
done
if [ -n "$podman" ]; then
  drivers=(overlay vfs)
  [ -z "$current" ] || current=$repository/artifacts/tools/podman/usr
fi
# The containerd image store ignores disk limits.
[ "$driver" != btrfs ] || file_system=btrfs settings='{"features":{"containerd-snapshotter":false}}'
if [ $runtimes = yes ]; then
  [ -n "$current" ] || { echo "Error: --runtimes requires the current engine, which test.sh downloads." >&2; exit 2; }
  current+=:$repository/artifacts/tools/runtimes/usr
  # Debian's gVisor cannot set up its own network stack on recent kernels. Here, "host" means the container's network namespace.
  settings=${settings%\}}',"runtimes":{"runsc":{"path":"/usr/bin/runsc",
    "runtimeArgs":["--network=host"]}}}'
fi

# ---- inside the namespaces. This is their PID 1: when it exits, the kernel kills every process in them.

ping_engine() { curl -sf --max-time 30 --unix-socket "$root/docker.sock" http://engine/_ping >/dev/null 2>&1; }

launch() { # DRIVER: starts the engine and waits until it responds
  [ -z "$podman" ] || { launch_podman "$1"; return; }
  local end=$((SECONDS + 300)) options=()
  [ $live = no ] || options=(--live-restore)
  [ -z "$label" ] || options+=(--label "$label")
  rm -f "$root/docker.pid" "$root/docker.sock"
  if [ -n "${KERNEL_LAB:-}" ]; then
    # The engine waits only 15 s for its own containerd to start, which is not enough on the slow kernel in kernel-lab.sh.
    options+=(--containerd "$root/containerd.sock")
    if [ ! -S "$root/containerd.sock" ]; then
      printf 'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\n' >"$root/containerd.toml"
      containerd --config "$root/containerd.toml" --address "$root/containerd.sock" --root "$root/data/containerd" --state "$root/exec/containerd" \
        </dev/null >>"$root/containerd.log" 2>&1 &
      until [ -S "$root/containerd.sock" ]; do
        [ $SECONDS -lt $end ] || return 1
        sleep 0.5
      done
    fi
  fi
  # Each container launches four short-lived Go programs. Collecting garbage less often cuts their run time by a fifth.
  # If the engine found firewalld on D-Bus, it would add its rules to this machine's firewall instead of its own network's.
  GOGC=800 DBUS_SYSTEM_BUS_ADDRESS=unix:path=/dev/null \
    dockerd --data-root "$root/data" --exec-root "$root/exec" --pidfile "$root/docker.pid" --host "unix://$root/docker.sock" \
    --config-file "$root/daemon.json" --storage-driver "$1" --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent "/$cgroup" \
    --bip 10.213.0.1/16 --shutdown-timeout 5 "${options[@]}" </dev/null >>"$root/dockerd.log" 2>&1 &
  wait_for_engine $!
}

launch_podman() { # DRIVER
  local user=()
  [ "$podman" = root ] || user=(setpriv --reuid 65534 --regid 65534 --clear-groups)
  rm -f "$root/docker.sock"
  HOME=$root/exec XDG_RUNTIME_DIR=$root/exec CONTAINERS_CONF=$root/containers.conf "${user[@]}" podman --root "$root/data" \
    --runroot "$root/exec/run" --storage-driver "$1" system service --time 0 "unix://$root/docker.sock" \
    </dev/null >>"$root/dockerd.log" 2>&1 &
  wait_for_engine $!
}

# prepare_podman: hides the machine-wide files that Podman would change, and lets the user nobody run it without root.
prepare_podman() {
  printf '%s\n' '[containers]' 'default_ulimits = []' '[engine]' 'cgroup_manager = "cgroupfs"' 'events_logger = "file"' 'runtime = "runc"' \
    '[network]' 'default_rootless_network_cmd = "slirp4netns"' "network_config_dir = \"$root/exec/networks\"" >"$root/containers.conf"
  mount -t tmpfs tmpfs /var/lib || return 1
  [ "$podman" = rootless ] || return 0
  echo nobody:100000:65536 >"$root/subids" && mount --bind "$root/subids" /etc/subuid && mount --bind "$root/subids" /etc/subgid &&
    mknod -m 666 /run/tun c 10 200 && mount --bind /run/tun /dev/net/tun && chown 65534:65534 "$root" "$root/data" "$root/exec"
}

wait_for_engine() { # PID
  local end=$((SECONDS + 300))
  engine=$1
  until ping_engine; do
    kill -0 "$engine" 2>/dev/null || { engine=; return 1; }
    [ $SECONDS -lt $end ] || { kill -KILL "$engine"; engine=; return 1; }
    sleep 0.05
  done
}

start() {
  [ -z "$engine" ] || { echo "the engine is already running" >"$root/why"; return 1; }
  if [ -n "$driver" ]; then launch "$driver" && return 0
  elif launch "${drivers[0]}"; then driver=${drivers[0]}; return 0
  elif rm -rf "$root/data/"* && launch "${drivers[1]}"; then driver=${drivers[1]}; return 0; fi
  grep -vE 'level=(info|debug)' "$root/dockerd.log" | tail -n 3 | tr '\n' ' ' >"$root/why"
  return 1
}

end_engine() { # SIGNAL
  [ -n "$engine" ] || { echo "the engine is not running" >"$root/why"; return 1; }
  kill -CONT "$engine"
  kill "-$1" "$engine"
  { wait "$engine"; } 2>/dev/null
  engine=
}

signal_engine() { [ -n "$engine" ] && kill "-$1" "$engine" || { echo "the engine is not running" >"$root/why"; return 1; }; }

# Checks that all threads have stopped. When the signal arrives, a thread on another CPU can still respond to a request.
frozen() { ! cat "/proc/$engine/task/"*/stat | sed 's/.*) //' | grep -qv '^T'; }

# reset: kills every other process and clears the kernel state they left behind. Only the machine's address survives.
reset() {
  local link path
  kill -KILL -1 2>/dev/null
  { wait; } 2>/dev/null
  engine=
  awk -v root="$root/" 'index($5, root "exec/") == 1 || index($5, root "data/") == 1 || index($5, "/run/") == 1 { print $5 }' /proc/self/mountinfo |
    tac | while read -r path; do umount -l "${path%//deleted}" 2>/dev/null; done
  rm -rf "$root/exec"/* "$root/containerd.sock"
  [ $machine = no ] || find /run -mindepth 1 -delete
  for link in $(ip -o link | awk -F': ' '{ sub(/@.*/, "", $2); print $2 }'); do
    case "$link" in lo | eth0) ;; *) ip link del "$link" 2>/dev/null ;; esac
  done
  nft flush ruleset 2>/dev/null
  ip xfrm state flush && ip xfrm policy flush
  find /sys/fs/cgroup -depth -mindepth 2 -type d -path "*/$cgroup/*" -exec rmdir {} + 2>/dev/null
  return 0
}

inside() {
  engine='' cgroup=$(basename "$root")
  # The current engine needs newer libraries than this machine has, so overlay its files on /usr.
  [ -z "$current" ] || mount -t overlay -o "lowerdir=$current:/usr" overlay /usr || { echo "failed to mount the current engine"; exit 1; }
  hostname "$name"
  ip link set lo up
  if [ -n "$file_system" ]; then
    truncate -s "${size:-1G}" "$root/disk" && "mkfs.$file_system" -q "$root/disk" >/dev/null && mount -o loop "$root/disk" "$root/data" ||
      { echo "failed to create a disk with $file_system"; exit 1; }
  elif [ -n "$size" ]; then
    mount -t tmpfs -o "size=$size" tmpfs "$root/data" || { echo "failed to create a disk of size $size"; exit 1; }
  fi
  # This directory holds the engine ID. If it were shared, all engines on this machine would have the same ID.
  mkdir -p /etc/docker "$root/etc" && mount --bind "$root/etc" /etc/docker || { echo "failed to mount /etc/docker"; exit 1; }
  mount --bind "$root/own-exec" "$root/exec" || { echo "failed to mount the engine's directory"; exit 1; }
  [ $machine = no ] || { mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /dev/shm; } || { echo "failed to mount /run or /dev/shm"; exit 1; }
  [ -z "$podman" ] || prepare_podman || { echo "failed to prepare Podman"; exit 1; }
  until [ -s "$root/holder.pid" ]; do sleep 0.02; done
  local command image=no
  while read -r command; do
    : >"$root/why"
    case "$command" in
      start)
        start && { [ $image = yes ] || engine_image "unix://$root/docker.sock" swarm-test latest "$root/image" 2>"$root/why"; } && image=yes ;;
      stop) end_engine TERM ;;
      kill) end_engine KILL ;;
      pause) signal_engine STOP && until frozen; do sleep 0.01; done ;;
      resume) signal_engine CONT ;;
      reset) reset ;;
      *) echo "unknown command" >"$root/why"; false ;;
    esac && echo ok || echo "failed $(tr '\n' ' ' <"$root/why")"
  done
  exit 0
}

if [ -n "$inside" ]; then
  root=$inside
  inside
fi

# ---- outside

take_away() { # ROOT: removes an engine's cgroups and files once its last process has exited
  local cgroup container end=$((SECONDS + 60))
  cgroup=$(basename "$1")
  while [ $SECONDS -lt $end ]; do
    [ -n "$(find /sys/fs/cgroup -maxdepth 3 -type d -name "$cgroup" 2>/dev/null)" ] || break
    find /sys/fs/cgroup -depth -type d -path "*/$cgroup*" -exec rmdir {} + 2>/dev/null
    sleep 0.05
  done
  # Podman has no setting for a cgroup parent, so remove the cgroup of each remaining container.
  for container in "$1"/data/*-containers/*/; do
    rmdir /sys/fs/cgroup/{,*/}libpod_parent/libpod-"$(basename "$container")" 2>/dev/null
  done
  rm -rf "$1"
}

if [ "$(id -u)" != 0 ]; then echo "Error: only root can start a private Docker Engine. Run this script with sudo." >&2; exit 1; fi
need_engine || exit 1
[ $runtimes = no ] || (cd "$repository" && need_runtimes) || exit 1
[ -z "$podman" ] || (cd "$repository" && need_podman) || exit 1
[ -z "$file_system" ] || need_file_systems || exit 1
# Run in a separate session, so that cleanup still happens if the test session is killed.
if [ $commanded = yes ] && [ "$(ps -o sid= -p $$ | tr -d ' ')" != $$ ]; then exec setsid --wait "$0" "${all[@]}"; fi

# Remove files left by killed runs. A live run holds the lock on its directory.
for old in "$temp"/swarm-engine.*; do
  [ -f "$old/lock" ] && flock -n "$old/lock" true && take_away "$old"
done

# Lock the new directory before giving it its final name, so that the loop above never sees it unlocked.
made=$(mktemp -d "$temp/swarm-new-engine.XXXXXX") || exit 1
exec 9>"$made/lock"
flock 9
root=$temp/swarm-engine.${made##*.}
mv -T "$made" "$root" || exit 1
mkdir "$root/data" "$root/exec" "$root/own-exec" "$root/image"
echo "$settings" >"$root/daemon.json"
chmod 755 "$root"
if [ $commanded = no ]; then mkfifo "$root/commands"; exec 8<>"$root/commands"; else exec 8<&0; fi

cleanup() {
  trap '' INT TERM HUP
  [ -z "${child:-}" ] || { kill -KILL "$child" 2>/dev/null; wait "$child" 2>/dev/null; }
  take_away "$root"
}
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

[ $commanded = no ] || echo "root $root"
if [ $commanded = no ]; then exec 7>"$root/responses"; else exec 7>&1; fi
unshare --net --mount --pid --uts --ipc --fork --mount-proc --propagation slave --kill-child=KILL \
  "$0" --inside "$root" "${all[@]}" <&8 >&7 &
child=$!
until holder=$(pgrep -P "$child"); do kill -0 "$child" 2>/dev/null || exit 1; sleep 0.02; done
# The engine's mounts are private. As on a real machine, though, a node must be able to find the containers' network namespaces, and both
# the node and the engine must find the swarm socket.
for directory in netns swarm; do ln -s "/proc/$holder/root$root/exec/$directory" "$root/exec/$directory"; done
echo "$holder" >"$root/holder.pid"

if [ $commanded = no ]; then
  echo start >&8
  until [ -s "$root/responses" ]; do kill -0 "$child" 2>/dev/null || break; sleep 0.1; done
  read -r response <"$root/responses"
  [ "$response" = ok ] || { echo "Error: the engine did not start: $response" >&2; exit 1; }
  printf 'export DOCKER_HOST=unix://%s/docker.sock\n\n' "$root"
  printf 'To run a command in its network:  nsenter --target %s --net COMMAND\nPress Ctrl-C to stop and remove the engine.\n' "$holder"
fi
wait "$child"
