# Prints the progress of `run`, and its summary.

# Sums the passed or failed tests over all runs of vitest. A file that fails to load or does not
# finish counts as one failed test.
count() {
  local lines='^ *Tests .*'
  [ "$1" = passed ] || lines="$lines|Failed Suites [0-9]+|^ UNFINISHED "
  grep -aoE "$lines" "$log" 2>/dev/null | sed -E 's/Failed Suites ([0-9]+)/\1 failed/; s/UNFINISHED/1 failed/' |
    grep -oE "[0-9]+ $1" | awk '{ sum += $1 } END { print sum + 0 }' || true
}

# Repeats under a heading the lines of the test log that start with a marker.
list() {
  local lines
  lines=$(sed -n "s/^ $1 */  /p" "$log" 2>/dev/null | sort -u) || true
  [ -z "$lines" ] || printf '\n%s\n%s\n' "$2" "$lines"
}

finish() {
  local status=$?
  list MISSING 'Skipped for a missing program:'
  list HANG 'Ended by the watchdog:'
  [ "$status" -eq 0 ] || printf '\n.ci/run failed (exit code %s): see above\n' "$status"
  printf '%s passed, %s failed\n' "$(count passed)" "$(count failed)"
  rm -rf "$scratch"
  exit "$status"
}
trap finish EXIT

step() { printf '\n== [%d:%02d] %s\n' $((SECONDS / 60)) $((SECONDS % 60)) "$*"; }
fail() {
  echo "$*" >&2
  return 1
}

# Runs commands concurrently, and prints their output in order. Fails if one of them has failed.
side_by_side() {
  local command index pids=() status=0
  for command in "$@"; do
    $command >"$scratch/output${#pids[@]}" 2>&1 &
    pids+=($!)
  done
  for index in "${!pids[@]}"; do
    wait "${pids[index]}" || status=$?
    cat "$scratch/output$index"
  done
  return "$status"
}
