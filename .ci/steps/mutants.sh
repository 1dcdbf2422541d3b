# Known bugs, reintroduced.
step 'known bugs are found'
# This step starts mutants until 26 minutes of the run have passed, and for at least 20 s. Each commit
# starts at another mutant, so that all are tried in turn if the time does not suffice.
left=$((26 * 60 - SECONDS))
npm run test:mutants -- --fast --within $((left > 20 ? left : 20)) --first $((16#$(git rev-parse --short=6 HEAD | cut -c 1-6) + 1))
