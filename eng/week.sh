#!/usr/bin/env bash
# The week of an operator: three managers and three workers, each with its own Docker Engine, run a shop of ten services under constant load. After each
# step, all services run, all ports respond on all machines, and no task has restarted on a machine that the step did not touch. Needs root.
#
#   eng/week.sh             all steps
#   eng/week.sh --short     some steps, in about five minutes; ./test.sh --all OperatorsWeek runs them
#   eng/week.sh STEP...     only these steps; --list prints their names
#   eng/week.sh normal_hour an hour of releases and drains, in which no alert may fire; this step is not part of the week
#   --keep                  after an error, the cluster runs until you press Ctrl-C
#   --no-compile            uses the programs of the last build
#
# In planned steps, no request fails. After a machine dies, requests to the other machines fail for at most 20 s.
set -uo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cd "$root" || exit 1
. "$root/eng/need.sh"
week=(upgrade release bad_image drain restart kill slow_engine full_disk wrong_clock reboot lost_disk expired_certificate restore new_machines)
short=(release drain slow_engine reboot lost_disk)
steps=() machines=6 all=yes executor=docker keep=no compile=yes
for argument in "$@"; do
  case "$argument" in
    -h | --help) help_if_requested "$argument" ;;
    --list) printf '%s\n' "${week[@]}"; exit 0 ;;
    --short) steps=("${short[@]}") machines=4 all=no ;;
    --keep) keep=yes ;;
    --no-compile) compile=no ;;
    *)
      [[ " ${week[*]} normal_hour " == *" $argument "* ]] || { echo "Error: unknown step '$argument'. The steps are: ${week[*]}." >&2; exit 2; }
      steps+=("$argument") ;;
  esac
