# The tests with real processes, browsers and long simulations.
install_programs
speed_up_node

step "npm run test:all"
npm run test:all 2>&1 | tee -a "$log"
