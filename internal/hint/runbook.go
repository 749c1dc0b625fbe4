package hint

// Runbook points to the outage runbook. It accompanies every critical alert.
const Runbook = "runbook: /usr/share/doc/roundtable/runbook.md, or on the web page"
