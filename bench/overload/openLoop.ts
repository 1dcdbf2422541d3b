/**
 * The open-loop benchmark: calls arrive whether or not earlier ones have ended.
 *
 * Capacity is the rate of a second, equal cluster, the *reference*, which a closed loop keeps busy
 * at the same time. So a change of the machine's speed, and the load generator's own work, affect
 * both rates alike. Every run is judged by its worse half.
 * Each call is costly for the servers, so that they are the bottleneck.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { OutcomeType } from '../../machines/state/outcome.js';
import type { RaftchartCluster } from '../harness/raftchartCluster.js';
import { range } from '../instances/systems/system.js';
import { formatNumber, type Print, tableLines } from '../table.js';

export interface Target {
  readonly cluster: RaftchartCluster;
  /** The number of concurrent calls that keeps the servers busy without a pause. */
  readonly closedLoopWidth: number;
  call(n: number): Promise<OutcomeType>;
  /** Returns how many calls have taken effect. */
  countApplied(): Promise<number>;
  /** Does what an operator might do during the load. */
  operate(): Promise<unknown>;
  /** Returns how often a worker has lost an activity. */
  countLostWork?(): number;
}

/** Starts a cluster with its clients, and stops them when `use` has ended. */
type WithTarget = (use: (target: Target) => Promise<boolean>) => Promise<boolean>;

const loadFactors = [2, 5];
/** The load is this much higher, because it follows the reference's rate with a delay. */
const loadMargin = 1.1;
/** The share of the capacity that each half of a run must reach. */
const shareMin = 0.8;
/** A generator that is busier than this may be the bottleneck. */
const utilizationMax = 0.9;
const warmUpMs = 10_000;
const header = [
  'load',
  'done/s',
  '% of capacity',
  'notDone',
  '% unknown',
  'elections',
  'unready',
  'lost work',
  'operator ms',
  'drain ms',
  'generator %',
];

type Run = Awaited<ReturnType<typeof runOpenLoop>>;

/** Makes the calls to one cluster, and counts their outcomes. */
class Caller {
  readonly target: Target;
  readonly totals = { done: 0, notDone: 0, unknown: 0 };
  closedLoopFailures = 0;
  #callCount = 0;

  constructor(target: Target) {
    this.target = target;
  }

