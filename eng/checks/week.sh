#!/usr/bin/env bash
# A week in the life of an operator: three managers and three workers, each with its own Docker Engine, run a shop with PostgreSQL and HTTPS
# under constant load. After each step, all services must be running, all ports and gateways must respond, the database must have all its
# rows, and no task may have restarted on a machine that the step did not touch. Requires root. Concurrent runs are supported.
#
#   eng/checks/week.sh             all steps
#   eng/checks/week.sh --short     a subset of the steps on four machines, as run by ./test.sh --all OperatorsWeek
#   eng/checks/week.sh STEP...     only these steps; --list prints their names
#   eng/checks/week.sh normal_hour an hour of releases and drains, during which no alert may fire; not run by default
#   eng/checks/week.sh cut_off     a gateway is partitioned from all other nodes, then restarts; not run by default
#   --keep                  after an error, keeps the cluster running until you press Ctrl-C
#   --no-compile            uses the binaries from the last build
#
# No request may fail during planned maintenance. After a machine dies, requests to the other machines may fail for at most 20 s.
set -uo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
cd "$root" || exit 1
. "$root/eng/lib/need.sh"
week=(upgrade release canary bad_image bad_release_at_zero drain database_crash upgrade_gateways restart kill slow_engine full_disk wrong_clock reboot
  lost_disk expired_certificate restore new_machines)
short=(release canary drain upgrade_gateways slow_engine reboot lost_disk)
steps=() machines=6 all=yes executor=docker keep=no compile=yes
for argument in "$@"; do
  case "$argument" in
    -h | --help) help_if_requested "$argument" ;;
    --list) printf '%s\n' "${week[@]}"; exit 0 ;;
    --short) steps=("${short[@]}") machines=4 all=no ;;
    --keep) keep=yes ;;
    --no-compile) compile=no ;;
    *)
      [[ " ${week[*]} normal_hour cut_off " == *" $argument "* ]] || { echo "Error: unknown step '$argument'. The steps are: ${week[*]}." >&2; exit 2; }
      steps+=("$argument") ;;
  esac
