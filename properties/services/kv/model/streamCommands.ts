/**
 * The specification of the commands on streams, and on their consumer group `g`.
 *
 * Ids are `1-0`, `1-1` and so on, because the model cannot predict time-based ids. It leaves out
 * idle times, and consumers without pending entries, which a client creates while it waits.
 */
import type { RespValue } from '../respClient.js';
import {
  type Arguments,
  type Blocking,
  first,
  type KvCommand,
  type KvCommands,
  ofType,
  read,
  write,
} from './command.js';
import { itemsAt, type ModelStore, type Pair, pairsOf } from './values.js';

type Pending = [number: number, consumer: string, deliveryCount: number];

interface Group {
  /** The number of the first entry that the group has not delivered. */
  next: number;
  pending: Pending[];
}

/** A stream is stored as its entries, after one item with the other fields. */
interface Stream {
  trimmedCount: number;
  group?: Group | undefined;
  entries: Pair[];
}

function streamAt(store: ModelStore, key: string): Stream {
  const [fields = '{"trimmedCount":0}', ...items] = itemsAt(store, key, 'stream');
  return { ...(JSON.parse(fields) as Stream), entries: pairsOf(items) };
}

function putStream(store: ModelStore, key: string, stream: Stream, isWatched: boolean): void {
  const { trimmedCount, group, entries } = stream;
  group?.pending.sort(([a], [b]) => a - b);
  const items = ['stream', JSON.stringify({ trimmedCount, group }), ...entries.flat()];
  store.update(key, items.join(' '), isWatched);
}

const idOf = (number: number): string => `1-${number}`;
const numberOf = (id: string): number => Number(id.slice('1-'.length));
const endOf = ({ trimmedCount, entries }: Stream): number => trimmedCount + entries.length;

export function entriesAt(store: ModelStore, key: string): [id: string, entry: Pair][] {
  const { trimmedCount, entries } = streamAt(store, key);
  return entries.map((entry, index) => [idOf(trimmedCount + index), entry]);
}

/** Returns an entry as a reply has it. The fields of a trimmed entry are null. */
const entryOf = ({ trimmedCount, entries }: Stream, number: number): RespValue => [
  idOf(number),
  entries[number - trimmedCount] ?? null,
];

/** Runs a command on the group of a stream. Returns `missing` if there is no such group. */
function changeGroup(
  store: ModelStore,
  key: string,
  missing: RespValue,
  change: (group: Group, stream: Stream) => RespValue,
): RespValue {
  const stream = streamAt(store, key);
  if (stream.group === undefined) return missing;
  const reply = change(stream.group, stream);
  putStream(store, key, stream, false);
  return reply;
}

const noGroup = (key: string, suffix = ''): RespValue => ({
  error: `NOGROUP No such key '${key}' or consumer group 'g'${suffix}`,
});

/** Removes the pending entries for which `test` holds, and returns them. */
function takePending(group: Group, test: (pending: Pending) => boolean): Pending[] {
  const taken = group.pending.filter(test);
  group.pending = group.pending.filter((pending) => !test(pending));
  return taken;
}

/** Specifies the subcommands of XGROUP. */
function manageGroup(store: ModelStore, [subcommand, key, , argument]: Arguments): RespValue {
  const stream = streamAt(store, key!);
  const isNew = store.get(key!) === undefined;
  if (subcommand === 'CREATE') {
    if (stream.group) return { error: 'BUSYGROUP Consumer Group name already exists' };
    putStream(store, key!, { ...stream, group: { next: 0, pending: [] } }, isNew);
    return 'OK';
  }
  if (isNew) {
    const hint = 'you may want to use the MKSTREAM option to create an empty stream automatically.';
    return {
      error: `ERR The XGROUP subcommand requires the key to exist. Note that for CREATE ${hint}`,
    };
  }
  const error = `NOGROUP No such consumer group 'g' for key name '${key}'`;
  return changeGroup(store, key!, subcommand === 'DESTROY' ? 0 : { error }, (group, changed) => {
    if (subcommand === 'DELCONSUMER')
      return takePending(group, ([, consumer]) => consumer === argument).length;
    if (subcommand === 'DESTROY') changed.group = undefined;
    group.next = 0;
    return subcommand === 'DESTROY' ? 1 : 'OK';
  });
}