done
[ ${#steps[@]} -gt 0 ] || steps=("${week[@]}")
[ "$(id -u)" = 0 ] || { echo "Error: only root can create network namespaces. Run this script with sudo." >&2; exit 1; }
. "$root/eng/docker.sh"
need_engine && need nftables nft faketime faketime && need_prometheus || exit 1
if [ -z "${SWARM_OWN_NETWORK:-}" ]; then
  [ $compile = no ] || { ./run.sh --build && build_with_dotnet benchmarks/LoadClients; } || exit 1
  [[ " ${steps[*]} " != *" upgrade "* ]] || "$root/eng/previous-build.sh" >/dev/null || exit 1
fi
web_server "$root"
own_network "$@"
. "$root/eng/tour.sh"
ports=(30000 30001 30002)
grace=${SWARM_WEEK_GRACE:-20} # how long requests may fail after a machine died, in seconds
clock=+0

leave() {
  [ -z "${loader:-}" ] || kill -TERM "$loader" "$prometheus" 2>/dev/null
  stop_engines
}

# ---- machines

engine_folder() { local socket; socket=$(engine_of "$1"); dirname "${socket#unix://}"; }

# on_machine MACHINE COMMAND...: runs a command on a machine, with its processes, files in memory and network.
on_machine() { nsenter --target "$(cat "$(engine_folder "$1")/holder.pid")" --mount --uts --ipc --net --pid "${@:2}"; }

# swarmd of another time or version: clock changes the time of new nodes, and program-MACHINE contains the path of another program.
# start_swarmd MACHINE [ARGUMENT...]: starts the node of a machine with the options of its file, as the Debian package does.
start_swarmd() {
  local program="$swarmd --keep-tasks"
  [ ! -e "$state/program-$1" ] || program=$(cat "$state/program-$1")
  [ "$clock" = +0 ] || program="faketime -m -f $clock $program"
  # shellcheck disable=SC2086 # The variable contains the program and its first arguments.
  on_machine "$1" $program "@$state/options-$1" "${@:2}" >>"$state/node-$1.log" 2>&1 &
  pids[$1 - 1]=$!
}

# stop_swarmd MACHINE [SIGNAL]: ends the node of a machine. Its tasks continue.
stop_swarmd() {
  local pid=${pids[$1 - 1]}
  pids[$1 - 1]=
  on_machine "$1" pkill "-${2:-TERM}" -x swarmd
  { wait "$pid"; } 2>/dev/null
}

# power_off MACHINE: ends everything on a machine at once. Only its disks remain.
power_off() {
  local pid=${pids[$1 - 1]}
  pids[$1 - 1]=
  engine_command "$1" reset || die "machine $1 did not stop"
  { wait "$pid"; } 2>/dev/null
}

start_engine() { engine_command "$1" start || die "the engine of machine $1 did not start"; }

# replace_disk MACHINE: gives a machine without power an empty disk. An engine without images gets them from a registry; here, the image is imported.
replace_disk() {
  rm -rf "$state/disk-$1" "$(engine_folder "$1")/data/"*
  start_engine "$1"
  rm -rf "$state/image"
  engine_image "$(engine_of "$1")" swarm-test latest "$state/image" || die "machine $1 has no image"
}

# ask MACHINE: the next commands of swarmctl ask this manager.
ask() { export SWARM_SOCKET=$state/manager-$1.sock; }

# configure MACHINE: writes the options of a node. With the addresses of all managers, a machine that lost its disk joins again.
configure() {
  local token=$worker_token managers=$network.1:4242,$network.2:4242,$network.3:4242
  [ "$1" -gt 3 ] || token=$manager_token
  {
    printf '%s\n' "--state-dir $state/disk-$1" "--hostname node-$1" "--engine-addr $(engine_of "$1")" "--listen-control-api $state/manager-$1.sock" \
      "--listen-remote-api $network.$1:4242" "--listen-metrics $network.$1:9323"
    # The previous version needs only one manager, and its first node has no token.
    if [ ! -e "$state/program-$1" ]; then echo --no-new-cluster; else managers=$network.1:4242; fi
    [ -z "$token" ] || { [ -e "$state/program-$1" ] && [ "$1" = 1 ]; } || printf '%s\n' "--join-addr $managers" "--join-token $token"
  } >"$state/options-$1"
}

# create_cluster FIRST: creates a cluster on one machine, and lets all others join.
create_cluster() {
  local n
  manager_token='' worker_token=''
  configure "$1"
  [ -e "$state/program-$1" ] || on_machine "$1" "$swarmd" init "@$state/options-$1" >>"$state/node-$1.log" 2>&1 || die "the cluster was not created"
  start_swarmd "$1"
  ask "$1"
  eventually "the manager responds" responds
  manager_token=$(ctl cluster inspect default | token_of Manager)
  worker_token=$(ctl cluster inspect default | token_of Worker)
  for n in $(seq "$machines"); do
    configure "$n"
    [ "$n" = "$1" ] || start_swarmd "$n"
  done
  eventually "all nodes are READY" nodes_ready "$machines"
}

# ---- checks

now() { echo "${EPOCHREALTIME/,/.}"; }
tasks() { ctl task ls | awk '$3 == "RUNNING" && $4 == "RUNNING" { print $1, $2, $NF }'; }
all_run() { ctl service ls | awk 'NR > 2 { split($4, of, "/"); n++; if (of[1] != of[2]) missing++ } END { exit !(n == 10 && !missing) }'; }
responds_on() { curl -sf --max-time 10 -o /dev/null "http://$network.$1:$2/"; }

# begin TITLE: starts a step. It remembers the running tasks.
begin() {
  say "$1"
  step=$1 began=$(now) died=
  tasks | sort >"$state/before"
}

# check [MACHINE...] [SERVICE...]: checks everything at the end of a step. The arguments are the machines and services that the step touched.
check() {
  local n port touched=" $* " task node ready since bad
  eventually "all services run after: $step" all_run
  for n in $(seq "$machines"); do
    for port in "${ports[@]}"; do eventually "port $port responds on machine $n after: $step" responds_on "$n" "$port"; done
  done
  ready=$(now)
  tasks | sort >"$state/after"
  while read -r _ task node; do
    [[ $touched == *" ${node#node-} "* || $touched == *" ${task%%.*} "* ]] || die "$step: the task $task on $node has restarted. The step did not touch it"
  done < <(comm -23 "$state/before" "$state/after")

  # The machines that the step touched may reject requests until they are back.
  for n in $(seq "$machines"); do
    since=$began
    [ -z "$died" ] || since=$(awk -v died="$died" -v grace="$grace" 'BEGIN { printf "%.3f", died + grace }')
    [[ -z $died || $touched != *" $n "* ]] || since=$ready
    bad=$(awk -v since="$since" -v server="$network.$n:" '$1 > since && index($2, server) == 1' "$state/failures")
    [ -z "$bad" ] || { printf '%s\n' "$bad" | head -n 20 >&2; die "$step: $(wc -l <<<"$bad") requests to machine $n failed"; }
  done
  # After a fault, an alert is correct. The number of elections is that of the last hour.
  [ -z "$died" ] || faults=yes
  [ -n "$died" ] || ! grep -o '"alertname":"[A-Za-z]*"[^}]*}[^}]*}[^}]*"firing"' <<<"$(curl -s http://127.0.0.1:9090/api/v1/alerts)" |
    { [ -z "${faults:-}" ] && cat || grep -v SwarmLeaderChangesOften; } || die "$step: there is an alert, although everything works"
  printf '   %.0f s, %d failed requests\n' "$(awk -v a="$began" -v b="$ready" 'BEGIN { print b - a }')" \
    "$(awk -v since="$began" '$1 > since' "$state/failures" | wc -l)"
}

# ---- steps

# back MACHINE: waits until the node of a machine works again.
back() { eventually "node-$1 is back" is_ready "$1"; }
has_no_task() { ! ctl task ls | grep -w "node-$1"; }
is_renewed() { # MACHINE: its certificate is valid in 120 days
  local last
  last=$(grep -o "renewed the certificate .*" "$state/node-$1.log" | tail -n 1)
  [[ "${last##*valid until }" > "$(date -d +120days +%F)" ]]
}
is_ready() { ctl node ls | grep -E " node-$1 .* READY "; }

step_upgrade() {
  local n
  # The previous version does not announce a restart. So the managers must wait longer for the nodes.
  ctl cluster update default --heartbeatperiod 20s || die "the cluster was not updated"
  for n in $(seq "$machines"); do
    begin "Upgrade machine $n"
    # The previous version ends its tasks if it does not end at once.
    stop_swarmd "$n" KILL
    rm -f "$state/program-$n"
    configure "$n"
    start_swarmd "$n"
    back "$n"
    check
  done
  ctl cluster update default --heartbeatperiod 5s || die "the cluster was not updated"
}

step_release() {
  begin "Release a new version of the page"
  attend service update shop_web --env-add "VERSION=$((version += 1))" --wait --wait-timeout "${limit}s" || die "the release failed"
  check shop_web
}

step_bad_image() {
  begin "Release an image that does not exist"
  ! attend service update shop_web --image localhost:1/missing:1 --no-resolve-image --wait --wait-timeout "${limit}s" ||
    die "the release of a missing image succeeded"
  check shop_web
}

step_drain() {
  local n=$((machines - 1)) # the database can run only on the last machine
  begin "Drain machine $n"
  ctl node drain "node-$n" || die "node-$n was not drained"
  eventually "node-$n has no task" has_no_task "$n"
  check "$n"
  begin "Activate machine $n"
  ctl node activate "node-$n" || die "node-$n was not activated"
  check "$n"
}

step_normal_hour() {
  local start=$SECONDS fired
  while [ $((SECONDS - start)) -lt 3600 ]; do
    step_release
    sleep 120
    step_drain
    sleep 120
  done
  # The checks of the steps miss an alert that ends before them.
  fired=$(curl -sf http://127.0.0.1:9090/api/v1/query --data-urlencode "query=last_over_time(ALERTS{alertstate='firing'}[$((SECONDS - start))s])")
  [[ $fired == *'"result":[]'* ]] || die "an alert fired during normal work: $fired"
  say "No alert fired in $(((SECONDS - start) / 60)) minutes"
}

step_restart() {
  local n
  for n in $(seq "$machines"); do
    begin "Restart swarmd on machine $n"
    stop_swarmd "$n"
    start_swarmd "$n"
    back "$n"
    check
  done
}

step_kill() {
  local n
  for n in 1 "$machines"; do
    begin "Kill swarmd on machine $n, and start it after a minute"
    died=$(now)
    stop_swarmd "$n" KILL
    ask $((n % 3 + 1))
    sleep 60
    start_swarmd "$n"
    back "$n"
    check "$n"
  done
}

step_slow_engine() {
  begin "Restart swarmd on machine $machines while its engine does not respond"
  engine_command "$machines" pause || die "the engine was not paused"
  stop_swarmd "$machines"
  start_swarmd "$machines"
  sleep 40
  engine_command "$machines" resume || die "the engine was not resumed"
  back "$machines"
  check
}

step_full_disk() {
  begin "Fill the disk of machine $machines"
  stop_swarmd "$machines"
  on_machine "$machines" sh -c "cp -a '$state/disk-$machines' /run/copy && mount -t tmpfs -o size=32m tmpfs '$state/disk-$machines' &&
    cp -a /run/copy/. '$state/disk-$machines' && rm -r /run/copy" || die "the small disk was not created"
  start_swarmd "$machines"
  back "$machines"
  on_machine "$machines" sh -c "cat /dev/zero >'$state/disk-$machines/full' 2>/dev/null"
  attend service update shop_cart --env-add "VERSION=$((version += 1))" --wait --wait-timeout "${limit}s" || die "the release failed"
  on_machine "$machines" rm "$state/disk-$machines/full"
  back "$machines"
  check shop_cart
}

step_wrong_clock() {
  local n clock
  for n in 1 "$machines"; do
    for clock in +1h -1h; do
      begin "The clock of machine $n is wrong by $clock"
      stop_swarmd "$n"
      start_swarmd "$n"
      back "$n"
      check
    done
    clock=+0
    stop_swarmd "$n"
    start_swarmd "$n"
    back "$n"
  done
}

# start_machine MACHINE ORDER: starts a machine without power.
start_machine() {
  case "$2" in
    engine-first) start_engine "$1"; start_swarmd "$1" ;;
    swarmd-first) start_swarmd "$1"; sleep 5; start_engine "$1" ;;
    together) start_swarmd "$1"; start_engine "$1" ;;
  esac
}

