# The tests with real processes, browsers and long searches.
install_programs
install_nodes

# These tests need about a quarter less processor time on Node 24 with its compile cache than on Node 20.
export PATH=$scratch/node${SLOW_TESTS_NODE:-24}/node_modules/node/bin:$PATH NODE_COMPILE_CACHE=$scratch/compiled
# No test leaves the machine, and each of their many processes would parse these certificates.
unset NODE_EXTRA_CA_CERTS

step "npm run test:all, on Node $(node --version): the tests that npm test skips or samples"
npm run test:all 2>&1 | tee -a "$log"
