# Prints the progress of `run` and `release`, and its summary.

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

# Runs a command in a subshell, and records its time and result. A failure does not stop the later
# steps, but fails the run at its end. Usage: timed NAME COMMAND...
timed() {
  local start=$SECONDS result=passed
  # In the condition itself, the command would ignore `set -e`.
  set +e
  (
    set -e
    "${@:2}"
  )
  [ $? -eq 0 ] || result=FAILED
  set -e
  printf '  %-14s %6s %6s  %s\n' "$1" "$(clock "$start")" "$(clock $((SECONDS - start)))" "$result" >>"$scratch/steps"
}

has_failed_step() { grep -qs 'FAILED$' "$scratch/steps"; }

finish() {
  local status=$? slowest
  slowest=$(sed -n 's/^ TIME / /p' "$log" 2>/dev/null | sort -rn | sed -n 1,20p) || true
  [ -z "$slowest" ] || printf '\nThe slowest test files:\n%s\n' "$slowest"
  list MISSING 'Skipped for a missing program:'
  list SKIPPED 'Skipped although no program is missing, which fails the run:'
  list HANG 'Ended by the watchdog:'
  if [ -f "$scratch/steps" ]; then
    printf '\n  %-14s %6s %6s\n' step start time
    cat "$scratch/steps"
    printf '  %-14s %6s %6s\n' total '' "$(clock "$SECONDS")"
  fi
  if has_failed_step || grep -aqsE "^ ($fatal_skips) " "$log"; then status=1; fi
  [ "$status" -eq 0 ] || printf '\n%s failed (exit code %s): see above\n' "$0" "$status"
  printf '%s passed, %s failed\n' "$(count passed)" "$(count failed)"
  rm -rf "$scratch"
  exit "$status"
}
trap finish EXIT

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }
step() { printf '\n== [%s] %s\n' "$(clock "$SECONDS")" "$*"; }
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