step_reboot() {
  local n order last=3
  for order in engine-first swarmd-first together; do
    [ $all = no ] || last=$machines
    for n in $(seq "$last"); do
      # The short form restarts each machine in one order.
      [ $all = yes ] || [ "$order" = "$(sed -n "${n}p" <<<$'engine-first\nswarmd-first\ntogether')" ] || continue
      begin "Machine $n loses its power, and starts again ($order)"
      ask $((n % 3 + 1))
      died=$(now)
      power_off "$n"
      start_machine "$n" "$order"
      back "$n"
      check "$n"
    done
  done
}

step_lost_disk() {
  local n first=1
  [ $all = yes ] || first=3
  for n in $(seq $first 3); do
    begin "Machine $n loses its disk"
    ask $((n % 3 + 1))
    died=$(now)
    power_off "$n"
    replace_disk "$n"
    start_swarmd "$n"
    back "$n"
    check "$n"
  done
}

step_expired_certificate() {
  local n
  begin "The certificate of machine $machines expires while it is off"
  died=$(now)
  stop_swarmd "$machines"
  for clock in +75d +100d; do
    for n in $(seq $((machines - 1))); do
      stop_swarmd "$n"
      start_swarmd "$n"
      back "$n"
    done
    # A manager with the old time can still have signed a certificate. The node then renews it again.
    for n in $(seq $((machines - 1))); do eventually "node-$n has a certificate for the next weeks" is_renewed "$n"; done
  done
  start_swarmd "$machines"
  back "$machines"
  check "$machines"
}

