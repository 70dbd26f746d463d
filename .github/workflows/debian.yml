# Runs one of our commands as root on Debian, where the scripts install what they need. The other workflows call this one.
name: Debian

on:
  workflow_call:
    inputs:
      name:
        description: The name of the artifact with the results
        type: string
        required: true
      command:
        description: The command
        type: string
        required: true
      results:
        description: The folders to keep, also if the command fails
        type: string
        required: true

permissions:
  contents: read

env:
  NuGetAudit: true
  RepositoryUrl: ${{ github.server_url }}/${{ github.repository }}

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: debian:12
      # The tests create namespaces, and start Docker Engines. These cannot store their images on the overlay file system of a container.
      options: --privileged --init --volume /tmp
    steps:
      - name: Install what the checkout and the .NET SDK need
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git libicu72
      - uses: actions/checkout@v7
        with:
          # The version comes from the last tag, and a test builds an earlier commit.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v6
        with:
          global-json-file: global.json
      - name: ${{ inputs.command }}
        run: bash -ec "$COMMAND"
        env:
          COMMAND: ${{ inputs.command }}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: ${{ inputs.name }}
          path: ${{ inputs.results }}
