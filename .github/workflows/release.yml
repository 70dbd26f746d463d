# Creates the packages and the release files of a tag. A person publishes them: see docs/contributing/releases.md.
name: Release

on:
  push:
    tags: ["[0-9]+.[0-9]+.[0-9]+*"]

permissions:
  contents: read

jobs:
  smoke:
    uses: ./.github/workflows/debian.yml
    with:
      name: smoke
      command: .ci/run
      results: artifacts/test-logs

  files:
    needs: smoke
    uses: ./.github/workflows/debian.yml
    with:
      name: release
      command: eng/release/release.sh --arch x64 --arch arm64
      results: artifacts/release
