# The search of the specification, and traces that must conform to it.
step 'simulated and real servers conform to the specification'
npm ci --prefix properties/evidence/spec --no-audit --no-fund --ignore-scripts
speed_up_node
node properties/evidence/spec/check.mjs 10000 | tail -n 2
node --max-semi-space-size=64 .build/tools/conform/measure.js ci
node .build/bench/traceProcesses.js "$scratch/traced"
node --max-semi-space-size=64 .build/tools/conform/main.js "$scratch"/traced/s?.jsonl
