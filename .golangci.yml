version: "2"

run:
  timeout: 10m
  build-tags: [workers, clients]
  allow-serial-runners: true

linters:
  default: none
  enable:
    - depguard
    - errorlint
    - godot
    - govet
    - ineffassign
    - misspell
    - modernize
    - nolintlint
    - revive
    - staticcheck
    - unused
  settings:
    depguard:
      rules:
        logging:
          files:
            - $all
            - "!**/context.go" # authors' handlers are given a slog.Logger
            - "!**/task.go" # and so are their hooks
          deny:
            - pkg: log/slog
              desc: zap is the logger, and it is injected
        everywhere:
          deny:
            - pkg: math/rand$
              desc: use math/rand/v2
            - pkg: io/ioutil
              desc: use io and os
            - pkg: github.com/pkg/errors
              desc: use errors and fmt with %w
        state:
          files:
            - "**/fsm/**"
            - "**/cache/**"
            - "!$test"
          deny:
            - pkg: time$
              desc: the replicated state has no clock
            - pkg: math/rand
              desc: the replicated state has no randomness
            - pkg: os$
              desc: the replicated state touches no files
            - pkg: net
              desc: the replicated state has no network
            - pkg: go.uber.org/zap
              desc: the replicated state has no log
            - pkg: github.com/hashicorp
              desc: the replicated state knows no raft
    errorlint:
      errorf: true
      asserts: true
      comparison: true
    modernize:
      disable:
        - embedlit # a literal that names the embedded struct shows which fields belong together
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: blank-imports
        - name: bool-literal-in-expr
        - name: constant-logical-expr
        - name: context-as-argument
        - name: context-keys-type
        - name: deep-exit
        - name: dot-imports
        - name: early-return
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
        - name: identical-branches
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: time-equal
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
        - name: use-any
        - name: var-declaration
        - name: var-naming
    staticcheck:
      checks: ["all", "-ST1000", "-ST1003", "-ST1020", "-ST1021", "-ST1022"]
  exclusions:
    generated: strict
    paths:
      - node_modules
    rules:
      - path: _test\.go
        linters: [revive]
        text: "(unused-parameter|exported|context-as-argument)"
      # The log, the snapshots and the stories are stored as S2, which older versions must be able to read.
      - linters: [staticcheck]
        text: 'compress/s2\.\w+ is deprecated'

formatters:
  enable:
    - gofmt

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
