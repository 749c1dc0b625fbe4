#!/bin/sh
# An on_event program for PagerDuty's Events API v2. It needs curl and jq.
# An alert opens an incident, unless it results from another, and its end resolves that incident. An event without an
# end, such as a failover or a test, is resolved at once unless it is critical. A critical alert has its own key, so
# that it rings even if its warning was acknowledged. A warning resolves that key, so that a relapse rings again.
set -eu
export ROUTING_KEY=YOUR_INTEGRATION_KEY # not an argument, which other users could see
url=https://events.pagerduty.com/v2/enqueue

requests=$(jq -c '. as $message | .events[] | select(.code != "producing") | (
	if .state == "ended" then "", "/critical"
	elif .severity == "critical" then "/critical"
	elif .state == "begins" then "", "/critical"
	else "" end
) as $level | {
	routing_key: env.ROUTING_KEY,
	event_action: (
		if .state == "ended" or ($level == "/critical" and .severity != "critical") then "resolve"
		elif .cause then empty
		elif .once and .severity != "critical" then "trigger", "resolve"
		else "trigger" end
	),
	dedup_key: "\($message.cluster)/\(.key // "\(.code)/\(.member // "")")\($level)",
	payload: {
		summary: (["\($message.cluster):", $message.production // empty, .text] | join(" ")[:1024]),
		source: (.host // .member // $message.cluster), severity, custom_details: {hint, manual: .link}
	}
}')
[ -n "$requests" ] || exit 0

# After a failure, Roundtable repeats the whole message. The keys make that harmless.
printf '%s\n' "$requests" | while IFS= read -r request; do
	printf '%s' "$request" |
		curl -fsS --max-time 10 -H 'Content-Type: application/json' --data-binary @- -o /dev/null "$url"
done
