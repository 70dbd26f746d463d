name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    uses: ./.github/workflows/debian.yml
    with:
      name: long
      command: ./test.sh --all --fail-skips
      results: artifacts/test-logs

  api:
    uses: ./.github/workflows/debian.yml
    with:
      name: packages
      command: eng/release/pack.sh --check-api --precompile
      results: artifacts/package
