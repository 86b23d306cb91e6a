# What make lint checks. The version is in tools/go.mod.
version: "2"
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - durationcheck
    - errcheck
    - godoclint
    - govet
    - ineffassign
    - lll
    - makezero
    - misspell
    - nolintlint
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    godoclint:
      default: none
      enable: [start-with-name]
      options:
        start-with-name:
          include-unexported: true
    lll:
      line-length: 120 # for the sources that learners read; a rule below allows 160 elsewhere
  exclusions:
    presets:
      - std-error-handling # Close after a read, Fprintf to a terminal
    rules:
      - path: _test\.go
        linters: [errcheck, godoclint] # a test's comment states the behavior it checks
      - path: _test\.go
        linters: [lll]
        text: &within160 line is 1([2-5]\d|60) characters
      - path-except: ^engine/(commitlog|controller/quorum|group|node|replica)/[^/]+$
        linters: [lll]
        text: *within160
formatters:
  enable:
    - gofmt
    - goimports
  settings:
    goimports:
      local-prefixes:
        - logbook
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
