#!/usr/bin/env bash
# Builds nginx, redis and postgres images from Debian packages and loads them into Docker Engines. Use it when no registry is reachable. The
# images accept the same settings as the official ones: /etc/nginx/conf.d, redis-server arguments, and POSTGRES_PASSWORD or
# POSTGRES_PASSWORD_FILE.
# usage: eng/labs/images.sh [--only IMAGE] ENDPOINT...      for example unix:///var/run/docker.sock
set -uo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
. "$root/eng/lib/need.sh"
. "$root/eng/lib/docker.sh"
help_if_requested "$@"
only=
if [ "${1:-}" = --only ]; then
  only=${2:-}
  [[ $only =~ ^(nginx|redis|postgres)$ ]] || { echo "Error: --only must be nginx, redis or postgres." >&2; exit 2; }
  shift 2
fi
[ $# -gt 0 ] || { echo "Error: specify at least one engine endpoint; see --help." >&2; exit 2; }
command -v apt-get >/dev/null 2>&1 || { echo "Error: apt-get is required because the images are built from Debian packages." >&2; exit 1; }
need curl curl || exit 1
[ -x /bin/busybox ] || need busybox-static busybox || exit 1
cache=$root/artifacts/images/$(cksum <"$0" | cut -d' ' -f1) # changing this script invalidates the cached images

# read_packages: reads the dependency graph in a single apt-cache call, because each call takes seconds.
declare -A needs=()
read_packages() {
  local package library
  dependencies=$(apt-cache depends --recurse --no-recommends --no-suggests --no-conflicts --no-breaks --no-replaces --no-enhances nginx redis-server postgresql)
  while read -r package library; do needs[$package]+=" $library"; done < <(
    awk '/^[^ ]/ { package = $1 } $1 ~ /Depends:$/ && $2 ~ /^z?lib/ && $2 !~ /^libllvm/ { print package, $2 }' <<<"$dependencies")
  [ ${#needs[@]} -gt 0 ]
}

# libraries PACKAGE...: prints the library packages that these packages depend on, directly or transitively.
libraries() {
  local next=("$@") package library
  declare -A seen=()
  while [ ${#next[@]} -gt 0 ]; do
    package=${next[0]} next=("${next[@]:1}")
    for library in ${needs[$package]:-}; do
      [ -n "${seen[$library]:-}" ] || { seen[$library]=yes && next+=("$library"); }
    done
  done
  printf '%s\n' "${!seen[@]}"
}

# unpack DIRECTORY PACKAGE...: extracts packages and their libraries without installing them.
unpack() {
  local files=$1 debs package part
  shift
  mkdir -p "$files"/usr/{bin,sbin,lib,lib64} "$files"/{etc,proc,run,tmp,var} && chmod 1777 "$files/tmp" "$files/run" || return 1
  for part in bin sbin lib lib64; do ln -s "usr/$part" "$files/$part" || return 1; done
  ln -s ../run "$files/var/run" || return 1
  cp /bin/busybox "$files/bin/busybox" && "$files/bin/busybox" --install "$files/usr/bin" || return 1
  debs=$(mktemp -d "$cache/packages.XXXXXX") || return 1
  # shellcheck disable=SC2046
  (cd "$debs" && apt-get download -qq "$@" $(libraries "$@")) >/dev/null 2>&1 &&
    for package in "$debs"/*.deb; do
      dpkg-deb --fsys-tarfile "$package" | tar -x -C "$files" --keep-directory-symlink --no-same-owner --exclude='./usr/share/doc' --exclude='./usr/share/man' \
        --exclude='./usr/share/locale' --exclude='*/gconv' --exclude='*/bitcode' --exclude='*/llvmjit*' || { rm -rf "$debs"; return 1; }
    done
  local code=$?
  rm -rf "$debs"
  printf '%s\n' root:x:0:0::/:/bin/sh www-data:x:33:33::/:/bin/sh postgres:x:999:999::/tmp:/bin/sh nobody:x:65534:65534::/:/bin/sh >"$files/etc/passwd"
  printf '%s\n' root:x:0: www-data:x:33: postgres:x:999: nogroup:x:65534: >"$files/etc/group"
  return "$code"
}

make_nginx() { # DIRECTORY
  unpack "$1" nginx nginx-common || return 1
  mkdir -p "$1/var/log/nginx" "$1/var/lib/nginx" "$1/etc/nginx/conf.d" || return 1
  cat >"$1/etc/nginx/nginx.conf" <<'TEXT'
user www-data;
daemon off;
pid /run/nginx.pid;
error_log /dev/stderr;
events {}
http {
  include mime.types;
  access_log /dev/stdout;
  include conf.d/*.conf;
}
TEXT
  cat >"$1/etc/nginx/conf.d/default.conf" <<'TEXT'
server {
  listen 80;
  root /usr/share/nginx/html;
}
TEXT
}

make_redis() { unpack "$1" redis-server redis-tools; }

make_postgres() { # DIRECTORY
  local version program
  version=$(grep -m 1 -oE '^postgresql-[0-9]+$' <<<"$dependencies" | cut -d- -f2)
  unpack "$1" "postgresql-$version" "postgresql-client-$version" || return 1
  for program in "$1/usr/lib/postgresql/$version"/bin/*; do ln -sf "../lib/postgresql/$version/bin/${program##*/}" "$1/usr/bin/" || return 1; done
  # A new volume inherits this directory's mode.
  mkdir -p "$1/var/lib/postgresql/data" "$1/run/postgresql" "$1/usr/share/zoneinfo" && chmod 1777 "$1/var/lib/postgresql/data" "$1/run/postgresql" || return 1
  cat >"$1/bin/start-postgres" <<'TEXT'
#!/bin/sh
export PGDATA=/var/lib/postgresql/data/files
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  [ -n "$POSTGRES_PASSWORD$POSTGRES_PASSWORD_FILE" ] || { echo "Error: set POSTGRES_PASSWORD or POSTGRES_PASSWORD_FILE." >&2; exit 1; }
  echo "${POSTGRES_PASSWORD:-$(cat "$POSTGRES_PASSWORD_FILE")}" >/tmp/password
  initdb --username=postgres --pwfile=/tmp/password --auth=scram-sha-256 --locale=C --encoding=UTF8 --no-sync >/dev/null || exit 1
  rm /tmp/password
  echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
fi
trap 'kill -INT $server' TERM INT # after TERM, the server would wait for its clients
postgres -c 'listen_addresses=*' &
server=$!
while kill -0 $server 2>/dev/null; do wait $server; done
TEXT
  chmod +x "$1/bin/start-postgres"
}

# make NAME: builds an image's root file system.
make() {
  local new
  new=$(mktemp -d "$cache/files.XXXXXX") && chmod 755 "$new" && "make_$1" "$new" &&
    tar --owner=0 --group=0 -C "$new" -cf "$cache/$1.new" . && mv "$cache/$1.new" "$cache/$1.tar"
  local code=$?
  rm -rf "$new"
  [ $code -eq 0 ] || echo "Error: cannot build the $1 image. Check that 'apt-get download $1' works." >&2
  return $code
}

make_all() {
  local name pids=() pid failed=0
  echo "Building the nginx, redis and postgres images from Debian packages"
  # An interrupted run may have left files behind.
  rm -rf "$cache" && mkdir -p "$cache" && { read_packages || { apt-get update -qq && read_packages; }; } || return 1
  for name in nginx redis postgres; do make "$name" & pids+=($!); done
  for pid in "${pids[@]}"; do wait "$pid" || failed=1; done
  return $failed
}

# load ENDPOINT NAME CHANGE...: imports an image. Each CHANGE is a Dockerfile instruction.
load() {
  local endpoint=$1 name=$2 changes=() change
  shift 2
  [ "${only:-$name}" = "$name" ] || return 0
  for change in "$@"; do changes+=(--url-query "changes=$change"); done
  engine_curl "$endpoint" "/images/create?fromSrc=-&repo=$name&tag=latest" "${changes[@]}" -X POST -H 'Content-Type: application/x-tar' -T "$cache/$name.tar" >/dev/null ||
    { echo "Error: the engine at $endpoint failed to import the $name image." >&2; return 1; }
}

load_all() { # ENDPOINT
  load "$1" nginx 'CMD ["nginx"]' 'EXPOSE 80' &&
    load "$1" redis 'CMD ["redis-server", "--protected-mode", "no", "--save", ""]' 'EXPOSE 6379' &&
    load "$1" postgres 'CMD ["start-postgres"]' 'USER postgres' 'EXPOSE 5432'
}

# Several scripts may need the images at the same time.
mkdir -p "$root/artifacts/images"
(flock 9 && { [ -f "$cache/nginx.tar" ] && [ -f "$cache/redis.tar" ] && [ -f "$cache/postgres.tar" ] || make_all; }) 9>"$root/artifacts/images/lock" || exit 1
pids=() failed=0
for endpoint in "$@"; do
  load_all "$endpoint" &
  pids+=($!)
done
for pid in "${pids[@]}"; do wait "$pid" || failed=1; done
exit $failed
