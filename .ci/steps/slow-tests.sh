# The tests with real processes, browsers and long searches.
install_programs

step 'npm run test:all: the tests that npm test skips or samples'
npm run test:all 2>&1 | tee -a "$log"