done
[ ${#steps[@]} -gt 0 ] || steps=("${week[@]}")
[[ " ${steps[*]:1} " != *" upgrade "* ]] || { echo "Error: upgrade must be the first step." >&2; exit 2; }
[ "$(id -u)" = 0 ] || { echo "Error: only root can create network namespaces. Run this script with sudo." >&2; exit 1; }
. "$root/eng/lib/docker.sh"
# The shop's health checks have a start interval, which Debian's engine does not support.
need_engine && need_current_docker && need nftables nft faketime faketime openssl openssl python3 /usr/bin/python3 && need_server prometheus || exit 1
if [ -z "${SWARM_OWN_NETWORK:-}" ]; then
  mkdir -p artifacts
  exec 9>artifacts/week.lock
  flock 9
  {
    if [ $compile = yes ]; then
      ./run.sh --build && build_with_dotnet benchmarks/Load || exit 1
    else
      ./run.sh --build --no-compile || exit 1 # creates the bin folder
    fi
    [ "${steps[0]}" != upgrade ] || "$root/eng/labs/previous-build.sh" >/dev/null || exit 1
    web_server "$root"
  } 9>&-
  exec 9>&-
fi
own_network "$@"
. "$root/eng/lib/tour.sh"
ports=(30000 30001 30002)
grace=${SWARM_WEEK_GRACE:-20} # how long requests may fail after a machine dies, in seconds
rate=${SWARM_WEEK_RATE:-20}   # requests per second to the published ports. The gateways get half as many
gateways=(1 2 "$machines")
clock=+0 services=10 rows=0 has_site=no loaders=()

leave() {
  kill -TERM "${loaders[@]}" ${prometheus:+"$prometheus"} 2>/dev/null
  stop_engines
}

# ---- machines

engine_folder() { local socket; socket=$(engine_of "$1"); dirname "${socket#unix://}"; }

# on_machine MACHINE COMMAND...: runs a command in a machine's namespaces, with access to its processes, tmpfs mounts and network.
on_machine() { nsenter --target "$(cat "$(engine_folder "$1")/holder.pid")" --mount --uts --ipc --net --pid "${@:2}"; }

is_gateway() { [[ " ${gateways[*]} " == *" $1 "* ]]; }

# load_postgres MACHINE...: the first call builds the image, which requires the host network.
load_postgres() {
  local n endpoints=()
  for n in "$@"; do endpoints+=("$(engine_of "$n")"); done
  nsenter --net=/proc/self/fd/5 "$root/eng/labs/images.sh" --only postgres "${endpoints[@]}" || die "failed to load the PostgreSQL image on machines $*"
}

# To fake the time for newly started nodes, set $clock. To run another swarmd version, write its path to the program-MACHINE file.
# start_swarmd MACHINE [ARGUMENT...]: starts a machine's node from its options file, as the Debian package does.
start_swarmd() {
  local program="$swarmd --keep-tasks"
  ! is_gateway "$1" || program="$root/eng/labs/fd-store.py $program --gateway"
  [ ! -e "$state/program-$1" ] || program=$(cat "$state/program-$1")
  # Without these two variables, every timed wait returns immediately and the node saturates all CPUs.
  [ "$clock" = +0 ] || program="env FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 faketime -m -f $clock $program"
  # shellcheck disable=SC2086 # The variable contains the program and its first arguments.
  on_machine "$1" $program "@$state/options-$1" "${@:2}" >>"$state/node-$1.log" 2>&1 &
  pids[$1 - 1]=$!
}

# stop_swarmd MACHINE [SIGNAL]: stops a machine's node. Its tasks keep running.
stop_swarmd() {
  local pid=${pids[$1 - 1]}
  pids[$1 - 1]=
  on_machine "$1" pkill "-${2:-TERM}" -x swarmd
  { wait "$pid"; } 2>/dev/null
}

# power_off MACHINE: kills everything on a machine at once. Only its disks survive.
power_off() {
  local pid=${pids[$1 - 1]}
  pids[$1 - 1]=
  engine_command "$1" reset || die "machine $1 did not stop"
  { wait "$pid"; } 2>/dev/null
}

start_engine() { engine_command "$1" start || die "the engine on machine $1 did not start"; }

# replace_disk MACHINE: gives a powered-off machine an empty disk. Importing the image stands in for a registry pull.
replace_disk() {
  rm -rf "$state/disk-$1" "$(engine_folder "$1")/data/"*
  start_engine "$1"
  rm -rf "$state/image"
  engine_image "$(engine_of "$1")" swarm-test latest "$state/image" || die "failed to load the image on machine $1"
}

# ask MACHINE: points subsequent swarmctl commands at this manager.
ask() { export SWARM_SOCKET=$state/manager-$1.sock; }

# configure MACHINE: writes a node's options file. It lists every manager, so that a machine can rejoin after losing its disk.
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

# create_cluster FIRST: creates a cluster on one machine and joins the others to it.
create_cluster() {
  local n
  manager_token='' worker_token=''
  configure "$1"
  [ -e "$state/program-$1" ] || on_machine "$1" "$swarmd" init "@$state/options-$1" >>"$state/node-$1.log" 2>&1 || die "failed to create the cluster"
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
all_run() { # [EXCEPT]
  ctl service ls | awk 'NR > 2 { split($4, of, "/"); n++; if (of[1] != of[2] && $2 != except) missing++ } END { exit !(n == want && !missing) }' want="$services" except="${1:-}"
}
responds_on() { curl -sf --max-time 10 -o /dev/null "http://$network.$1:$2/"; }
machines_of() { tasks | awk -v service="$1." 'index($2, service) == 1 { print substr($3, 6) }'; }
has_stopped() { ctl service ls | grep -E " $1 .* 0/[0-9]"; }

# visit MACHINE URL [ARGUMENT...]: requests a page over HTTPS through a machine's gateway.
visit() { curl -sSf --max-time 70 -o /dev/null --noproxy '*' --cacert "$state/site.crt" --connect-to "::$network.$1:" "https://$2" "${@:3}"; }

# in_database PROGRAM [ARGUMENT...]: runs a PostgreSQL client in the database container, on the machine where the last check found it.
in_database() {
  docker -H "$(engine_of "$database")" exec -i -e PGPASSWORD=secret "$(container_of "$database" shop_database)" "$1" -h 127.0.0.1 "${@:2}"
}
sql() { in_database psql -qAt -v ON_ERROR_STOP=1; }
database_responds() { database=$(machines_of shop_database) && sql <<<'select 1'; }

# count_rows: adds ten rows and checks that the rows from all earlier steps are still there.
count_rows() {
  local found
  eventually "the database responds after: $step" database_responds
  found=$(sql <<<"insert into orders select generate_series($rows + 1, $rows + 10); select count(*) from orders")
  [ "$found" = $((rows += 10)) ] || die "$step: the database on machine $database has ${found:-no} rows instead of $rows"
}

# check_requests: rechecks every period in which no request may fail, because an unanswered request times out long after its step.
check_requests() {
  local bad
  bad=$(awk 'NR == FNR { from[NR] = $1; to[NR] = $2; server[NR] = $3; sub(/^[^ ]* [^ ]* [^ ]* /, ""); title[NR] = $0; next }
    { for (i in from) if ($1 > from[i] && $1 < to[i] && $2 == server[i]) print title[i] ": " $0 }' "$state/periods" "$state"/failures-*)
  [ -z "$bad" ] || { head -n 20 <<<"$bad" >&2; die "$(wc -l <<<"$bad") requests failed"; }
}

# start_load NAME RATE IP:PORT...
start_load() {
  # The client may be slow to start, so clear any "running" line left by the previous one.
  : >"$state/load-$1"
  SWARM_MESH_LOG=$state/failures-$1 "$root/artifacts/bin/Load/release/Load" mesh "${@:2}" >"$state/load-$1" 2>&1 &
  loaders+=($!)
  eventually "the first request succeeds" grep -q running "$state/load-$1"
}

# begin TITLE: starts a step and records which tasks are running.
begin() {
  say "$1"
  step=$1 began=$(now) died=
  tasks | sort >"$state/before"
}

# check [MACHINE...] [SERVICE...]: checks everything after a step. The arguments are the machines and services that the step touched.
check() {
  # The report service scales to zero on its own.
  local n port touched=" $* site_report " task node ready since until
  eventually "all services are running after: $step" all_run
  for n in $(seq "$machines"); do
    for port in "${ports[@]}"; do eventually "port $port responds on machine $n after: $step" responds_on "$n" "$port"; done
    [ $has_site = no ] || ! is_gateway "$n" || eventually "the gateway on machine $n responds after: $step" visit "$n" www.shop.example --max-time 10
  done
  ready=$(now)
  tasks | sort >"$state/after"
  while read -r _ task node; do
    [[ $touched == *" ${node#node-} "* || $touched == *" ${task%%.*} "* ]] || die "$step: task $task on $node restarted even though the step should not affect it"
  done < <(comm -23 "$state/before" "$state/after")
  until=$(now)
  count_rows

  # The machines that the step touched may reject requests until they are back.
  for n in $(seq "$machines"); do
    since=$began
    [ -z "$died" ] || since=$(awk -v died="$died" -v grace="$grace" 'BEGIN { printf "%.3f", died + grace }')
    [[ -z $died || $touched != *" $n "* ]] || since=$ready
    for port in "${ports[@]}" 443; do echo "$since $until $network.$n:$port $step" >>"$state/periods"; done
  done
  check_requests
  # Alerts are expected after a fault. The election alert lingers, because it counts elections over the last hour.
  [ -z "$died" ] || faults=yes
  [ -n "$died" ] || ! grep -o '"alertname":"[A-Za-z]*"[^}]*}[^}]*}[^}]*"firing"' <<<"$(curl -s http://127.0.0.1:9090/api/v1/alerts)" |
    { [ -z "${faults:-}" ] && cat || grep -v SwarmLeaderChangesOften; } || die "$step: an alert is firing even though the cluster is healthy"
  printf '   %.0f s, %d failed requests, %d rows on machine %d\n' "$(awk -v a="$began" -v b="$ready" 'BEGIN { print b - a }')" \
    "$(awk -v since="$began" '$1 > since' "$state"/failures-* | wc -l)" "$rows" "$database"
}

# ---- steps

# back MACHINE: waits until a machine's node is READY again.
back() { eventually "node-$1 is back" is_ready "$1"; }
has_no_task() { ! tasks | grep " node-$1$"; }
has_no_old_task() { # MACHINE: none of its tasks from before this step is still reported as running
  local running
  running=$(ctl task ls --all | awk '$4 == "RUNNING" { print $1 }') &&
    ! awk -v node="node-$1" '$3 == node { print $1 }' "$state/before" | grep -Fx "$running"
}
is_renewed() { # MACHINE: its certificate will still be valid in 120 days
  local last
  last=$(grep -o "renewed the node certificate.*" "$state/node-$1.log" | tail -n 1)
  [[ "${last##*valid until }" > "$(date -d +120days +%F)" ]]
}
is_ready() { ctl node ls | grep -E " node-$1 .* READY "; }
is_down() { ctl node ls | grep -E " node-$1 .* DOWN "; }
has_passed() { [ "$EPOCHSECONDS" -gt "$1" ]; }
allow_gateway() { ctl node update "node-$machines" --label-add swarm.gateway=true || die "failed to set the label"; }
update() { attend service update "$@" --wait --wait-timeout "${limit}s"; }

# The previous version has no gateways, so the site is a separate stack that is deployed after the upgrade.
publish_site() {
  local n servers=()
  say "Publish the site with HTTPS"
  allow_gateway
  # The certificate must be valid at every clock offset that the steps use.
  faketime -f -1d openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 999 -subj /CN=shop \
    -addext 'subjectAltName=DNS:*.shop.example' -keyout "$state/site.pem" -out "$state/site.crt" 2>/dev/null &&
    cat "$state/site.crt" >>"$state/site.pem" && ctl secret create site "$state/site.pem" || die "failed to store the site's certificate"
  cat >"$state/site.yml" <<'TEXT'
x-page: &page
  image: swarm-test:latest
  command: web
  environment: { STOP_DELAY: "2", CLIENT_PAGE: "yes" }
  healthcheck: { test: "wget -q -O /dev/null http://127.0.0.1/", interval: 30s, timeout: 30s, start_period: 5m, start_interval: 1s }
services:
  www:
    <<: *page
    deploy:
      replicas: 4
      update_config: { order: start-first, parallelism: 2 }
      rollback_config: { order: start-first }
      labels: { swarm.gateway.host: www.shop.example, swarm.gateway.certificate: site }
  report:
    <<: *page
    deploy:
      update_config: { failure_action: rollback }
      labels:
        swarm.gateway.host: report.shop.example
        swarm.gateway.certificate: site
        swarm.scale.replicas: 0..1
        swarm.scale.on: connections=10
        swarm.scale.window: 5s
TEXT
  attend stack deploy --compose-file "$state/site.yml" --resolve-image never --wait --wait-timeout "${limit}s" site || die "failed to deploy the site"
  services=12 has_site=yes
  for n in "${gateways[@]}"; do
    eventually "the gateway on machine $n responds" visit "$n" www.shop.example
    servers+=("$network.$n:443")
  done
  # Requests queue up while swarmd restarts.
  SSL_CERT_FILE=$state/site.crt SWARM_MESH_HTTPS=www.shop.example SWARM_MESH_LIMIT=30 start_load https $((rate / 2)) "${servers[@]}"
}

step_upgrade() {
  local n
  # The previous version does not announce restarts, so the managers need a longer heartbeat timeout.
  ctl cluster update default --heartbeatperiod 20s || die "failed to update the cluster"
  for n in $(seq "$machines"); do
    begin "Upgrade machine $n"
    # The previous version stops its tasks during a graceful shutdown, so kill it.
    stop_swarmd "$n" KILL
    rm -f "$state/program-$n"
    configure "$n"
    start_swarmd "$n"
    back "$n"
    check
  done
  ctl cluster update default --heartbeatperiod 5s || die "failed to update the cluster"
  publish_site
}

step_release() {
  begin "Release a new version of the page"
  update shop_web --env-add "VERSION=$((version += 1))" || die "the release failed"
  check shop_web
}

step_bad_image() {
  begin "Release an image that does not exist"
  ! update shop_web --image localhost:1/missing:1 --no-resolve-image || die "the release of a missing image succeeded"
  check shop_web
}

# has_new_containers COUNT: checks that the engines are running exactly COUNT site containers with the latest version.
has_new_containers() {
  local n
  [ "$(for n in $(seq "$machines"); do docker -H "$(engine_of "$n")" ps -q --filter "label=version=$version"; done | wc -l)" = "$1" ]
}

release_canary() {
  begin "Release a canary of the site"
  update site_www --update-canary 1 --container-label-add "version=$((version += 1))" || die "the canary failed"
  check site_www
  has_new_containers 1 || die "the update did not pause with exactly one canary"
}

step_canary() {
  release_canary
  begin "Roll the canary back"
  attend service rollback site_www --wait --wait-timeout "${limit}s" || die "the rollback failed"
  eventually "the canary has stopped" has_new_containers 0
  check site_www
  release_canary
  begin "Promote the canary"
  attend service promote site_www --wait || die "the promotion failed"
  has_new_containers 4 || die "some replicas do not have the promoted version"
  update site_www --update-canary 0 || die "failed to disable canaries"
  check site_www
}

is_at_zero() { ctl service ls | grep -E " site_report .* 0/0"; }

step_bad_release_at_zero() {
  begin "Release a broken report service while it is scaled to zero"
  eventually "the report has scaled to zero" is_at_zero
  ! update site_report --command /bin/false || die "the bad release succeeded"
  visit 1 report.shop.example || die "the first request after the bad release failed"
  check
}

drain() {
  attend node drain "node-$1" --deadline "${limit}s" || die "failed to drain node-$1"
  has_no_task "$1" || die "the drain completed, but node-$1 still has tasks"
}

step_drain() {
  local n
  n=$(machines_of site_www | grep -vx "$database" | sort | tail -n 1)
  begin "Drain machine $n"
  drain "$n"
  check "$n"
  begin "Activate machine $n"
  ctl node activate "node-$n" || die "failed to activate node-$n"
  check "$n"

  n=$database
  begin "Drain and activate machine $n, which hosts the database"
  drain "$n"
  eventually "all other services are running" all_run shop_database
  has_stopped shop_database || die "the database started without its data"
  ctl node activate "node-$n" || die "failed to activate node-$n"
  check "$n"
}

step_database_crash() {
  begin "The database crashes"
  docker -H "$(engine_of "$database")" kill "$(container_of "$database" shop_database)" >/dev/null || die "failed to kill the database"
  eventually "the database responds again" database_responds
  check shop_database
}

# A package upgrade only replaces files and restarts the service. The previous version has no gateway, so this restarts the same binary.
step_upgrade_gateways() {
  local n upload
  for n in "${gateways[@]}"; do
    begin "Upgrade the gateway on machine $n during a slow upload"
    { echo first; sleep 8; echo last; } | visit "$n" www.shop.example/cgi-bin/client -v -X POST -T - 2>"$state/upload-$n" &
    upload=$!
    eventually "the upload has started" grep -q '^> POST' "$state/upload-$n"
    stop_swarmd "$n"
    start_swarmd "$n"
    visit "$n" report.shop.example || die "a request during the restart did not start the report service"
    wait "$upload" || die "the upload failed: $(tail -n 1 "$state/upload-$n")"
    back "$n"
    check
  done
}

step_cut_off() {
  local n
  n=$(machines_of site_www | grep -Fx "$(printf '%s\n' "${gateways[@]}")" | sort | head -n 1)
  [ -n "$n" ] || die "no gateway machine is running one of the site's tasks. Run this step first"
  begin "The gateway on machine $n is cut off from all other nodes and restarts"
  ask $((n % 3 + 1))
  died=$(now)
  on_host "$n" nft "table ip cut { chain in { type filter hook prerouting priority -400; iifname eth0 ip saddr != $network.254 drop; }; }" ||
    die "failed to cut off machine $n"
  eventually "node-$n is down" is_down "$n"
  stop_swarmd "$n"
  start_swarmd "$n"
  for _ in $(seq 100); do visit "$n" www.shop.example || die "the gateway does not use the task on its own machine"; done
  echo "$began $(now) $network.$n:443 $step" >>"$state/periods"
  on_host "$n" nft delete table ip cut
  back "$n"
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
  # The per-step checks miss alerts that have already resolved.
  fired=$(curl -sf http://127.0.0.1:9090/api/v1/query --data-urlencode "query=last_over_time(ALERTS{alertstate='firing'}[$((SECONDS - start))s])")
  [[ $fired == *'"result":[]'* ]] || die "an alert fired during normal operation: $fired"
  say "No alert fired in $(((SECONDS - start) / 60)) minutes"
}

step_restart() {
  local n
  for n in $(seq "$machines"); do
    ! is_gateway "$n" || [[ " ${steps[*]} " != *" upgrade_gateways "* ]] || continue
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
    begin "Kill swarmd on machine $n, and restart it once its node is down"
    died=$(now)
    stop_swarmd "$n" KILL
    ask $((n % 3 + 1))
    eventually "node-$n is down" is_down "$n"
    eventually "the other machines have served requests without it" has_passed $((${died%.*} + grace + 5))
    start_swarmd "$n"
    back "$n"
    check "$n"
  done
}

step_slow_engine() {
  begin "Restart swarmd on machine $machines while its engine is unresponsive"
  engine_command "$machines" pause || die "failed to pause the engine"
  stop_swarmd "$machines"
  start_swarmd "$machines"
  sleep 40
  engine_command "$machines" resume || die "failed to resume the engine"
  back "$machines"
  check
}

step_full_disk() {
  begin "Fill the disk on machine $machines"
  stop_swarmd "$machines"
  on_machine "$machines" sh -c "cp -a '$state/disk-$machines' /run/copy && mount -t tmpfs -o size=32m tmpfs '$state/disk-$machines' &&
    cp -a /run/copy/. '$state/disk-$machines' && rm -r /run/copy" || die "failed to create the small disk"
  start_swarmd "$machines"
  back "$machines"
  on_machine "$machines" sh -c "cat /dev/zero >'$state/disk-$machines/full' 2>/dev/null"
  update shop_cart --env-add "VERSION=$((version += 1))" || die "the release failed"
  on_machine "$machines" rm "$state/disk-$machines/full"
  back "$machines"
  check shop_cart
}

step_wrong_clock() {
  local n clock
  for n in 1 "$machines"; do
    for clock in +1h -1h; do
      begin "The clock on machine $n is off by $clock"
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

# start_machine MACHINE ORDER: boots a powered-off machine.
start_machine() {
  case "$2" in
    engine-first) start_engine "$1"; start_swarmd "$1" ;;
    swarmd-first) start_swarmd "$1"; sleep 5; start_engine "$1" ;;
    together) start_swarmd "$1"; start_engine "$1" ;;
  esac
}

# Each startup order is tested on one manager and one worker.
step_reboot() {
  local n orders=(together engine-first swarmd-first) last=3
  [ $all = no ] || last=$machines
  for n in $(seq "$last"); do
    begin "Machine $n loses power and reboots (${orders[n % 3]})"
    ask $((n % 3 + 1))
    died=$(now)
    power_off "$n"
    start_machine "$n" "${orders[n % 3]}"
    back "$n"
    # A node is READY before its engine responds. Until then, its dead tasks may be reported as running and receive connections.
    eventually "node-$n has reported that its tasks stopped" has_no_old_task "$n"
    check "$n"
  done
}

# The database loses its disk only in new_machines.
step_lost_disk() {
  local n count=3
  [ $all = yes ] || count=1
  for n in $(seq 3 | grep -vx "$database" | tail -n $count); do
    begin "Machine $n loses its disk"
    ask $((n % 3 + 1))
    died=$(now)
    power_off "$n"
    replace_disk "$n"
    load_postgres "$n"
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
    # A manager that was still on the old clock may have signed a certificate, in which case the node renews it again.
    for n in $(seq $((machines - 1))); do eventually "node-$n has renewed its certificate" is_renewed "$n"; done
  done
  start_swarmd "$machines"
  back "$machines"
  check "$machines"
}

# restore_cluster PREPARE: recovers from the loss of all managers. Calls PREPARE MACHINE for each machine before restarting it.
restore_cluster() {
  local n
  rm -f "$state/backup"
  ctl backup --unencrypted "$state/backup" || die "the backup failed"
  died=$(now)
  for n in $(seq "$machines"); do "$1" "$n"; done
  create_cluster 2
  ctl restore "$state/backup" || die "failed to restore the backup"
  allow_gateway
}

delete_state() { stop_swarmd "$1" KILL; rm -rf "$state/disk-$1"; }
new_machine() { power_off "$1"; replace_disk "$1"; load_postgres "$1"; }

step_restore() {
  begin "Restore the cluster on the same machines"
  restore_cluster delete_state
  check $(seq "$machines")
}

step_new_machines() {
  begin "Restore the cluster and the database on new machines"
  in_database pg_dump </dev/null >"$state/dump" || die "failed to dump the database"
  restore_cluster new_machine
  eventually "all other services are running" all_run shop_database
  has_stopped shop_database || die "the database started without its data"
  ctl service forget-data shop_database </dev/null || die "the database is still waiting for its data"
  eventually "the empty database responds" database_responds
  sql <"$state/dump" >/dev/null || die "failed to load the dump"
  check $(seq "$machines")
}

# ---- the week

say "Start $machines machines, each with its own Docker Engine"
start_engines "$machines" --machine
load_postgres $(seq "$machines")
if [ "${steps[0]}" = upgrade ]; then
  previous=$("$root/eng/labs/previous-build.sh") || die "the previous version does not build"
  for n in $(seq "$machines"); do echo "$previous" >"$state/program-$n"; done
fi
create_cluster 1
ctl node ls

say "Deploy the shop"
version=0
cat >"$state/shop.yml" <<'TEXT'
x-page: &page
  image: swarm-test:latest
  command: web
  environment: { STOP_DELAY: "1" }
  healthcheck: { test: "wget -q -O /dev/null http://127.0.0.1/", interval: 30s, timeout: 30s, start_period: 5m, start_interval: 1s }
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
    image: postgres:latest
    environment: { POSTGRES_PASSWORD: secret }
    networks: [back]
    volumes: ["orders:/var/lib/postgresql/data"]
networks: { front: {}, back: {} }
volumes: { orders: {} }
secrets: { password: { file: ./password } }
configs: { rates: { file: ./rates } }
TEXT
echo secret >"$state/password"
echo 1.95583 >"$state/rates"
attend stack deploy --compose-file "$state/shop.yml" --resolve-image never --wait --wait-timeout "${limit}s" shop || die "failed to deploy the shop"
ctl service ls
eventually "the database responds" database_responds
sql <<<'create table orders (id integer primary key)' || die "failed to create the table"

servers=()
for port in "${ports[@]}"; do
  for n in $(seq "$machines"); do
    eventually "port $port responds on machine $n" responds_on "$n" "$port"
    servers+=("$network.$n:$port")
  done
done
SWARM_MESH_LIMIT=10 start_load ports "$rate" "${servers[@]}"
[ "${steps[0]}" = upgrade ] || publish_site

# Monitor the shop with the alerts from docs/guides/monitoring.md.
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
kill -TERM "${loaders[@]}" "$prometheus" || die "a load generator or Prometheus exited early"
wait "${loaders[@]}" "$prometheus"
loaders=() prometheus=
check_requests
for name in ports https; do sed -n "s/^[0-9]* requests/   $name: &/p" "$state/load-$name"; done
say "All steps succeeded in $((SECONDS / 60)) minutes. Stopping the cluster"
