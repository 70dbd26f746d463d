#!/usr/bin/env bash
# Downloads and runs a real single-node Kubernetes cluster in isolated Linux namespaces. Requires root, cgroup v1 and micromamba.
# usage: eng/labs/kube-lab.sh COMMAND
#
#   up                     starts the lab and waits until it can run pods. It has five persistent volumes
#   image NAME FOLDER...   builds the image localhost/NAME:lab from busybox, .NET and these programs. The first goes in /app, the rest in
#                          /app/1, /app/2 and so on
#   load ARCHIVE           loads an image from a file
#   run COMMAND...         runs a command such as kubectl or curl in the lab, where it can reach all pods and services
#   down                   stops the lab and deletes its state
#
# LAB is the folder for state and logs (default: artifacts/kube-lab). DNS_SECONDS is the DNS cache TTL (default: 30).
set -euo pipefail
self=$(realpath "$0")
repository=${self%/eng/*}
tools=$repository/artifacts/tools/kubernetes
. "$repository/eng/lib/need.sh"
LAB=$(realpath -m "${LAB:-$repository/artifacts/kube-lab}")
export LAB KUBECONFIG=$LAB/kubeconfig PATH=$tools/conda/bin:$tools/usr/bin:$PATH
node=10.88.0.1

fail() { echo "Error: $1" >&2; exit 1; }
start() { "$@" >"$LAB/log/$1.log" 2>&1 & }

run() {
  [ -s "$LAB/pid" ] || fail "the lab is not running. Start it with 'eng/labs/kube-lab.sh up'."
  nsenter --target "$(<"$LAB/pid")" --net --mount --uts --ipc --pid --wdns="$PWD" "$@"
}

await() {
  for _ in $(seq 480); do "$@" >/dev/null 2>&1 && return; sleep 0.5; done
  fail "this command is still failing after four minutes: $*. The logs are in $LAB/log."
}

load() { run ctr --namespace k8s.io images import - <"$1" >/dev/null; }

# import NAME FOLDER: creates an image from a root file system, then deletes the folder.
import() {
  local work layer
  # All pods share one machine's CPUs. These settings reduce .NET startup cost.
  local variables='"DOTNET_EnableWriteXorExecute=0", "DOTNET_TieredPGO=0", "DOTNET_TC_CallCountThreshold=0x2000", "DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0"'
  work=$(mktemp -d "$LAB/image.XXXX")
  tar -C "$2" -cf "$work/layer.tar" .
  layer=$(sha256sum <"$work/layer.tar" | cut -d' ' -f1)
  echo '{"architecture": "'"${architecture_here/x64/amd64}"'", "os": "linux",
    "config": {"Cmd": ["/busybox", "sleep", "inf"], "WorkingDir": "/app", "Env": ['"$variables"']},
    "rootfs": {"type": "layers", "diff_ids": ["sha256:'"$layer"'"]}}' >"$work/config.json"
  echo '[{"Config": "config.json", "RepoTags": ["localhost/'"$1"':lab"], "Layers": ["layer.tar"]}]' >"$work/manifest.json"
  load <(tar -C "$work" -c config.json manifest.json layer.tar)
  rm -r "$work" "$2"
}

image() {
  local files=$LAB/files dotnet number=0 folder
  [ $# -gt 1 ] || fail "a name and a folder are required; see --help."
  dotnet=$(dirname "$(realpath "$(command -v dotnet)")")
  mkdir -p "$files/usr/share/dotnet" && mkdir -m 1777 "$files/tmp"
  cp /bin/busybox "$files"
  cp -r "$dotnet"/{dotnet,host,shared} "$files/usr/share/dotnet"
  # The runtime loads OpenSSL dynamically by name, so ldd finds the library only through the openssl binary.
  ldd "$dotnet"/shared/Microsoft.NETCore.App/*/libcoreclr.so "$(command -v openssl)" | grep -oE '\s/\S+' | sort -u | xargs cp --parents --target-directory "$files"
  cp -r "$2" "$files/app"
  for folder in "${@:3}"; do cp -r "$folder" "$files/app/$((++number))"; done
  import "$1" "$files"
}

