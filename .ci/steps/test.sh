# The README's test command.
install_programs

step 'npm test'
npm test 2>&1 | tee -a "$log"
