/** Finds the situations in a history of Redis clients that a search must reach. */
import type { KvOperation } from './kvClients.js';
import { keysOf, kvCommands } from './kvCommands.js';
import { slotOfKey } from './kvHistory.js';
import { isError } from './respClient.js';

type SituationDetector = (operation: KvOperation, history: readonly KvOperation[]) => boolean;

const isDone = ({ outcome }: KvOperation) => outcome === 'done';
const isNamed = ({ commands }: KvOperation, name: string) => commands[0]![0] === name;
const spansSlots = ({ commands }: KvOperation) => new Set(keysOf(commands).map(slotOfKey)).size > 1;

/** Whether the operation is a read that found a key gone, just after the key had been set. */
const observesExpiry: SituationDetector = (read, history) => {
  const [name, key] = read.commands[0]!;
  if (name !== 'GET' || read.output !== null) return false;
  const write = history.findLast(
    (other) =>
      other.kind === 'command' &&
      other.called <= read.returned! &&
      (isNamed(other, 'FLUSHALL') || keysOf(other.commands).includes(key!)),
  );
  if (write === undefined || !isDone(write) || write.returned! > read.called) return false;
  const [writeName, ...args] = write.commands[0]!;
  const ttlMs = writeName === 'SET' ? kvCommands[writeName]!.ttlMs!(args) : undefined;
  return ttlMs !== undefined && read.called < write.returned! + ttlMs + 50;
};

const detectors: Readonly<Record<string, SituationDetector>> = {
  'a command on several slots was done': (item) =>
    isDone(item) && item.commands.length === 1 && spansSlots(item),
  'a transaction on several slots committed': (item) =>
    isDone(item) && isNamed(item, 'MULTI') && spansSlots(item),
  'a transaction committed after WATCH': (item) => isDone(item) && item.watches.length > 0,
  'WATCH aborted a transaction': (item) => isNamed(item, 'MULTI') && item.output === null,
  'a key that had never been written was watched': (item, history) =>
    isDone(item) &&
    isNamed(item, 'WATCH') &&
    !history.some(
      ({ kind, called, commands }) =>
        kind === 'command' &&
        called <= item.returned! &&
        keysOf(commands).includes(item.commands[0]![1]!),
    ),
  'a key expired under a reader': observesExpiry,
  'KEYS listed keys': (item) =>
    isNamed(item, 'KEYS') && Array.isArray(item.output) && item.output.length > 0,
  'SCAN listed keys': (item) =>
    isNamed(item, 'SCAN') && Array.isArray(item.output) && item.output.length > 0,
  'a large value was read': ({ output }) => typeof output === 'string' && /<\d{5,}>/u.test(output),
  'a cluster-aware client was redirected': ({ output }) =>
    isError(output) && output.error.startsWith('MOVED'),
  'a write had an unknown outcome': ({ kind, outcome }) =>
    kind === 'command' && outcome === 'unknown',
};

export const kvSituations: readonly string[] = Object.keys(detectors);

/** Adds the situations of a history to the counters. */
export function countKvSituations(
  history: readonly KvOperation[],
  counters: Record<string, number>,
): void {
  for (const [situation, isSeen] of Object.entries(detectors))
    counters[situation]! += history.filter((operation) => isSeen(operation, history)).length;
}