# restore_cluster PREPARE: all managers are lost. PREPARE MACHINE changes each machine before it starts again.
restore_cluster() {
  local n
  rm -f "$state/backup"
  ctl backup "$state/backup" || die "there is no backup"
  died=$(now)
  for n in $(seq "$machines"); do "$1" "$n"; done
  create_cluster 2
  ctl restore "$state/backup" || die "the backup was not restored"
  ctl node update "node-$machines" --label-add disk=fast || die "the label was not set"
  check $(seq "$machines")
}

delete_state() { stop_swarmd "$1" KILL; rm -rf "$state/disk-$1"; }
new_machine() { power_off "$1"; replace_disk "$1"; }
step_restore() { begin "Restore the cluster on the same machines"; restore_cluster delete_state; }
step_new_machines() { begin "Restore the cluster on new machines"; restore_cluster new_machine; }

# ---- the week

say "Start $machines machines, each with its own Docker Engine"
start_engines "$machines" --machine
if [[ " ${steps[*]} " == *" upgrade "* ]]; then
  previous=$("$root/eng/previous-build.sh") || die "the previous version does not build"
  for n in $(seq "$machines"); do echo "$previous" >"$state/program-$n"; done
fi
create_cluster 1
ctl node ls
ctl node update "node-$machines" --label-add disk=fast || die "the label was not set"

