# Runs a script of .ci as root on Debian, whose packages it installs.
name: script

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: buildpack-deps:bookworm
      # Some suites create network namespaces and mount loop devices.
      options: --privileged --init
    steps:
      # The compatibility suites build earlier releases.
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: mamba-org/setup-micromamba@v3
      - run: ${{ inputs.command }}
