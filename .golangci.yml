# `make golangci` runs these linters on the lines that differ from the baseline, new-from-rev.
version: "2"
linters:
  default: none
  enable: [errcheck, errorlint, lll, nolintlint, staticcheck]
  settings:
    errcheck:
      # A failed write to a terminal cannot be reported anywhere.
      exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln]
    lll:
      line-length: 140
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      # The form of doc comments. `make staticcheck` runs the other checks on all code.
      checks: [ST1021, ST1022]
  exclusions:
    rules:
      # Code that writes checks its Close, and does not defer it.
      - linters: [errcheck]
        source: '^\s*defer \S+\.Close\(\)'
issues:
  new-from-rev: 67e5da0c
  max-issues-per-linter: 0
  max-same-issues: 0
run:
  allow-parallel-runners: true
