# Known bugs, reintroduced.
step 'known bugs are found'
npm run test:mutants -- --fast
