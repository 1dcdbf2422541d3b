# The tests with real processes, browsers and long simulations.
install_programs
use_fast_node

step "npm run test:all, on Node $(node --version)"
npm run test:all 2>&1 | tee -a "$log"
