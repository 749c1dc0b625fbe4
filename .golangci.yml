version: "2"
run:
  timeout: 10m
linters:
  default: standard
  enable:
    - bodyclose
    - copyloopvar
    - errorlint
    - forbidigo
    - gocritic
    - lll
    - misspell
    - nilerr
    - noctx
    - nolintlint
    - revive
    - sloglint
    - unconvert
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (*roundtable/internal/fsutil.LockFile).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - fmt.Fprintf
        - fmt.Fprintln
        - fmt.Fprint
    lll:
      line-length: 120
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
          arguments: [disableStutteringCheck]
        - name: package-comments
        - name: context-as-argument
        - name: error-naming
        - name: unreachable-code
        - name: indent-error-flow
        - name: line-length-limit
          arguments: [160]
    sloglint:
      no-mixed-args: true
    forbidigo:
      forbid:
        - pattern: ^fmt\.Print(f|ln)?$
          msg: write to an io.Writer that was given
        - pattern: ^time\.Sleep$
          msg: no sleeps as synchronisation; wait for the event, or for a timer and the context
        - pattern: ^(unix|syscall)\.(Flock|Statfs|Fstatfs)$
          msg: use internal/fsutil
        - pattern: (^|\.)Pdeathsig$
          msg: use internal/child
  exclusions:
    rules:
      # Lines have 120 columns in the packages of the first rule, and at most 160 in those of the second.
      - path-except: "\
          ^api/(alert|blocktime|client|status|wire)/|\
          ^backup/(nodedata|runner/startplan)/|\
          ^chain/([^/]+$|(authority|nodeargs|nodefiles|snapshotfile)/)|\
          ^cluster/(hostloss|serving|sharedconf)/|\
          ^cmd/roundtable/(backfill|doctor|exit|setup|target|term|transfer|view)/|\
          ^config/secrets/|\
          ^drill/(checker|stall)/|\
          ^internal/(backoff|child|difference|due|fsutil|hint|inflate|instance|logkey|metrics|netfault|netutil)/|\
          ^internal/(notify|panics|private|proc|redact|stuck|textfile|textutil|tomlfile)/|\
          ^jobs/|\
          ^manager/(lastresort|reading|support)/|\
          ^node/(attach/shell|finalizer|keeper|reader/internal|reader/storemark|source)/|\
          ^test/(ci|kit)/"
        linters: [lll]
      - path-except: ^(api|cluster/health|cmd/roundtable|manager/(announce|watchdog))/|^node/attach/[^/]+$
        text: line-length-limit
      # Users' backup keys are X25519, and the reader's stored files use S2.
      - linters: [staticcheck]
        text: SA1019.*(age\.(GenerateX25519Identity|ParseRecipients)|s2\.Encode) is deprecated
      # The chain's finalizer keys are BLS12-381.
      - linters: [staticcheck]
        text: SA1019.*circl/ecc/bls12381 is deprecated
      - path: _test\.go
        linters: [noctx, bodyclose, usestdlibvars]
      - path: (_test\.go|test/|clustertest/)
        text: time\.Sleep
      # The stand-in, the baseline and tests stay independent of the code that they check.
      - path: _test\.go|^test/|^cmd/simnodeos/|^drill/standin/|^internal/(fsutil|child)/
        text: use internal/(fsutil|child)
      - path: node/node_helpers_test\.go|internal/child/fakes_test\.go # fake programs: they print
        linters: [forbidigo]
      - text: exported method \w+\.Kind should have comment # the fsm.Command interface documents it
        linters: [revive]
formatters:
  enable: [gofmt]
issues:
  max-same-issues: 0
