# The tests of mutants, of the deployment files and of third-party job queues.
install_programs
speed_up_node

step "npm run test:release"
npm run test:release 2>&1 | tee -a "$log"
