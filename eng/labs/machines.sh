#!/usr/bin/env bash
# Starts Debian machines with systemd and an SSH server for realistic installation tests. They are systemd-nspawn containers on a shared
# bridge, with no access to other networks. The first run downloads Debian into artifacts/machines. Requires root.
#
#   eng/labs/machines.sh NAME...     starts machines with these names. They run until you press Ctrl-C or standard input is closed
#
# Prints the path of the network namespace that can reach the machines, the admin user's SSH key, and each machine's address and root
# directory. The last line is `ready`. 'apt install docker.io' works on the machines. Changes made there are never written to disk.
set -uo pipefail
repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
. "$repository/eng/lib/need.sh"
folder=$repository/artifacts/machines
image=$folder/debian key=$folder/key
network=198.18.1 # the machines are .1, .2 and so on. This range is reserved for network testing (RFC 2544).
limit=300        # how long to wait for a machine to accept a connection, in seconds
mirror=${SWARM_DEBIAN_MIRROR:-http://deb.debian.org/debian}
debian_packages=systemd-sysv,dbus,openssh-server,sudo,python3,python3-apt,iproute2,procps,ca-certificates,curl
downloaded_packages=docker.io

case "${1:-}" in
  '') echo "Error: specify at least one machine name; see --help." >&2; exit 2 ;;
  -h | --help) help_if_requested "$1" ;;
esac
if [ "$(id -u)" != 0 ]; then echo "Error: only root can start machines. Run this script with sudo." >&2; exit 1; fi

create_image() {
  local new=$folder/new
  echo "Downloading Debian for the machines." >&2
  rm -rf "$image" "$new" "$key" "$key.pub"
  # Without DPKG_FORCE, dpkg would sync to disk after each package.
  # An interrupted debootstrap leaves file systems mounted. A private mount namespace cleans them up when it exits.
  if ! DPKG_FORCE=unsafe-io attended unshare --mount debootstrap --variant=minbase --include="$debian_packages" bookworm "$new" "$mirror" \
    >"$folder/debootstrap.log" 2>&1; then
    tail -n 5 "$folder/debootstrap.log" >&2
    echo "Error: debootstrap failed; see $folder/debootstrap.log" >&2
    return 1
  fi
  # The machines cannot reach a mirror. Caching these packages lets them install Docker the usual way.
  if ! attended chroot "$new" sh -c "apt-get update && apt-get install -y --download-only $downloaded_packages" >>"$folder/debootstrap.log" 2>&1; then
    echo "Error: failed to download $downloaded_packages; see $folder/debootstrap.log" >&2
    return 1
  fi
  # Without this file, each machine has the name that nspawn gives it.
  rm -f "$new/etc/hostname"
  # There is no DNS server. Without this, every lookup would hang waiting for the host's resolver.
  : >"$new/etc/resolv.conf"
  echo '127.0.0.1 localhost' >"$new/etc/hosts"
  # Background updates would lock the package manager.
  ln -sf /dev/null "$new/etc/systemd/system/apt-daily.timer"
  ln -sf /dev/null "$new/etc/systemd/system/apt-daily-upgrade.timer"
  ssh-keygen -q -t ed25519 -N '' -C admin -f "$key" &&
    chroot "$new" useradd --create-home --shell /bin/bash --password '*' admin &&
    install -d -m 700 "$new/home/admin/.ssh" && install -m 600 "$key.pub" "$new/home/admin/.ssh/authorized_keys" &&
    chroot "$new" chown -R admin: /home/admin/.ssh &&
    echo 'admin ALL=(ALL) NOPASSWD: ALL' >"$new/etc/sudoers.d/admin" &&
    echo "$debian_packages $downloaded_packages" >"$new/etc/swarm-machine" &&
    mv "$new" "$image"
}

# The download needs the host network. Afterward, the script continues in its own network namespace.
if [ -z "${SWARM_OWN_NETWORK:-}" ]; then
  keyring=()
  [ -e /usr/share/keyrings/debian-archive-keyring.gpg ] || keyring=(debian-archive-keyring /usr/share/keyrings/debian-archive-keyring.gpg)
  need systemd-container systemd-nspawn debootstrap debootstrap openssh-client ssh iproute2 ip util-linux unshare procps pkill "${keyring[@]}" >&2 || exit 1
  mkdir -p "$folder"
  exec 9>"$folder/lock"
  flock 9
  [ "$(cat "$image/etc/swarm-machine" 2>/dev/null)" = "$debian_packages $downloaded_packages" ] || create_image || exit 1
  exec 9>&-
  SWARM_OWN_NETWORK=yes exec unshare --net "$0" "$@"
