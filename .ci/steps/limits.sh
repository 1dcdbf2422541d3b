# The benchmarks that check a documented limit.
step 'hostile requests, overload, a million keys, and the memory of MapReduce'
npm run bench -- hostile overloadActors overloadStore stackSize mapReduceMemory
