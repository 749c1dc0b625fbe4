#!/usr/bin/env bash
# Runs a command that runs tests. If it fails, the output ends with the failed tests' own output and then their names
# with their last messages.
# usage: summary.sh COMMAND [ARGUMENT...]
set -uo pipefail
[ -z "${SUMMARY_LOG:-}" ] || exec "$@" # an enclosing summary.sh reports
SUMMARY_LOG=$(mktemp "${TMPDIR:-/tmp}/roundtable-tests-XXXXXX.log")
export SUMMARY_LOG
"$@" 2>&1 | tee "$SUMMARY_LOG"
status=${PIPESTATUS[0]}
if [ "$status" = 0 ]; then
	rm "$SUMMARY_LOG"
	exit 0
fi

# Lines are kept until a verdict arrives. A test's first lines say what failed; those of other commands are their last.
awk -v file="$SUMMARY_LOG" -v most=40 '
	function reset() { kept = 0; tests = 0 }
	/^(ok  |\?   )\t|^FAIL$|^make.*: (Entering|Leaving) / { next }
	/^== / { reset(); next }
	/^FAIL\t/ {
		for (i = 1; i <= kept; i++) {
			if (i == 1 || line[i] ~ /^( *--- FAIL|panic: |WARNING: DATA RACE)/) left = most
			if (left-- > 0) print line[i]
		}
		if (!tests) names = names "\n" $0
		for (i = 1; i <= tests; i++) names = names "\nFAIL\t" $2 "\t" test[i] said[i]
		reset(); next
	}
	/^make.*: \*\*\* / {
		for (i = kept > most ? kept - most : 1; i <= kept; i++) print line[i]
		if (kept) names = names "\nFAIL\t" $0
		reset(); next
	}
	/^ *--- FAIL: / { test[++tests] = $3; said[tests] = last = "" }
	# The last two messages of a test that are not the heading of a dump usually say why it failed.
	tests && /^ +[a-z0-9_]+_test\.go:[0-9]+: .*[^:]$/ { this = "\n" substr($0, 1, 240); said[tests] = last this; last = this }
	{ line[++kept] = substr($0, 1, 400) }
	BEGIN { print "\n== what failed" }
	END { print "\n== failed; the whole output is in " file names }
' "$SUMMARY_LOG"
exit "$status"
