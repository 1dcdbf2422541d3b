/** Generates linearizable concurrent key-value histories, for testing checkers. */

import type { KvInput, KvValue } from '../linearizability/kv.js';
import type { Operation } from '../linearizability/operation.js';
import { draw } from '../random.js';

/** A kind of bug to inject into a generated history. It occurs once, near the middle. */
export type KvDefect = 'staleRead' | 'lostAppend' | 'duplicatedAppend';

export interface KvHistoryOptions {
  readonly seed: number;
  readonly clients: number;
  readonly operations: number;
  readonly keys: number;
  /** The percentage of operations that never return; half of them take effect. Default 0. */
  readonly unknownPercent?: number;
  readonly defect?: KvDefect;
}

type KvOperation = Operation<KvInput, KvValue>;

interface PlannedOperation {
  readonly client: number;
  readonly input: KvInput;
  readonly called: number;
  readonly effectMs: number;
  readonly returned: number;
  readonly isUnknown: boolean;
  readonly isLost: boolean;
}

/** The `purpose` argument for `draw`. It gives this file an independent random stream. */
const randomStreamId = 100;
/** An operation takes 1 to 100 ms, and a client pauses for less than 5 ms between operations. */
const durationMsMax = 100;
const pauseMsMax = 5;

/** Returns a history sorted by call time. Deterministic for the same options. */
export function kvHistory(options: KvHistoryOptions): KvOperation[] {
  const planned = planOperations(options).sort((a, b) => a.effectMs - b.effectMs);
  const store = new Map<string, { value: KvValue; earlier: KvValue }>();
  const defectiveIndex = defectIndex(planned, options.defect);
  const operations = planned.map((operation, i): KvOperation => {
    const { input, client, called, returned, isUnknown, isLost } = operation;
    const defect = i === defectiveIndex ? options.defect : undefined;
    const entry = store.get(input.key) ?? { value: null, earlier: null };
    store.set(input.key, entry);
    if (!isLost && defect !== 'lostAppend') applyWrite(entry, input, defect === 'duplicatedAppend');
    if (isUnknown) return { client, input, called, outcome: 'unknown' };
    if (input.type !== 'get') return { client, input, called, returned, outcome: 'done' };
    const output = defect === 'staleRead' ? entry.earlier : entry.value;
    return { client, input, output, called, returned, outcome: 'done' };
  });
  return operations.sort((a, b) => a.called - b.called);
}

function applyWrite(
  entry: { value: KvValue; earlier: KvValue },
  input: KvInput,
  isDuplicated: boolean,
) {
  if (input.type === 'get') return;
  entry.earlier = entry.value;
  const before = input.type === 'append' ? (entry.value ?? '') : '';
  entry.value = before + input.value + (isDuplicated ? input.value : '');
}

function planOperations(options: KvHistoryOptions): PlannedOperation[] {
  const { seed, clients, operations, keys, unknownPercent = 0 } = options;
  const freeAtMs = Array.from({ length: clients }, () => 0);
  return Array.from({ length: operations }, (_, i): PlannedOperation => {
    const randomBelow = (salt: number, bound: number) =>
      draw(seed, randomStreamId, i, salt) % bound;
    const client = i % clients;
    const called = freeAtMs[client]! + randomBelow(0, pauseMsMax);
    const returned = called + 1 + randomBelow(1, durationMsMax);
    freeAtMs[client] = returned;
    const effectMs = called + randomBelow(2, returned - called + 1);
    const value = `${client}.${Math.floor(i / clients)} `;
    const input = kvInput(`${randomBelow(3, keys)}`, randomBelow(4, 10), value);
    const isUnknown = randomBelow(5, 100) < unknownPercent;
    const isLost = isUnknown && randomBelow(6, 2) === 0;
    return { client, input, called, effectMs, returned, isUnknown, isLost };
  });
}

/** Half of the operations are gets, about one in twenty is a put, and the rest are appends. */
function kvInput(key: string, roll: number, value: string): KvInput {
  if (roll < 5) return { type: 'get', key };
  return { type: roll === 5 && value.charCodeAt(0) % 2 === 0 ? 'put' : 'append', key, value };
}

/** Returns the first index in the second half of `planned` where the defect is visible, or -1. */
function defectIndex(planned: readonly PlannedOperation[], defect: KvDefect | undefined): number {
  if (defect === undefined) return -1;
  const revealsDefect = defect === 'staleRead' ? isAfterAppend : isObservedAppend;
  const middle = Math.floor(planned.length / 2);
  return planned.findIndex((operation, i) => {
    if (i < middle || operation.isUnknown) return false;
    const isSameKey = (other: PlannedOperation) =>
      other.input.key === operation.input.key && !other.isUnknown;
    const before = planned.slice(0, i).filter(isSameKey);
    return revealsDefect(operation, before, planned.slice(i + 1).filter(isSameKey));
  });
}

/** Whether this is a get whose latest preceding write is an append that had already returned. */
function isAfterAppend({ called, input }: PlannedOperation, before: readonly PlannedOperation[]) {
  const last = before.findLast((other) => other.input.type !== 'get');
  return input.type === 'get' && last?.input.type === 'append' && last.returned < called;
}

/** Whether this is an append that a later get observes before the next put. */
function isObservedAppend(
  { returned, input }: PlannedOperation,
  _before: readonly PlannedOperation[],
  after: readonly PlannedOperation[],
): boolean {
  const next = after.find(
    (other) =>
      other.input.type === 'put' || (other.input.type === 'get' && other.called > returned),
  );
  return input.type === 'append' && next?.input.type === 'get';
}
