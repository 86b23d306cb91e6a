# Runs the long stages of .ci/run, and looks for known vulnerabilities.
name: Nightly

on:
  schedule:
    - cron: "23 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stage:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage: [stalls, mutants, upgrade, fuzz, swarm, outages, webkit, firefox, newest]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # upgrade builds the earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          stage: ${{ matrix.stage }}
      - run: .ci/run ${{ matrix.stage }}

  # This is not a stage of .ci/run, because it needs the vulnerability database on the internet.
  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          stage: govulncheck
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
