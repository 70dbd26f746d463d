#!/usr/bin/env bash
# Compiles the sandbox guest, a static Linux executable, to artifacts/guest. Later builds embed it.
# usage: eng/release/guest.sh [x64] [arm64]      default: this machine's architecture
# Needs Linux and a linker, which it installs as root. On macOS and Windows, see docs/contributing/releases.md.
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
help_if_requested "$@"
# Two projects embed the guest, and MSBuild can build them at the same time.
mkdir -p artifacts/guest
exec 9>artifacts/guest/lock
flock 9
need_guest "$@" 9>&-
