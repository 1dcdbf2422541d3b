# The generated reference and the site.
step 'the reference is up to date'
npm run reference >/dev/null
git diff --exit-code --stat docs/3-reference || fail 'docs/3-reference is out of date: npm run reference, and commit it'

step 'the site builds, and has no dead link'
npm run docs -- --base /raftchart/
