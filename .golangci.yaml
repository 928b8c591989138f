# `make lint` runs golangci-lint with this file, through tools/lint/run.sh. In the files that commit
# 21f0b9e already has, the script reports only the findings of the basic linters.
version: "2"
run:
  timeout: 30m
  allow-serial-runners: true # wait for another run instead of failing
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
linters:
  default: none
  enable:
    - bodyclose # a response body that is not closed leaks its connection
    - containedctx # a context in a struct outlives its request unseen
    - depguard # see rules below; test/architecture holds the rest
    - errcheck
    - errorlint # errors are wrapped: == and type assertions miss them
    - forbidigo
    - govet
    - ineffassign
    - misspell
    - noctx # every call over the network ends with its caller
    - nilerr
    - rowserrcheck
    - sloglint
    - sqlclosecheck
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
  exclusions:
    rules:
      - path: (^cmd/|/main\.go$|_test\.go$)
        linters: [forbidigo]
        text: os\.Exit
      # `if err := f(); err != nil` shadows err on purpose. Other names are still checked.
      - linters: [govet]
        text: '^shadow: declaration of "err" '
  settings:
    depguard:
      rules:
        registry:
          deny:
            - pkg: github.com/prometheus/client_golang/prometheus/promauto
              desc: metrics are registered with an injected Registerer
        logging:
          deny:
            - pkg: log$
              desc: log/slog is what is used here
    errcheck:
      exclude-functions:
        # A command cannot report that its own output is broken.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        # Closing these loses no data. Files and other writers are still checked.
        - (io.ReadCloser).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*database/sql.DB).Close
        - (*database/sql.Rows).Close
        - (*github.com/jackc/pgx/v5.Conn).Close
    forbidigo:
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait for an event, or use testing/synctest
        - pattern: ^(os\.Exit|log\.Fatal.*)$
          msg: only main ends the process
    govet:
      enable:
        - nilness
        - shadow
    sloglint:
      key-naming-case: snake
      no-mixed-args: true
      static-msg: true
formatters:
  enable:
    - gofumpt
  settings:
    gofumpt:
      module-path: catbird # without a dot, it would count as the standard library
