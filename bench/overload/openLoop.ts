/**
 * The open-loop benchmark: calls arrive at a fixed rate, whether or not earlier ones have ended.
 *
 * Capacity is the best rate of closed loops. Each call is costly for the servers, so that they are
 * the bottleneck; the table shows how busy the generator was.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { OutcomeType } from '../../machines/outcome.js';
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
const closedLoopWidths = [32, 256];
const closedLoopMs = 3_000;
const recoveryMs = 2_000;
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
  'ms after 2 s',
  'generator %',
];

export async function measureOverload(
  target: Target,
  print: Print,
  seconds: number,
): Promise<boolean> {
  const totals = { done: 0, notDone: 0, unknown: 0 };
  let callCount = 0;
  const call = async (): Promise<void> => void totals[await target.call(callCount++)]++;
  let capacity = 0;
  // The first loop also warms the servers up.
  for (const width of [8, ...closedLoopWidths]) {
    const [{ done }, startMs] = [totals, performance.now()];
    const loop = async (): Promise<void> => {
      while (performance.now() < startMs + closedLoopMs) await call();
    };
    await Promise.all(range(width).map(loop));
    capacity = Math.max(capacity, (1_000 * (totals.done - done)) / (performance.now() - startMs));
  }
  const normalMs = await meanLatencyMs(call);
  print(`Capacity: ${formatNumber(capacity)} calls/s. Latency: ${formatNumber(normalMs)} ms.`);
  const rows: string[][] = [];
  let isMet = totals.done === callCount;
  if (!isMet) print(`${callCount - totals.done} calls of the closed loops failed.`);
  for (const factor of loadFactors) {
    const [before, { term }] = [{ ...totals }, await target.cluster.leader()];
    const idleLoop = performance.eventLoopUtilization();
    const observing = observe(target, seconds);
    const calls = await offer(call, factor * capacity, seconds);
    const rate = (totals.done - before.done) / seconds;
    const { utilization } = performance.eventLoopUtilization(idleLoop);
    await sleep(recoveryMs);
    const afterMs = await meanLatencyMs(call);
    await Promise.all(calls);
    const { unreadyCount, operatorMs } = await observing;
    const unknownPercent = (100 * (totals.unknown - before.unknown)) / calls.length;
    const elections = (await target.cluster.leader()).term - term;
    const incidents = [elections, unreadyCount, target.countLostWork?.() ?? 0];
    isMet &&= rate >= 0.8 * capacity && unknownPercent < 1 && afterMs < 2 * normalMs;
    isMet &&= incidents.every((count) => count === 0) && operatorMs < Infinity;
    rows.push([
      `${factor}x`,
      ...[rate, (100 * rate) / capacity, totals.notDone - before.notDone, unknownPercent].map(
        formatNumber,
      ),
      ...incidents.map(String),
      ...[operatorMs, afterMs, 100 * utilization].map(formatNumber),
    ]);
  }
  for (const line of tableLines(header, rows)) print(line);
  const applied = await target.countApplied();
  print(`${applied} calls took effect; ${totals.done} were done and ${totals.unknown} unknown.`);
  return isMet && totals.done <= applied && applied <= totals.done + totals.unknown;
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

/** A median would hide that the first call has waited for a backlog. */
async function meanLatencyMs(call: () => Promise<void>, count = 50): Promise<number> {
  const startMs = performance.now();
  for (let n = 0; n < count; n++) await call();
  return (performance.now() - startMs) / count;
}

/** Returns the failed readiness probes, and the operator's longest wait (infinite on failure). */
async function observe(target: Target, seconds: number) {
  let [unreadyCount, operatorMs] = [0, 0];
  for (const endMs = performance.now() + 1_000 * seconds; performance.now() < endMs; ) {
    const startMs = performance.now();
    await target.operate().catch(() => (operatorMs = Infinity));
    operatorMs = Math.max(operatorMs, performance.now() - startMs);
    for (const port of target.cluster.httpPorts)
      if (!(await fetch(`http://127.0.0.1:${port}/ready`)).ok) unreadyCount++;
    await sleep(500);
  }
  return { unreadyCount, operatorMs };
}
