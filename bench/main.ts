/**
 * Runs the benchmarks named as arguments, or all of them. A numeric argument overrides the data
 * size of benchmarks that have one. Exits with 1 if a target is missed.
 */
import { run as cluster } from './cluster/cluster.js';
import { run as failoverBacklogs } from './failover/backlogs.js';
import { run as failover } from './failover/failover.js';
import { run as hostile } from './hostile/hostile.js';
import { run as instancesIdle } from './instances/idleInstances.js';
import { run as instances } from './instances/instances.js';
import { run as mapReduce } from './mapReduce/mapReduce.js';
import { run as mapReduceMemory } from './mapReduce/mapReduceMemory.js';
import { run as overloadActors } from './overload/actors.js';
import { run as overloadStore } from './overload/store.js';
import { run as redis } from './redis/redis.js';
import { run as regression, runOrders as regressionOrders } from './regression.js';
import { run as shards } from './shards/shards.js';
import { run as simulator } from './simulator.js';
import { run as instancesCapacity } from './size/instanceCapacity.js';
import { run as stackSize } from './size/largeCluster.js';
import { run as restart } from './size/restart.js';
import { type Print, print } from './table.js';
import { run as testing } from './testing/testing.js';

/**
 * A benchmark prints its tables and returns whether it met all targets. It throws if it cannot take
 * its measurements.
 */
type Benchmark = (print: Print, size?: number) => Promise<boolean>;

const benchmarks: Readonly<Record<string, Benchmark>> = {
  simulator,
  instances,
  instancesCapacity,
  instancesIdle,
  mapReduce,
  mapReduceMemory,
  overloadActors,
  overloadStore,
  restart,
  stackSize,
  cluster,
  failover,
  failoverBacklogs,
  redis,
  regression,
  regressionOrders,
  shards,
  hostile,
  testing,
};

async function main(args: readonly string[]): Promise<number> {
  const isSize = (argument: string) => /^[1-9]\d*$/u.test(argument);
  const names = args.filter((argument) => !isSize(argument));
  const size = args.filter(isSize).map(Number).at(-1);
  const unknownName = names.find((name) => !Object.hasOwn(benchmarks, name));
  if (unknownName !== undefined) {
    print(`Unknown benchmark ${unknownName}: choose from ${Object.keys(benchmarks).join(', ')}.`);
    return 1;
  }
  const failedNames: string[] = [];
  for (const name of names.length > 0 ? names : Object.keys(benchmarks)) {
    print(`== ${name}`);
    try {
      if (!(await benchmarks[name]!(print, size))) failedNames.push(name);
    } catch (error) {
      print((error as Error).message);
      failedNames.push(name);
    }
    print('');
  }
  if (failedNames.length === 0) return 0;
  print(`These benchmarks failed or missed a target: ${failedNames.join(', ')}.`);
  return 1;
}

process.exit(await main(process.argv.slice(2)));
