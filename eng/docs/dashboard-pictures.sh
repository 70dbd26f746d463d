#!/usr/bin/env bash
# Takes the pictures of the dashboard for the documents: of an application and of simulated clusters, in a real browser. Run it after changes of the page.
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