  async call(): Promise<OutcomeType> {
    const outcome = await this.target.call(this.#callCount++);
    this.totals[outcome]++;
    return outcome;
  }

  /** Runs a closed loop, until the returned function is called. */
  saturate(): () => Promise<unknown> {
    const [stop, width] = [new AbortController(), this.target.closedLoopWidth];
    const loops = range(width).map(async (n) => {
      // The loop widens gradually, because servers that have just started are slow.
      await sleep((n / width) * (warmUpMs / 2));
      while (!stop.signal.aborted) if ((await this.call()) !== 'done') this.closedLoopFailures++;
    });
    return () => {
      stop.abort();
      return Promise.all(loops);
    };
  }
}

export function measureOverload(withTarget: WithTarget, print: Print, seconds: number) {
  return withTarget((target) =>
    withTarget((reference) => compare(new Caller(target), new Caller(reference), print, seconds)),
  );
}

async function compare(
  caller: Caller,
  reference: Caller,
  print: Print,
  seconds: number,
): Promise<boolean> {
  const runs: Run[] = [];
  for (const factor of loadFactors)
    runs.push(await runOpenLoop(caller, reference, factor, seconds));
  const rows = runs.map((run) => [
    `${run.load.toFixed(1)}x`,
    ...[run.worse.rate, 100 * run.worse.share, run.notDone, run.unknownPercent].map(formatNumber),
    ...run.incidents.map(String),
    ...[run.operatorMs, run.drainMs, 100 * run.utilization].map(formatNumber),
  ]);
  for (const line of tableLines(header, rows)) print(line);
  const problems = runs.flatMap((run, index) =>
    missedTargets(run).map((miss) => `Run ${index + 1} missed a target: ${miss}.`),
  );
  if (runs.some((run) => run.load < run.factor || run.utilization >= utilizationMax))
    problems.push('Invalid: the generator was the bottleneck.');
  const failureCount = caller.closedLoopFailures + reference.closedLoopFailures;
  if (failureCount > 0) problems.push(`${failureCount} calls of the closed loops failed.`);
  for (const problem of problems) print(problem);
  const [applied, { done, unknown }] = [await caller.target.countApplied(), caller.totals];
  print(`${applied} calls took effect; ${done} were done and ${unknown} unknown.`);
  return problems.length === 0 && done <= applied && applied <= done + unknown;
}

function missedTargets(run: Run): string[] {
  const targets: [isMet: boolean, description: string][] = [
    [run.worse.share >= shareMin, `at least ${100 * shareMin} % of the capacity`],
    [run.unknownPercent < 1, 'less than 1 % of unknown outcomes'],
    [run.incidents.every((count) => count === 0), 'no election, unready server or lost work'],
    [run.operatorMs < Infinity, 'no failed request of the operator'],
  ];
  return targets.filter(([isMet]) => !isMet).map(([, description]) => description);
}

async function runOpenLoop(caller: Caller, reference: Caller, factor: number, seconds: number) {
  const { target } = caller;
  const [stopReference, stopWarmUp] = [reference.saturate(), caller.saturate()];
  await sleep(warmUpMs);
  const { term } = await target.cluster.leader();
  const warmUp = stopWarmUp();
  const calls: Promise<OutcomeType>[] = [];
  const doneAtStart = reference.totals.done;
  const offerHalf = async () => {
    const [done, capacity] = [caller.totals.done, reference.totals.done];
    const startMs = performance.now();
    while (performance.now() < startMs + 500 * seconds) {
      await sleep(5);
      const dueCount = loadMargin * factor * (reference.totals.done - doneAtStart) - calls.length;
      // The reference answers in bursts, which the load must not repeat.
      for (let count = dueCount / 50; count > 0; count--) calls.push(caller.call());
    }
    const doneCount = caller.totals.done - done;
    return {
      rate: (1_000 * doneCount) / (performance.now() - startMs),
      share: doneCount / (reference.totals.done - capacity),
    };
  };
  const idleLoop = performance.eventLoopUtilization();
  const observing = observe(target, seconds);
  const [first, second] = [await offerHalf(), await offerHalf()];
  const { utilization } = performance.eventLoopUtilization(idleLoop);
  const load = calls.length / (reference.totals.done - doneAtStart);
  const endMs = performance.now();
  const [outcomes] = await Promise.all([Promise.all(calls), stopReference(), warmUp]);
  const drainMs = performance.now() - endMs;
  const countOf = (type: OutcomeType) => outcomes.filter((outcome) => outcome === type).length;
  const { unreadyCount, operatorMs } = await observing;
  const elections = (await target.cluster.leader()).term - term;
  return {
    factor,
    load,
    worse: first.share < second.share ? first : second,
    notDone: countOf('notDone'),
    unknownPercent: (100 * countOf('unknown')) / outcomes.length,
    incidents: [elections, unreadyCount, target.countLostWork?.() ?? 0],
    operatorMs,
    drainMs,
    utilization,
  };
}

/** Returns the failed readiness probes, and the operator's longest wait (infinite on failure). */
async function observe(target: Target, seconds: number) {
  let [unreadyCount, operatorMs] = [0, 0];
  for (const endMs = performance.now() + 1_000 * seconds; performance.now() < endMs;) {
    const startMs = performance.now();
    await target.operate().catch(() => (operatorMs = Infinity));
    operatorMs = Math.max(operatorMs, performance.now() - startMs);
    for (const port of target.cluster.httpPorts)
      if (!(await fetch(`http://127.0.0.1:${port}/ready`)).ok) unreadyCount++;
    await sleep(500);
  }
  return { unreadyCount, operatorMs };
}
