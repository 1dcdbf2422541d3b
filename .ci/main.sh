# The common part of `run` and `release`, which define `steps`, `fatal_skips` and `all_steps`.
cd "$(dirname "${BASH_SOURCE[0]}")/.."
checkout=$PWD
programs=$checkout/.ci/programs
scratch=$(mktemp -d)
log=$scratch/test.log
export NO_COLOR=1 CI=1
source .ci/report.sh
source .ci/install.sh

for name in "$@"; do
  [[ " ${steps[*]} " == *" $name "* ]] || fail "there is no step $name; the steps are: ${steps[*]}"
done

run_steps() {
  local name
  for name in "$@"; do
    timed "$name" source ".ci/steps/$name.sh"
  done
}

# Runs the searches on two cores. Usage: search MINUTES SEED
search() {
  local failures=reports/counterexamples
  local command="node --max-semi-space-size=64 .build/tools/search/search.js"
  command+=" --minutes $1 --seed $2 --failures $failures --shard"
  rm -rf "$failures"
  side_by_side "$command 0/2" "$command 1/2" || {
    # The log must suffice for a replay, since a checkout of CI does not last.
    [ ! -d "$failures" ] || tail -v -n +1 "$failures"/*/*.json
    return 1
  }
}

step 'npm ci, which also builds'
timed install npm ci
# Steps that run side by side must not each start to install these.
timed libraries npm run libraries
! has_failed_step || exit 1
if [ $# -gt 0 ]; then run_steps "$@"; else all_steps; fi
