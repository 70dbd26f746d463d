#!/usr/bin/env bash
# Records ./run.sh --embedded as an animation for the README, with pauses capped at two seconds. Run it when the output changes.
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
help_if_requested "$@"
need_dotnet
need termtosvg termtosvg
build_with_dotnet benchmarks/Load
rm -f artifacts/embedded.passed
# The recorder stops at EOF, so give it a pipe that never closes.
exec 3<> <(:)
termtosvg artifacts/embedded.svg --screen-geometry 140x14 --max-frame-duration 2000 --loop-delay 20000 --template base16_default_dark \
  --command "bash -c 'echo \\$ ./run.sh --embedded; ./run.sh --embedded --once --no-compile && touch artifacts/embedded.passed'" <&3
[ -e artifacts/embedded.passed ] || { echo "Error: the demo failed, so the recording was not updated." >&2; exit 1; }
cp artifacts/embedded.svg docs/pictures/
