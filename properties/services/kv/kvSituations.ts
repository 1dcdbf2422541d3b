/** Coverage counters: detects the situations that simulated Redis clients must sometimes reach. */
import type { KvOperation } from './kvClients.js';
import { blockingOf, bodyOf, keysOf, kvCommands, repliesOf } from './kvCommands.js';
import { slotOfKey } from './kvHistory.js';
import { readAllCommands } from './model/collectionCommands.js';
import { tokenNamesIn } from './observedValues.js';
import { byteLengthOf, isError } from './respClient.js';

type SituationDetector = (operation: KvOperation, history: readonly KvOperation[]) => boolean;

const isDone = ({ outcome }: KvOperation) => outcome === 'done';
const isNamed = ({ commands }: KvOperation, name: string) => commands[0]![0] === name;
const spansSlots = ({ commands }: KvOperation) => new Set(keysOf(commands).map(slotOfKey)).size > 1;

/** Whether the operation is a read that found a key missing, right after the key had been set. */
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

/** Returns a detector for commands that read at least `bytesMin` bytes from a collection. */
const readsCollection =
  (type: string | undefined, bytesMin: number): SituationDetector =>
  ({ commands, output }) =>
    repliesOf(commands, output).some((reply, position) => {
      const command = kvCommands[bodyOf(commands)[position]![0]!];
      if (command?.type === undefined || command.isWrite) return false;
      const text = JSON.stringify(reply);
      const hasElements = tokenNamesIn(text).length > 0;
      return (
        command.type === (type ?? command.type) && hasElements && byteLengthOf(text) >= bytesMin
      );
    });

/** Returns a detector for blocking commands that were woken by a later push. */
const detectsWakeUp =
  (kind: KvOperation['kind']): SituationDetector =>
  (item, history) => {
    if (item.kind !== kind || blockingOf(item.commands) === undefined) return false;
    const [element] = tokenNamesIn(JSON.stringify(item.output ?? null));
    const push = element && history.find(({ input }) => input!.includes(element));
    return !!push && push.called > item.called;
  };

const completesCommand =
  (name: string): SituationDetector =>
  (item) =>
    isDone(item) && item.sentNames!.includes(name);

const completesPlanChange =
  (type: string): SituationDetector =>
  ({ input, output }) =>
    input!.startsWith(`RAFTCHART PLAN {"type":"${type}"`) && typeof output === 'string';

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
  'a client read a key that had expired': observesExpiry,
  'KEYS listed keys': (item) =>
    isNamed(item, 'KEYS') && Array.isArray(item.output) && item.output.length > 0,
  'SCAN listed keys': (item) =>
    isNamed(item, 'SCAN') && Array.isArray(item.output) && item.output.length > 0,
  'a large value was read': ({ output }) => typeof output === 'string' && /<\d{5,}>/u.test(output),
  'a cluster-aware client was redirected': ({ output }) =>
    isError(output) && output.error.startsWith('MOVED'),
  'a write was rejected for lack of memory': ({ output }) =>
    isError(output) && output.error.startsWith('OOM '),
  'a running process closed a connection': ({ wasDropped }) => wasDropped === true,
  'a write was told that its outcome is unknown': ({ wasToldUnknown }) => wasToldUnknown === true,
  'the operator cancelled a plan': completesPlanChange('cancel'),
  'the operator relocated groups': completesPlanChange('locate'),
  'the operator repaired a group': completesPlanChange('repair'),
  'a write had an unknown outcome': ({ kind, outcome }) =>
    kind === 'command' && outcome === 'unknown',
  ...Object.fromEntries(
    Object.keys(readAllCommands).map((type) => [`a ${type} was read`, readsCollection(type, 0)]),
  ),
  'a collection larger than a chunk of a move was read': readsCollection(undefined, 256 * 1_024),
  'a script ran by EVAL': completesCommand('EVAL'),
  'a script ran by EVALSHA': completesCommand('EVALSHA'),
  'a script ran in a transaction on several slots': (item, history) =>
    isNamed(item, 'MULTI') && spansSlots(item) && completesCommand('EVAL')(item, history),
  'a script was rolled back': ({ output }) => isError(output) && output.error.includes('exceeded'),
  'a script ran out of steps': ({ output }) =>
    isError(output) && output.error.startsWith('ERR the command exceeded the limit of steps'),
  'a limit discarded a transaction': ({ output }) =>
    isError(output) && output.error.includes('discarded because of a limit'),
  'a push woke a blocked pop': detectsWakeUp('command'),
  'an entry woke a blocked XREAD': detectsWakeUp('query'),
  'an entry woke a consumer of a stream': (item, history) =>
    isNamed(item, 'XREADGROUP') && detectsWakeUp('command')(item, history),
  'a pending entry of a stream was claimed': (item) =>
    /^X(AUTO)?CLAIM/u.test(item.input!) &&
    tokenNamesIn(JSON.stringify(item.output ?? null)).length > 0,
  'a bit was counted': (item) => isNamed(item, 'BITCOUNT') && Number(item.output) > 0,
  'a blocking command timed out': ({ commands, output }) =>
    output === null && blockingOf(commands) !== undefined,
  'the connection of a blocking pop closed': ({ commands, kind, outcome, returned }) =>
    kind === 'command' &&
    outcome === 'unknown' &&
    returned !== undefined &&
    blockingOf(commands) !== undefined,
};

export const kvSituations: readonly string[] = Object.keys(detectors);

export function countKvSituations(
  history: readonly KvOperation[],
  counters: Record<string, number>,
): void {
  for (const [situation, isSeen] of Object.entries(detectors))
    counters[situation]! += history.filter((operation) => isSeen(operation, history)).length;
}