/** Specifies `XREADGROUP GROUP g consumer COUNT 2 BLOCK ms STREAMS key id`. */
function readGroup(store: ModelStore, args: Arguments): RespValue {
  const [consumer, key, id] = [args[2]!, args[8]!, args[9]!];
  const missing = noGroup(key, ' in XREADGROUP with GROUP option');
  return changeGroup(store, key, missing, (group, stream) => {
    if (id !== '>') {
      const history = group.pending.filter(([, owner]) => owner === consumer).slice(0, 2);
      for (const pending of history) if (pending[0] >= stream.trimmedCount) pending[2]++;
      return [[key, history.map(([number]) => entryOf(stream, number))]];
    }
    const from = Math.max(group.next, stream.trimmedCount);
    const numbers = [from, from + 1].filter((number) => number < endOf(stream));
    if (numbers.length === 0) return null;
    takePending(group, ([number]) => numbers.includes(number));
    for (const number of numbers) group.pending.push([number, consumer, 1]);
    group.next = numbers.at(-1)! + 1;
    return [[key, numbers.map((number) => entryOf(stream, number))]];
  });
}

/** Gives pending entries to a consumer. Returns the entries, and the ids of trimmed ones. */
function claim(group: Group, stream: Stream, consumer: string, numbers: readonly number[]) {
  const taken = takePending(group, ([number]) => numbers.includes(number));
  const kept = taken.filter(([number]) => number >= stream.trimmedCount);
  for (const [number, , count] of kept) group.pending.push([number, consumer, count + 1]);
  return {
    entries: kept.map(([number]) => entryOf(stream, number)),
    trimmedIds: taken.filter((pending) => !kept.includes(pending)).map(([number]) => idOf(number)),
  };
}

/** Returns the stream id that precedes the first entry of an XREAD reply. */
function idBefore(reply: RespValue | undefined): string {
  const firstId = Array.isArray(reply) ? (reply.flat(3)[1] as string) : undefined;
  return firstId === undefined ? '$' : idOf(numberOf(firstId) - 1);
}

/** Specifies `XREAD BLOCK ms STREAMS key id`. */
const streamRead: KvCommand = read(
  ['BLOCK ms STREAMS stream 1-1', 'BLOCK ms STREAMS stream $'],
  (position) => position === 3,
  (store, [, , , key, id]) => {
    const isNewer = ([other]: [string, unknown]) => numberOf(other) > numberOf(id!);
    const entries = entriesAt(store, key!).filter((entry) => id !== '$' && isNewer(entry));
    return entries.length === 0 ? null : [[key!, entries]];
  },
  {
    blocking: (args) => ({
      timeoutMs: Number(args[1]) || Infinity,
      sources: [args[3]!],
      // `$` stands for the last id at the start of the wait, which only the reply reveals.
      attemptOn: (_, reply) => [
        'XREAD',
        ...(args[4] === '$' ? args.with(4, idBefore(reply)) : args),
      ],
    }),
  },
);

/** The reads that show all that the model knows of a stream's group. */
export const groupReadsOf = (key: string): string[] => [
  `XINFO GROUPS ${key}`,
  `XPENDING ${key} g - + 999`,
];

const second = (position: number): boolean => position === 1;
const groupRead = 'GROUP g name COUNT 2 BLOCK ms STREAMS stream';

