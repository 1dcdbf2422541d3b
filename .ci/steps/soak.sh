# The upgrade from the previous release, all faults, and leaks.
speed_up_node

step 'two hours of the soak test'
npm run test:soak || fail 'the soak test failed: see data/kill-*/soak/timeline.log'
