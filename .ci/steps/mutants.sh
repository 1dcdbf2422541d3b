# Known bugs, reintroduced.
step 'known bugs are found'
# This step gets the time that is left of 30 minutes, and at least one. Each commit starts at another
# mutant, so that all are tried in turn if the time does not suffice.
left=$((30 * 60 - SECONDS))
npm run test:mutants -- --fast --within $((left > 60 ? left : 60)) --first $((16#$(git rev-parse --short=6 HEAD | cut -c 1-6) + 1))
