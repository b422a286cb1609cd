# Runs each step of .ci/long in a job of its own. The script draws new seeds, and prints how to replay them.
name: long

on:
  schedule:
    - cron: '17 2 * * 6'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v6
      # A job has no Kubernetes cluster.
      - id: list
        run: echo "steps=$(.ci/long --list | grep -v kubernetes-cluster | jq -Rnc '[inputs | split(" ") | last]')" >> "$GITHUB_OUTPUT"

  step:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    uses: ./.github/workflows/script.yml
    with:
      command: .ci/long ${{ matrix.step }}