export const streamCommands: KvCommands = ofType('stream', {
  XADD: write(['stream 1-* name element'], first, (store, [key, , field, value]) => {
    const stream = streamAt(store, key!);
    stream.entries.push([field!, value!]);
    putStream(store, key!, stream, true);
    return idOf(endOf(stream) - 1);
  }),
  XTRIM: write(['stream MAXLEN 3'], first, (store, [key, , lengthMax]) => {
    const stream = streamAt(store, key!);
    const count = stream.entries.splice(0, stream.entries.length - Number(lengthMax)).length;
    stream.trimmedCount += count;
    if (count > 0) putStream(store, key!, stream, true);
    return count;
  }),
  XRANGE: read(['stream - +'], first, (store, [key]) => entriesAt(store, key!)),
  XLEN: read(['stream'], first, (store, [key]) => entriesAt(store, key!).length),
  XREAD: streamRead,
  XGROUP: write(
    [
      'CREATE stream g 0 MKSTREAM',
      'SETID stream g 0',
      'DELCONSUMER stream g name',
      'DESTROY stream g',
    ],
    second,
    manageGroup,
  ),
  XREADGROUP: write(
    [`${groupRead} >`, `${groupRead} >`, `${groupRead} 0`],
    (position) => position === 8,
    readGroup,
    {
      blocking: (args): Blocking => ({
        timeoutMs: args[9] === '>' ? Number(args[6]) || Infinity : 0,
        sources: [args[8]!],
        attemptOn: () => ['XREADGROUP', ...args],
        isEndedBy([name, , key], reply) {
          if (name !== 'XINFO' || key !== args[8]) return false;
          const [group] = Array.isArray(reply) ? (reply as RespValue[][]) : [];
          // The last field is the lag, which is 0 once the group has delivered every entry.
          return group?.at(-1) !== 0;
        },
      }),
    },
  ),
  XACK: write(['stream g 1-0 1-2', 'stream g 1-1 1-3'], first, (store, [key, , ...ids]) =>
    changeGroup(
      store,
      key!,
      0,
      (group) => takePending(group, ([n]) => ids.includes(idOf(n))).length,
    ),
  ),
  XCLAIM: write(['stream g name 0 1-0 1-1'], first, (store, [key, , consumer, , ...ids]) =>
    changeGroup(
      store,
      key!,
      noGroup(key!),
      (group, stream) => claim(group, stream, consumer!, ids.map(numberOf)).entries,
    ),
  ),
  XAUTOCLAIM: write(['stream g name 0 0 COUNT 2'], first, (store, [key, , consumer]) =>
    changeGroup(store, key!, noGroup(key!), (group, stream) => {
      const numbers = group.pending.map(([number]) => number);
      const { entries, trimmedIds } = claim(group, stream, consumer!, numbers.slice(0, 2));
      return [numbers.length > 2 ? idOf(numbers[2]!) : '0-0', entries, trimmedIds];
    }),
  ),
  XPENDING: read(
    ['stream g - + 999'],
    first,
    (store, [key]) =>
      streamAt(store, key!).group?.pending.map(([n, ...rest]) => [idOf(n), ...rest]) ??
      noGroup(key!),
    { normalize: (reply) => withElements(reply, [0, 1, 3]) },
  ),
  XINFO: read(
    ['GROUPS stream'],
    second,
    (store, [, key]) => {
      const { group } = streamAt(store, key!);
      if (store.get(key!) === undefined) return { error: 'ERR no such key' };
      if (group === undefined) return [];
      return [['g', group.pending.length, group.next === 0 ? '0-0' : idOf(group.next - 1)]];
    },
    // Keeps the name, the number of pending entries, and the last delivered id.
    { normalize: (reply) => withElements(reply, [1, 5, 7]) },
  ),
});

/** Keeps only the elements at `indexes` of each array in a reply. */
function withElements(reply: RespValue, indexes: readonly number[]): RespValue {
  if (!Array.isArray(reply)) return reply;
  return (reply as RespValue[][]).map((item) => indexes.map((index) => item[index]!));
}
