# The shortest soak test: the upgrade from the previous release, and each fault once.
install_nodes

# It starts about a hundred processes, which is cheapest on Node 24 with its compile cache.
export PATH=$scratch/node24/node_modules/node/bin:$PATH NODE_COMPILE_CACHE=$scratch/compiled
unset NODE_EXTRA_CA_CERTS

step 'a minute of the soak test'
timeout 480 npm run test:soak -- --minutes 1 --seed $((16#$(git rev-parse HEAD | cut -c 1-6))) || {
  cat data/kill-*/soak/timeline.log
  fail 'the soak test failed'
}
