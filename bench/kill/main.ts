/**
 * The kill test: crash testing of real `raftchart serve` processes, in the style of Jepsen.
 *
 * Workers append unique tags to a few keys, through ioredis and the native client (appending/), and
 * record each outcome as done, not done or unknown (history.ts). Meanwhile a scenario injects
 * faults. At the end, the keys are read through every server and checked (verify.ts).
 *
 * Scenarios:
 * - faultRun.ts kills or suspends the leader, followers, a majority and all servers (trial.ts).
 * - members/ adds, removes and replaces servers, first without and then with kills.
 * - shards/ moves slots between groups under kills, and checks counters and transactions instead of
 *   tags.
 * - cases/ kills leaders under an adverse condition, and compares the downtime with etcd's.
 * - soak/ qualifies a release: it mixes faults, upgrades and deploys for hours, on request only.
 *
 * Guarantees checked: an acknowledged append is present exactly once and in real-time order; an
 * append reported as not done is absent; nothing is acknowledged without a majority; and gaps in
 * acknowledgements are bounded (rounds.ts). A violation gives exit code 1, and the servers' data
 * and logs are kept. docs/internals/kill.md has the details.
 *
 * Limits: all servers run on one machine. SIGKILL does not drop the page cache, so power loss is
 * not tested, and neither are network partitions; the simulator covers both. The seed fixes the
 * random choices, but not the timing, so a run cannot be replayed.
 */

import { mkdirSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { keepBenchFolder, makeBenchFolder } from '../harness/processes.js';
import { print } from '../table.js';
import { killCases } from './cases/killCases.js';
import { runCase } from './cases/runCase.js';
import { runFaults } from './faultRun.js';
import { type KillOptions, parseOptions, type ScenarioName, usage } from './killOptions.js';
import { runMembers } from './members/membersRun.js';
import { runShards } from './shards/shardsRun.js';
import { runSoak } from './soak/soakRun.js';

/** Runs one scenario, and returns a message for each violated guarantee. */
async function runScenario(name: ScenarioName, options: KillOptions, folder: string) {
  const scenarioFolder = join(folder, name);
  mkdirSync(scenarioFolder);
  if (name === 'faults') return runFaults(options, scenarioFolder, print);
  if (name === 'members') return runMembers(options, scenarioFolder, print);
  if (name === 'shards') return runShards(options, scenarioFolder, print);
  if (name === 'soak') return runSoak(options, scenarioFolder, print);
  const caseOptions = { ...options, rounds: options.kills, repeats: 0 };
  return runCase(killCases[name], caseOptions, scenarioFolder, print);
}

async function main(args: readonly string[]): Promise<number> {
  const options = args.includes('--help') ? usage : parseOptions(args);
  if (typeof options === 'string') {
    print(options);
    return options === usage ? 0 : 2;
  }
  const folder = makeBenchFolder('kill-');
  // The logs of a soak are worth keeping even if it is interrupted, or passes.
  if (options.runs.includes('soak')) keepBenchFolder(folder);
  const violations: string[] = [];
  for (const name of options.runs) {
    print(`== ${name}`);
    try {
      for (const line of await runScenario(name, options, folder))
        violations.push(`${name}: ${line}`);
    } catch (error) {
      violations.push(`${name}: ${(error as Error).message}`);
    }
    print('');
  }
  const load = loadavg()[0]!.toFixed(1);
  print(`Machine: ${availableParallelism()} processors, load average ${load} in the last minute`);
  print('');
  for (const line of violations) print(`VIOLATED  ${line}`);
  if (violations.length > 0) {
    keepBenchFolder(folder);
    print(`Data and logs of the servers: ${folder}`);
    return 1;
  }
  print('All guarantees held.');
  return 0;
}

process.exit(await main(process.argv.slice(2)));
