# Each job runs one of the long stages of .ci/run.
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
        stage: [stalls, mutants, upgrade, fuzz, swarm, newest]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # upgrade builds the earlier releases
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          stage: ${{ matrix.stage }}
      - run: .ci/run ${{ matrix.stage }}
