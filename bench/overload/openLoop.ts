/**
 * The open-loop benchmark: calls arrive at a fixed rate, whether or not earlier ones have ended.
 *
 * Capacity is the best rate that the servers ever reach: in closed loops before and after each run,
 * or in one half of a run. A load is repeated if it proves to be less than its multiple of that.
 * Every run is judged by its worse half, against the final capacity.
 * Each call is costly for the servers, so that they are the bottleneck.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { OutcomeType } from '../../machines/state/outcome.js';
import type { RaftchartCluster } from '../harness/raftchartCluster.js';
import { range } from '../instances/systems/system.js';
import { formatNumber, type Print, tableLines } from '../table.js';

export interface Target {
  readonly cluster: RaftchartCluster;
  call(n: number): Promise<OutcomeType>;
  /** Returns how many calls have taken effect. */
  countApplied(): Promise<number>;
  /** Does what an operator might do during the load. */
  operate(): Promise<unknown>;
  /** Returns how often a worker has lost an activity. */
  countLostWork?(): number;
}

const loadFactors = [2, 5];
/** The load is this much higher, so that a slightly better capacity needs no further run. */
const loadMargin = 1.1;
const runsMax = 5;
/** The share of the capacity that each half of a run must reach. */
const shareMin = 0.8;
/** A generator that is busier than this may be the bottleneck. */
const utilizationMax = 0.9;
const closedLoopWidths = [32, 128, 512];
const closedLoopMs = 3_000;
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

type Call = () => Promise<OutcomeType>;
type Run = Awaited<ReturnType<typeof runOpenLoop>>;

export async function measureOverload(
  target: Target,
  print: Print,
  seconds: number,
): Promise<boolean> {
  const totals = { done: 0, notDone: 0, unknown: 0 };
  let callCount = 0;
  const call: Call = async () => {
    const outcome = await target.call(callCount++);
    totals[outcome]++;
    return outcome;
  };
  let capacity = await closedLoopRate(call);
  let slowestRate = capacity;
  let isMet = totals.done === callCount;
  if (!isMet) print(`${callCount - totals.done} calls of the closed loops failed.`);
  const runs: Run[] = [];
  const missingFactor = (): number | undefined =>
    loadFactors.find(
      (factor) =>
        !runs.some((run) => run.factor === factor && run.offeredRate >= factor * capacity),
    );
  for (
    let factor = missingFactor();
    factor !== undefined && runs.length < runsMax;
    factor = missingFactor()
  ) {
    const run = await runOpenLoop(target, call, { factor, capacity, seconds });
    runs.push(run);
    const rateAfter = await closedLoopRate(call);
    capacity = Math.max(capacity, run.bestRate, rateAfter);
    slowestRate = Math.min(slowestRate, rateAfter);
  }
  print(`Capacity: ${formatNumber(capacity)} calls/s.`);
  if (slowestRate < shareMin * capacity) {
    const percent = formatNumber((100 * slowestRate) / capacity);
    print(
      `A closed loop reached only ${percent} % of that, so the machine's speed may have changed.`,
    );
  }
  const rows = runs.map((run) => [
    `${(run.offeredRate / capacity).toFixed(1)}x`,
    ...[run.worstRate, (100 * run.worstRate) / capacity, run.notDone, run.unknownPercent].map(
      formatNumber,
    ),
    ...run.incidents.map(String),
    ...[run.operatorMs, run.drainMs, 100 * run.utilization].map(formatNumber),
  ]);
  for (const line of tableLines(header, rows)) print(line);
  const isValid =
    missingFactor() === undefined && runs.every((run) => run.utilization < utilizationMax);
  if (!isValid) print('Invalid: the capacity kept rising, or the generator was the bottleneck.');
  const misses = runs.flatMap((run, index) =>
    missedTargets(run, capacity).map((miss) => `Run ${index + 1} missed a target: ${miss}.`),
  );
  for (const miss of misses) print(miss);
  isMet &&= isValid && misses.length === 0;
  const applied = await target.countApplied();
  print(`${applied} calls took effect; ${totals.done} were done and ${totals.unknown} unknown.`);
  const isExact = totals.done <= applied && applied <= totals.done + totals.unknown;
  if (!isExact) print('A call was lost or repeated.');
  return isMet && isExact;
}

function missedTargets(run: Run, capacity: number): string[] {
  const targets: [isMet: boolean, description: string][] = [
    [run.worstRate >= shareMin * capacity, `at least ${100 * shareMin} % of the capacity`],
    [run.unknownPercent < 1, 'less than 1 % of unknown outcomes'],
    [run.incidents.every((count) => count === 0), 'no election, unready server or lost work'],
    [run.operatorMs < Infinity, 'no failed request of the operator'],
  ];
  return targets.filter(([isMet]) => !isMet).map(([, description]) => description);
}

/** Returns the best rate of successes, per second. */
async function closedLoopRate(call: Call): Promise<number> {
  let rate = 0;
  for (const width of closedLoopWidths) {
    const startMs = performance.now();
    let doneCount = 0;
    const loop = async (): Promise<void> => {
      while (performance.now() < startMs + closedLoopMs) if ((await call()) === 'done') doneCount++;
    };
    await Promise.all(range(width).map(loop));
    rate = Math.max(rate, (1_000 * doneCount) / (performance.now() - startMs));
  }
  return rate;
}

async function runOpenLoop(
  target: Target,
  call: Call,
  { factor, capacity, seconds }: Readonly<Record<'factor' | 'capacity' | 'seconds', number>>,
) {
  const { term } = await target.cluster.leader();
  const counts = { done: 0, notDone: 0, unknown: 0 };
  const countedCall = async (): Promise<void> => {
    counts[await call()]++;
  };
  const offerHalf = async () => {
    const [{ done }, startMs] = [counts, performance.now()];
    const calls = await offer(countedCall, loadMargin * factor * capacity, seconds / 2);
    const elapsedSeconds = (performance.now() - startMs) / 1_000;
    return {
      calls,
      offeredRate: calls.length / elapsedSeconds,
      rate: (counts.done - done) / elapsedSeconds,
    };
  };
  const idleLoop = performance.eventLoopUtilization();
  const observing = observe(target, seconds);
  const [first, second] = [await offerHalf(), await offerHalf()];
  const { utilization } = performance.eventLoopUtilization(idleLoop);
  const endMs = performance.now();
  const { length } = await Promise.all([...first.calls, ...second.calls]);
  const drainMs = performance.now() - endMs;
  const { unreadyCount, operatorMs } = await observing;
  const elections = (await target.cluster.leader()).term - term;
  return {
    factor,
    offeredRate: Math.min(first.offeredRate, second.offeredRate),
    bestRate: Math.max(first.rate, second.rate),
    worstRate: Math.min(first.rate, second.rate),
    notDone: counts.notDone,
    unknownPercent: (100 * counts.unknown) / length,
    incidents: [elections, unreadyCount, target.countLostWork?.() ?? 0],
    operatorMs,
    drainMs,
    utilization,
  };
}

/** Resolves with the calls when the last one has been made. */
async function offer(call: () => Promise<void>, rate: number, seconds: number) {
  const [calls, startMs]: [Promise<void>[], number] = [[], performance.now()];
  while (calls.length < rate * seconds) {
    await sleep(5);
    const dueCount = rate * Math.min(seconds, (performance.now() - startMs) / 1_000);
    while (calls.length < dueCount) calls.push(call());
  }
  return calls;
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
