# golangci-lint v2: https://golangci-lint.run/docs/configuration/. A finding is fixed or, where it is wrong, silenced on its
# line with the linter's name and the reason. Which package may import which is stated in test/rules.
version: "2"

run:
  # All build tags but "mutants", see the Makefile, which reads this line for go vet.
  build-tags: [browser, integration, kernels, record, stores, upgrade]

linters:
  default: none
  enable:
    # what is nearly always a bug
    - bidichk
    - bodyclose
    - contextcheck
    - durationcheck
    - errcheck
    - errorlint
    - exhaustive
    - gosec
    - govet
    - ineffassign
    - makezero
    - nilerr
    - noctx
    - reassign
    - staticcheck
    - unconvert
    - unparam
    - unused
    - wastedassign
    # what reads badly
    - gochecknoglobals
    - gochecknoinits
    - lll
    - misspell
    - nakedret
    - nolintlint
    - predeclared
    - revive
    - usestdlibvars
  settings:
    exhaustive:
      default-signifies-exhaustive: true
    govet:
      enable-all: true
      disable: [fieldalignment, shadow]
    gosec:
      # G104 is what errcheck says, which knows where it does not matter. G304 (a file whose name is not a constant): vipd reads what
      # its operator names, with no more rights than its operator has.
      excludes: [G104, G304]
    lll:
      line-length: 160
      tab-width: 1
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
          arguments: [disableStutteringCheck]
        - name: package-comments
        - name: context-as-argument
          arguments: [{allowTypesBefore: "*testing.T,testing.TB"}]
        - name: error-naming
        - name: error-strings
        - name: errorf
        - name: indent-error-flow
        - name: receiver-naming
        - name: superfluous-else
        - name: unused-parameter
        - name: var-declaration
    staticcheck:
      # ST1000: revive asks for package comments. QF1001: not every negation reads better after De Morgan. QF1008: nor every
      # selector without the embedded field.
      checks: [all, -ST1000, -QF1001, -QF1008]
  exclusions:
    generated: strict
    presets: [std-error-handling] # an error of Close and its like; where it matters (written files) fsync tells it
    rules:
      # Starting programs without a context, and tables at the top, are usual there.
      - path: (_test\.go|^test/)
        linters: [contextcheck, errcheck, gochecknoglobals, noctx, unparam]
      # What is not in the program: its files are for everybody to read, and its chance has to be repeatable.
      - path: (_test\.go|^test/)
        linters: [gosec]
      # The switches that only the simulator's mutants are built with.
      - path: /mutants\.go$
        linters: [gochecknoglobals]
      # A diagnostic's code is a variable, so that one declaration has its meaning too.
      - path: ^internal/diag/
        linters: [gochecknoglobals]
      # Raft no longer reads these fields, so they carry the sender's bound, see election/lease/bound.go.
      - path: ^election/(lease|heartbeat)/
        text: "SA1019: .*Request\\)\\.(Leader|Candidate) "
      # The functions in a table have one signature.
      - path: _test\.go
        text: unused-parameter

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
