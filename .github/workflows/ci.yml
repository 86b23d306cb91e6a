# Each job runs one stage of .ci/run, which also runs on any other machine.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  stage:
    name: ${{ matrix.stage }} (${{ matrix.os }})
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest]
        stage: [gate, race, exhaustive, notebooks, portable, playground, book, kafka, examples, clients, cross]
        include:
          - os: macos-latest
            stage: test
          - os: ubuntu-latest
            stage: newest
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          stage: ${{ matrix.stage }}
      - run: .ci/run ${{ matrix.stage }}