fi
unset SWARM_OWN_NETWORK

logs=$(mktemp -d "${TMPDIR:-/tmp}/swarm-machines.XXXXXX") || exit 1
group=$(basename "$logs") machines=() holders=()

# Each machine gets its own cgroups, because systemd uses the same names on each of them.
hierarchies() { if [ -e /sys/fs/cgroup/cgroup.procs ]; then echo /sys/fs/cgroup; else ls -d /sys/fs/cgroup/*; fi; }

cleanup() {
  trap '' EXIT INT TERM HUP
  local end=$((SECONDS + 60)) machine hierarchy
  # Killing a machine's PID 1 kills all its processes.
  for machine in "${machines[@]}"; do pkill -KILL -P "$machine"; done
  kill -TERM "${machines[@]}" "${holders[@]}" 2>/dev/null
  wait 2>/dev/null
  for hierarchy in $(hierarchies); do
    while [ -n "$(find "$hierarchy" -maxdepth 1 -name "$group-*")" ] && [ $SECONDS -lt $end ]; do
      find "$hierarchy" -depth -type d -path "$hierarchy/$group-*" -exec rmdir {} + 2>/dev/null || sleep 0.05
    done
  done
  rm -rf "$logs"
}
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

die() {
  echo "Error: $*" >&2
  tail -n 15 "$logs"/*.log >&2
  exit 1
}

start_machine() { # NAME NUMBER
  local address=$network.$2 holder hierarchy file
  unshare --net sleep infinity &
  holder=$!
  holders+=("$holder")
  until [ "$(readlink "/proc/$holder/ns/net")" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.02; done
  ip link add "machine$2" type veth peer name eth0 netns "$holder" && ip link set "machine$2" master switch up &&
    nsenter --target "$holder" --net sh -c \
      "ip link set lo up && ip addr add $address/24 dev eth0 && ip link set eth0 up && ip route add default via $network.254" || return 1
  (
    for hierarchy in $(hierarchies); do
      # Some hierarchies do not accept processes in a new group. Then the machines share their group, which only affects limits.
      {
        mkdir "$hierarchy/$group-$1"
        for file in cpuset.cpus cpuset.mems; do [ ! -e "$hierarchy/$file" ] || cat "$hierarchy/$file" >"$hierarchy/$group-$1/$file"; done
        echo 0 >"$hierarchy/$group-$1/cgroup.procs"
      } 2>/dev/null
    done
    export SYSTEMD_NSPAWN_LOCK=0 SYSTEMD_NSPAWN_API_VFS_WRITABLE=network
    exec systemd-nspawn --quiet --register=no --keep-unit --directory="$image" --volatile=overlay --machine="$1" --resolv-conf=off --link-journal=no \
      --network-namespace-path="/proc/$holder/ns/net" --capability=CAP_NET_ADMIN --boot \
      --system-call-filter='@keyring bpf' --tmpfs=/var/lib/docker # for a Docker Engine
  ) </dev/null >"$logs/$1.log" 2>&1 &
  machines+=($!)
}

on_machine() { # ADDRESS COMMAND
  ssh -i "$key" -o BatchMode=yes -o ConnectTimeout=5 -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR \
    "admin@$1" "$2" </dev/null >/dev/null 2>&1
}

ip link set lo up && ip link add switch type bridge && ip link set switch up && ip addr add "$network.254/24" dev switch || die "cannot create a bridge"
number=0
for name in "$@"; do start_machine "$name" $((number += 1)) || die "cannot create the network for $name"; done
echo "network /proc/$$/ns/net"
echo "key $key"
for number in $(seq $#); do
  end=$((SECONDS + limit))
  # A machine rejects logins until it has finished booting.
  until on_machine "$network.$number" true; do
    [ $SECONDS -lt $end ] || die "${!number} is not accepting connections"
    sleep 0.2
  done
  # nspawn mounts cgroup v1 hierarchies read-only, but containers need to create their own cgroups.
  on_machine "$network.$number" 'findmnt -nlt cgroup -o TARGET | xargs -rn1 sudo mount -o remount,bind,rw' || die "${!number} cannot use its cgroups"
  echo "${!number} $network.$number"
  echo "${!number}/ /proc/$(pgrep -P "${machines[number - 1]}")/root"
done
echo ready
# Unlike an external program, this builtin lets the shell handle signals while it waits.
while read -r _; do :; done
