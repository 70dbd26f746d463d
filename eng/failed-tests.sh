#!/usr/bin/env bash
# Prints the failed tests of a test project, at most 10, and then the end of its log. The output of other programs can stand between the lines of a test.
# usage: eng/failed-tests.sh LOG
set -uo pipefail
. "$(dirname "$0")/need.sh"
help_if_requested "$@"
[ $# -eq 1 ] && [ -r "$1" ] || { echo "Error: the argument must be one log of artifacts/test-logs; see --help." >&2; exit 2; }

# The runner prints the name of a failed test with 4 spaces before it, and its details with 6 or more. Logs of nodes have details with 6 spaces, too.
LC_ALL=C awk -v max=10 -v first=25 -v last=15 '
  function shorten(text) { return length(text) > 500 ? substr(text, 1, 500) "..." : text }
  function finish(  i) {
    if (name != "" && failed <= max) {
      print name
      for (i = 1; i <= count; i++) {
        if (i <= first || i > count - last) print details[i]
        else if (i == first + 1) printf "      ... %d more lines\n", count - first - last
      }
    }
    name = ""
  }

  { sub(/\r$/, "") }

  /(^|[^ ])    [^ ].* \[FAIL\]$/ || /^    \[(Test [A-Za-z ]*Failure|FATAL ERROR)/ {
    finish()
    name = shorten($0)
    failed++
    count = trace = others = message = 0
    next
  }
  name == "" { next }
  /^    [^ ].* \[(STARTING|FINISHED|PASS|SKIP|NOT RUN|OUTPUT)\]/ || /^  Finished: / || /^=== TEST EXECUTION SUMMARY/ { finish(); next }

  # Another program wrote this line. After the stack trace, several such lines show that the details have ended.
  !/^      / {
    message = /^(trce|dbug|info|warn|fail|crit): /
    if (trace && ++others > 10) finish()
    next
  }
  message { message = 0; next }
  trace && /^      [^ ]/ && !/^      (Output|Warnings):/ { next }
  /^      Stack Trace:/ { trace = 1 }
  { details[++count] = shorten($0) }

  END {
    finish()
    if (failed > max) printf "    %d more tests failed\n", failed - max
  }
' "$1"
echo "The end of $1:"
tail -n 30 "$1"