say "Deploy the shop"
version=0
cat >"$state/shop.yml" <<'TEXT'
x-page: &page
  image: swarm-test:latest
  command: web
  environment: { STOP_DELAY: "1" }
  healthcheck: { test: "wget -q -O /dev/null http://127.0.0.1/", interval: 5s, timeout: 30s }
x-idle: &idle
  image: swarm-test:latest
  networks: [back]
services:
  web:
    <<: *page
    ports: ["30000:80"]
    networks: [front, back]
    deploy: { replicas: 4, update_config: { order: start-first, failure_action: rollback } }
  api:
    <<: *page
    ports: ["30001:80"]
    networks: [front, back]
    deploy: { replicas: 3, update_config: { order: start-first } }
  admin:
    <<: *page
    ports: ["30002:80"]
    deploy: { replicas: 2, update_config: { order: start-first } }
  cart: { <<: *idle, deploy: { replicas: 2 } }
  search: { <<: *idle, deploy: { replicas: 2, resources: { reservations: { memory: 32M } } } }
  cache: *idle
  mailer: { <<: *idle, secrets: [password] }
  payment: { <<: *idle, configs: [rates] }
  monitor: { <<: *idle, deploy: { mode: global } }
  database:
    <<: *idle
    volumes: ["orders:/data"]
    deploy: { placement: { constraints: [node.labels.disk == fast] } }
networks: { front: {}, back: {} }
volumes: { orders: {} }
secrets: { password: { file: ./password } }
configs: { rates: { file: ./rates } }
TEXT
echo secret >"$state/password"
echo 1.95583 >"$state/rates"
attend stack deploy --compose-file "$state/shop.yml" --resolve-image never --wait --wait-timeout "${limit}s" shop || die "the shop was not deployed"
ctl service ls

: >"$state/failures"
servers=()
for port in "${ports[@]}"; do
  for n in $(seq "$machines"); do
    eventually "port $port responds on machine $n" responds_on "$n" "$port"
    servers+=("$network.$n:$port")
  done
done
SWARM_MESH_LIMIT=10 SWARM_MESH_LOG=$state/failures "$root/artifacts/bin/LoadClients/release/LoadClients" mesh "${SWARM_WEEK_RATE:-20}" "${servers[@]}" >"$state/load" 2>&1 &
loader=$!
eventually "the first request gets its page" grep -q running "$state/load"

# The alerts of docs/observability.md watch the shop.
cat >"$state/prometheus.yml" <<TEXT
rule_files: ["$root/docs/prometheus-alerts.yml"]
global: { scrape_interval: 5s, evaluation_interval: 5s }
scrape_configs:
  - job_name: swarm
    static_configs: [{ targets: [$(seq -s , -f "'$network.%g:9323'" "$machines")] }]
TEXT
program=$(command -v prometheus || echo "$root/artifacts/tools/prometheus/usr/bin/prometheus")
"$program" --config.file="$state/prometheus.yml" --storage.tsdb.path="$state/prometheus" --web.listen-address=127.0.0.1:9090 >"$state/prometheus.log" 2>&1 &
prometheus=$!

for name in "${steps[@]}"; do "step_$name"; done
kill -TERM "$loader" "$prometheus"
wait "$loader" "$prometheus"
loader=
sed -n 's/^\([0-9]* requests.*\)/   \1/p' "$state/load"
say "All steps succeeded. Stopping the cluster"
