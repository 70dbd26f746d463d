#!/usr/bin/env bash
# Takes the dashboard screenshots for the documentation in a real browser, using an application and simulated clusters. Run it after
# changing the dashboard.
set -euo pipefail
cd "$(dirname "$0")/../.."
. eng/lib/need.sh
help_if_requested "$@"
need_dotnet
need_browser
build_with_dotnet tests/Swarm.DashboardPage.Tests
artifacts/bin/Swarm.DashboardPage.Tests/release/Swarm.DashboardPage.Tests --filter-trait Level=Long --filter-class '*PictureTests'
mkdir -p docs/pictures
cp artifacts/dashboard/dashboard-*.png docs/pictures/
ls -l docs/pictures
