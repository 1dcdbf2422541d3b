# The tests of mutants, of the deployment files and of third-party job queues.
install_programs
use_fast_node

step "npm run test:release, on Node $(node --version)"
npm run test:release 2>&1 | tee -a "$log"
