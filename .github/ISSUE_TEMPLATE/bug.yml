name: Bug report
description: Roundtable does not do what its manual says
body:
  - type: markdown
    attributes:
      value: |
        If production is down, begin with `docs/runbook.md`.
        Report a security flaw privately, as `SECURITY.md` describes. That includes any way to get a slot signed twice.
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: What you did, what you expected, and the time in UTC.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `roundtable version` and `nodeos --full-version`, your chain and your distribution.
    validations:
      required: true
  - type: textarea
    id: bundle
    attributes:
      label: Support bundle
      description: >-
        Run `roundtable support` soon after the problem, and attach its archive. It leaves secrets out, but it has
        your hosts' addresses, and this issue is public. Never attach `keys`, `nodeos.ini` or a token.
