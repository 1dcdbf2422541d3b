/**
 * Benchmarks each collection type in one state machine, with 10 elements and with a million (or the
 * size argument). Measures the CPU time of an update and the memory that `maxmemory` counts. Also
 * measures the longest event-loop pause during a snapshot, a restore and a shard move.
 */

import { commandFromRequest } from '../../services/host/protocol/commandEncoding.js';
import { slotCount } from '../../services/host/protocol/keySlot.js';
import { latin1 } from '../../services/host/protocol/latin1.js';
import { replyType } from '../../services/host/protocol/reply.js';
import { Arguments } from '../../services/kv/store/commands/arguments.js';
import { storeCommandsByName } from '../../services/kv/store/commands/commandTable.js';
import { shardableKvStateMachine } from '../../services/kv/store/kvStore.js';
import { chunkBytesMax } from '../../services/sharding/shards/moves/moveWindow.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { LoopPauses, liveBytes, pauseMsMax, readSnapshot } from './eventLoopPauses.js';

const smallSize = 10;
const defaultSize = 1_000_000;
const updateCount = 100_000;
/** The minimum fraction of the live memory that the store must count towards `maxmemory`. */
const countedFractionMin = 0.9;

interface Workload {
  readonly name: string;
  readonly add: (n: number) => string;
  /** Returns the commands for update number `n`. They leave the collection's size unchanged. */
  readonly update: (n: number, element: number, size: number) => readonly string[];
}

const workloads: readonly Workload[] = [
  {
    name: 'hash: HSET',
    add: (n) => `hset k member:${n} value:${n}`,
    update: (n, element) => [`hset k member:${element} value:${n}`],
  },
  {
    name: 'list: LPUSH, RPOP, LSET',
    add: (n) => `rpush k member:${n}`,
    update: (n, element) => [`lpush k member:${n}`, 'rpop k', `lset k ${element} member:${n}`],
  },
  {
    name: 'set: SREM, SADD',
    add: (n) => `sadd k member:${n}`,
    update: (_, element) => [`srem k member:${element}`, `sadd k member:${element}`],
  },
  {
    name: 'sorted set: ZADD',
    add: (n) => `zadd k ${n} member:${n}`,
    update: (n, element, size) => [`zadd k ${(n * 7_919) % size}.${n} member:${element}`],
  },
  {
    name: 'stream: XADD MAXLEN',
    add: (n) => `xadd k * field value:${n}`,
    update: (n, _, size) => [`xadd k maxlen ${size} * field value:${n}`],
  },
];

type Machine = ReturnType<typeof shardableKvStateMachine>;

export async function run(print: Print, size = defaultSize): Promise<boolean> {
  print(`Collections: one key of ${smallSize} and of ${formatNumber(size)} elements, one core`);
  const slowdownMax = Math.log(size) / Math.log(smallSize);
  const costs: string[][] = [];
  const pauses: string[][] = [];
  let isMet = true;
  for (const workload of workloads) {
    const result = await measure(workload, size);
    const { smallMicros, largeMicros, countedBytes, usedBytes, longestPauses } = result;
    const figures = [smallMicros, largeMicros, countedBytes / size, usedBytes / size];
    costs.push([workload.name, ...figures.map(formatNumber)]);
    pauses.push([workload.name.split(':')[0]!, ...longestPauses.map(formatNumber)]);
    isMet &&= largeMicros < slowdownMax * smallMicros;
    isMet &&= countedBytes > countedFractionMin * usedBytes;
    isMet &&= longestPauses.every((ms) => ms < pauseMsMax);
  }
  const costHeader = ['command', 'µs, small', 'µs, large', 'bytes counted', 'bytes used'];
  const pauseHeader = ['longest tick, ms', 'view', 'snapshot', 'restore', 'export', 'import'];
  for (const line of [...tableLines(costHeader, costs), ...tableLines(pauseHeader, pauses)])
    print(`  ${line}`);
  print(
    `  target: at most ${formatNumber(slowdownMax)} times as slow, ` +
      `${100 * countedFractionMin}% of the memory ` +
      `counted, every tick below ${pauseMsMax} ms: ${isMet ? 'met' : 'MISSED'}`,
  );
  return isMet;
}

async function measure(workload: Workload, size: number) {
  const smallMachine = createFilledMachine(workload, smallSize);
  updateMicros(smallMachine, workload, smallSize); // Warms up the compiler.
  const smallMicros = updateMicros(smallMachine, workload, smallSize);
  const bytesBefore = liveBytes();
  const largeMachine = createFilledMachine(workload, size);
  const [usedBytes, countedBytes] = [liveBytes() - bytesBefore, largeMachine.heldBytes()];
  const largeMicros = updateMicros(largeMachine, workload, size);
  const slices: Uint8Array[] = [];
  const snapshot = await readSnapshot(largeMachine, slices);
  const restorer = shardableKvStateMachine().beginRestore();
  const restoreMs = await measureLongestTickMs(slices, (slice) => restorer.push(slice));
  restorer.finish();
  const chunks: Uint8Array[] = [];
  const exportMs = await measureLongestTickMs(chunksOf(largeMachine), (chunk) =>
    chunks.push(chunk),
  );
  const importMs = await measureLongestTickMs(
    shardableKvStateMachine().shardSlicing!.prepareTake(chunks, 1, 1),
  );
  const longestPauses = [
    snapshot.freezeMs,
    snapshot.pauses.longestMs,
    restoreMs,
    exportMs,
    importMs,
  ];
  return { smallMicros, largeMicros, usedBytes, countedBytes, longestPauses };
}

function encode(line: string): Uint8Array {
  const words = line.split(' ');
  const { opcode } = storeCommandsByName.get(words[0]!)!.operation!;
  return commandFromRequest(opcode, 0, Arguments.fromWords(words));
}

let logIndex = 0;

function apply(machine: Machine, command: Uint8Array): void {
  const reply = machine.apply(command, { index: ++logIndex, term: 1, at: 1, random: () => 0 });
  if (reply[0] === replyType.error) throw new Error(latin1(reply, 1));
}

function createFilledMachine({ add }: Workload, size: number): Machine {
  const machine = shardableKvStateMachine();
  for (let n = 0; n < size; n++) apply(machine, encode(add(n)));
  return machine;
}

/** Returns the CPU time per update command, in µs, averaged over many different elements. */
function updateMicros(machine: Machine, { update }: Workload, size: number): number {
  const commands: Uint8Array[] = [];
  for (let n = 0; commands.length < updateCount; n++)
    for (const line of update(n, (n * 611_953) % size, size)) commands.push(encode(line));
  const start = process.cpuUsage();
  for (const command of commands) apply(machine, command);
  const { user, system } = process.cpuUsage(start);
  return (user + system) / commands.length;
}

function* chunksOf(machine: Machine): Generator<Uint8Array> {
  let cursor: Uint8Array | undefined;
  do {
    const { piece, next } = machine.give({ first: 0, last: slotCount - 1 }, cursor, chunkBytesMax);
    yield piece;
    cursor = next;
  } while (cursor !== undefined);
}

/** Consumes one item per event-loop tick, and returns the duration of the longest tick in ms. */
async function measureLongestTickMs<T>(
  items: Iterable<T>,
  use?: (item: T) => void,
): Promise<number> {
  const pauses = new LoopPauses();
  for (const item of items) {
    use?.(item);
    await pauses.endStep();
  }
  return pauses.longestMs;
}