# Moves this process into a new child of each of its cgroups. The lab sees these children as its roots.
enter_cgroups() {
  local name path group
  while IFS=: read -r _ name path; do
    [[ $name ]] || continue
    group=/sys/fs/cgroup/${name#name=}${path%/}/kube-lab-$$
    mkdir "$group"
    echo "$group" >>"$LAB/cgroups"
    [[ $name != cpuset ]] || cp "$group"/../cpuset.{cpus,mems} "$group"
    echo $$ >"$group/cgroup.procs"
  done <<<"$(</proc/self/cgroup)"
}

isolate() {
  local name setting
  hostname lab
  mount -t tmpfs tmpfs /run
  mount --bind "$LAB/lib" /var/lib
  mount --bind "$LAB/log" /var/log
  umount --recursive --lazy /sys
  mount -t sysfs -o ro sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  # shellcheck disable=SC2013 # The names have no spaces.
  for name in $(cut -d: -f2 /proc/self/cgroup); do
    mount --mkdir -t cgroup -o "$name" cgroup "/sys/fs/cgroup/${name#name=}"
  done

  # Sysctls are read-only, except for the lab's network settings. The kubelet insists on six values, so it gets stand-in files for them.
  mount --bind /proc/sys/net /proc/sys/net
  mount --rbind -o ro /proc/sys /proc/sys
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    name=${setting%=*}
    echo "${setting#*=}" >"/run/${name##*/}"
    mount --bind "/run/${name##*/}" "/proc/sys/$name"
  done
  mount --make-rshared /

  ip link set lo up
  ip link add kube0 address 02:00:0a:58:00:01 type bridge
  ip address add $node/24 dev kube0
  ip link set kube0 up
  ip route add default dev kube0
}

configure() {
  local token
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >tokens.csv
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=lab -addext "subjectAltName=IP:$node" -keyout lab.key -out lab.crt 2>/dev/null
  cat >kubeconfig <<END
apiVersion: v1
kind: Config
clusters: [{name: lab, cluster: {server: "https://$node:6443", certificate-authority: lab.crt}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: lab, context: {cluster: lab, user: admin}}]
current-context: lab
END
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:lab"
restrict_oom_score_adj = true
cni = { bin_dir = "$tools/usr/lib/cni", conf_dir = "$LAB/cni" }
END
  cat >cni/lab.conflist <<END
{"cniVersion": "1.0.0", "name": "lab", "plugins": [{"type": "bridge", "bridge": "kube0",
  "ipam": {"type": "host-local", "subnet": "${node%.*}.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$node]
clusterDomain: cluster.local
resolvConf: ""
failSwapOn: false
oomScoreAdj: 0
makeIPTablesUtilChains: false
volumePluginDir: /var/lib/kubelet/volume-plugins
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
containerLogMaxSize: 1Gi
END
  cat >Corefile <<END
.:53 {
  kubernetes cluster.local {
    kubeconfig $KUBECONFIG lab
    ttl ${DNS_SECONDS:-30}
  }
  cache ${DNS_SECONDS:-30}
}
END
}

# The lab's PID 1. When it exits, the kernel kills all other processes and removes the mounts and the network.
init() {
  cd "$LAB"
  isolate
  configure
  start containerd --config containerd.toml
  start etcd --data-dir /var/lib/etcd --unsafe-no-fsync
  start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $node --service-cluster-ip-range 10.96.0.0/24 \
    --tls-cert-file lab.crt --tls-private-key-file lab.key --token-auth-file tokens.csv --kubelet-preferred-address-types InternalIP \
    --service-account-issuer lab --service-account-key-file lab.key --service-account-signing-key-file lab.key
  await kubectl get --raw /readyz
  start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --root-ca-file lab.crt --flex-volume-plugin-dir /run/volume-plugins
  start kube-scheduler --kubeconfig kubeconfig --leader-elect=false
  start kubelet --kubeconfig kubeconfig --config kubelet.yaml --node-ip $node
  start kube-proxy --kubeconfig kubeconfig --proxy-mode iptables --cluster-cidr "${node%.*}.0/24" --conntrack-max-per-core 0 \
    --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0 --oom-score-adj 0 --iptables-localhost-nodeports=false
  start coredns -conf Corefile
  wait
}

# The lab has no storage provisioner. Unlike hostPath volumes, local ones honor a pod's fsGroup, as a cloud's disks do.
add_volumes() {
  local number
  for number in 1 2 3 4 5; do
    mkdir "$LAB/lib/volume-$number"
    cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-$number}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /var/lib/volume-$number}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
END
  done | run kubectl apply --filename - >/dev/null
}

up() {
  [ "$(id -u)" = 0 ] || fail "only root can create namespaces. Run this script with sudo."
  [ -d /sys/fs/cgroup/memory ] || fail "the lab requires cgroup v1. Boot Linux with systemd.unified_cgroup_hierarchy=0."
  [ ! -e "$LAB" ] || fail "$LAB already exists. Stop that lab with 'eng/labs/kube-lab.sh down', or set LAB to another folder."
  (cd "$repository" && need_kubernetes) || exit 1
  mkdir -p "$LAB"/{lib,log,cni,pause} && chmod 700 "$LAB"
  setsid "$self" launch </dev/null >"$LAB/log/lab.log" 2>&1 &
  await test -f "$KUBECONFIG"
  pgrep --parent $! >"$LAB/pid"
  await run kubectl get serviceaccount default
  cp /bin/busybox "$LAB/pause"
  import pause "$LAB/pause"
  await run kubectl wait --for condition=Ready node/lab
  add_volumes
}

down() {
  local group
  [ -f "$LAB/cgroups" ] || fail "$LAB is not a lab."
  while read -r group; do
    [ -d "$group" ] || continue
    xargs --no-run-if-empty kill -KILL <"$group/cgroup.procs" 2>/dev/null || true
    await find "$group" -depth -type d -delete
  done <"$LAB/cgroups"
  rm -rf --one-file-system "$LAB"
}

help_if_requested "$@"
case ${1:-} in
  up | image | load | run | down | init) "$@" ;;
  launch) enter_cgroups; exec unshare --net --mount --uts --ipc --cgroup --pid --fork --mount-proc bash "$self" init ;;
  *) echo "Error: use up, image, load, run or down; see --help." >&2; exit 2 ;;
esac
