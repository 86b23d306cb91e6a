name: Set up
description: Installs Go, Python, Node.js and Java, and restores the caches of one stage of .ci/run.
inputs:
  stage:
    description: The stage whose caches to use.
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v7
      with:
        go-version-file: go.mod
        cache: false # its one cache would hold only what the first job to finish had compiled
    - uses: actions/setup-python@v7
      with:
        python-version: "3.15"
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    - uses: actions/cache@v6
      with:
        path: |
          ~/go/pkg/mod
          ~/.cache/go-build
          ~/Library/Caches/go-build
          ~/.m2/repository
        key: ${{ runner.os }}-${{ inputs.stage }}-${{ hashFiles('**/go.mod', '**/go.sum', '**/pom.xml') }}
        restore-keys: ${{ runner.os }}-${{ inputs.stage }}-
