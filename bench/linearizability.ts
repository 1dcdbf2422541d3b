/**
 * Measures the linearizability checker on key-value histories of 50 clients and 1,700 operations,
 * with and without defects. Porcupine checks a history of that size in 0.15 s. The baseline is one
 * pass over the operations in call order.
 */

import { maxOf, minOf } from '../machines/basics/arrays.js';
import { checkLinearizable } from '../sim/linearizability/checkLinearizable.js';
import { kv } from '../sim/linearizability/kv.js';
import { type KvHistoryOptions, kvHistory } from '../sim/testSupport/kvHistory.js';
import { median } from './percentile.js';
import { formatNumber, type Print, tableLines } from './table.js';

const roundCount = 3;
const seeds = [1, 2, 3, 4, 5];
/** The target time: three times what the Porcupine checker needs for a history of this size. */
const targetMs = 450;

interface HistoryCase {
  readonly name: string;
  readonly options: Omit<KvHistoryOptions, 'seed'>;
}

const historySize = { clients: 50, operations: 1_700, keys: 10 };
const historyCases: readonly HistoryCase[] = [
  { name: 'with 10 keys', options: historySize },
  { name: 'and 5 % unknown', options: { ...historySize, unknownPercent: 5 } },
  { name: 'and a stale read', options: { ...historySize, defect: 'staleRead' } },
  { name: 'and a lost append', options: { ...historySize, defect: 'lostAppend' } },
  { name: 'and an append done twice', options: { ...historySize, defect: 'duplicatedAppend' } },
  { name: 'with 5 keys', options: { ...historySize, keys: 5 } },
  { name: 'with 3 keys', options: { ...historySize, keys: 3 } },
];

export async function run(print: Print): Promise<boolean> {
  print(
    'Linearizability: 50 clients, 1,700 operations on a key-value store; CPU ms per ' +
      `history, for ${seeds.length} histories, each the median of ${roundCount} rounds`,
  );
  let isMet = true;
  const cells = historyCases.map(({ name, options }) => {
    const timings = seeds.map((seed) => measureCheck({ ...options, seed }));
    const times = timings.map(({ ms }) => ms);
    const undecidedCount = timings.filter(({ verdict }) => verdict === 'undecided').length;
    if (undecidedCount > 0 || maxOf(times) > targetMs) isMet = false;
    const ratio = median(timings.map(({ ms, onePassMs }) => ms / onePassMs));
    const figures = [minOf(times), median(times), maxOf(times), ratio];
    return [name, ...figures.map(formatNumber), `${undecidedCount}`];
  });
  const header = ['', 'min', 'median', 'max', 'times one pass', 'undecided'];
  for (const line of tableLines(header, cells)) print(`  ${line}`);
  print(`  target: each within ${targetMs} ms: ${isMet ? 'met' : 'MISSED'}`);
  return isMet;
}

interface CheckTiming {
  readonly ms: number;
  readonly onePassMs: number;
  readonly verdict: string;
}

function measureCheck(options: KvHistoryOptions): CheckTiming {
  const history = kvHistory(options);
  let verdict = '';
  const times = Array.from({ length: roundCount }, () =>
    cpuTimeMs(() => {
      ({ verdict } = checkLinearizable(history, kv));
    }),
  );
  const passCount = 20;
  const passesMs = cpuTimeMs(() => {
    for (let i = 0; i < passCount; i++) applyAll(history);
  });
  return { ms: median(times), onePassMs: passesMs / passCount, verdict };
}

/** Measures CPU time, which is less sensitive to other load than wall time. */
function cpuTimeMs(work: () => void): number {
  const cpuBefore = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(cpuBefore);
  return (user + system) / 1_000;
}

/** The baseline: applies every operation once to the state of its key. */
function applyAll(history: ReturnType<typeof kvHistory>): void {
  const states = new Map<string, string | null>();
  for (const { input } of history) {
    const nextState = kv.step(states.get(input.key) ?? null, input);
    // Reading a character forces V8 to flatten the concatenated string.
    if (nextState !== false && nextState !== null) nextState.charCodeAt(nextState.length - 1);
    if (nextState !== false) states.set(input.key, nextState);
  }
}
