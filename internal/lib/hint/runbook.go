package hint

// Runbook says where the page for an outage is. It accompanies every critical alert.
const Runbook = "runbook: /usr/share/doc/roundtable/runbook.md, or on the web page"
