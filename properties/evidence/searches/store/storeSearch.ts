/**
 * The search of the store alone, with every command of the table. It needs no cluster, so it tries
 * far more commands than the search of whole processes.
 *
 * Two stores get the same commands. The reference is left undisturbed. The subject runs its entries
 * in slices, has tiny structures in most runs, and goes through snapshots, restarts, moves,
 * rollbacks and memory ceilings. Both must give the same replies, publish the same messages and
 * hold the same data.
 *
 * Limits: a command that is wrong in the same way on both stores passes, unless it concerns expiry
 * or leaves a collection at odds with its indexes. The differential tests against Redis cover that.
 */

import { onlyReads } from '../../../../services/kv/store/commands/commandTraits.js';
import { encodeUpdate } from '../../../../services/kv/store/commands/pubSubCommands.js';
import { defaultEntryLimits } from '../../../../services/kv/store/entryLimits.js';
import { encodeAdoption } from '../../../../services/kv/store/groupState/groupSettings.js';
import { topicKind, topicOf } from '../../../../services/kv/store/groupState/subscriptions.js';
import { operation } from '../../../../services/kv/store/kvCommand.js';
import { LimitedStore } from '../../../../services/kv/testSupport/limitedStore.fixture.js';
import { TestStore } from '../../../../services/kv/testSupport/testStore.fixture.js';
import {
  encodeCommand,
  firstQueryOpcode,
} from '../../../../services/platform/redis/protocol/commandEncoding.js';
import { slotCount } from '../../../../services/platform/redis/protocol/keySlot.js';
import { latin1, latin1Bytes } from '../../../../services/platform/redis/protocol/latin1.js';
import type { Reply } from '../../../../services/platform/redis/protocol/reply.js';
import { Digest } from '../../../../sim/digest.js';
import type { Violation } from '../../../../sim/law.js';
import type { Run } from '../../../../sim/run.js';
import type { Case } from '../../../search/campaign.js';
import { withTinyStructures } from '../../../services/kv/tinyStructures.js';
import { findDisagreement } from './collectionIndexes.js';
import { type StoreStep, startMs, type Words } from './storeSchedules.js';

export const storeLaws = {
  'Same Replies': 'Snapshots, moves, rollbacks and the shapes of structures change no reply.',
  'Same Data': 'Snapshots, moves and rollbacks keep every value and its time to live.',
  'Same Messages': 'Only a command that takes effect publishes, and it does so once.',
  'Frozen Snapshots': 'A snapshot holds the state at its start, whatever is written meanwhile.',
  'Keys Expire on Time': 'A key of any type exists until its expiry, and no longer.',
  'Watched Changes': 'A command that changes a key also changes the version that WATCH compares.',
  'Indexes Agree': 'The size and the indexes of a collection agree with its elements.',
  'Memory Ceiling': 'No command grows the data beyond the ceiling of its entry.',
  'No Uncaught Exception': 'The store throws for no command.',
} as const;

class Violated extends Error {
  constructor(
    readonly law: keyof typeof storeLaws,
    detail: string,
  ) {
    super(detail);
  }
}

const readers: Readonly<Record<string, (key: string) => Words>> = {
  string: (key) => ['get', key],
  list: (key) => ['lrange', key, '0', '-1'],
  hash: (key) => ['hgetall', key],
  set: (key) => ['smembers', key],
  zset: (key) => ['zrange', key, '0', '-1', 'withscores'],
  stream: (key) => ['xinfo', 'stream', key, 'full', 'count', '0'],
};

/** Runs the commands in its arguments, each preceded by its length. Then it exceeds a limit. */
const abortedScript = `local i = 1
  while ARGV[i] do redis.pcall(unpack(ARGV, i + 1, i + ARGV[i])) i = i + ARGV[i] + 1 end
  table.insert({}, -2^31, 1)`;

/** A store emits a message only if some process subscribes to its channel. */
const subscriptionToAll = encodeUpdate({
  id: 'process',
  sequence: 1,
  isFirst: true,
  receivedIndex: 0,
  changes: [[topicOf(topicKind.pattern, '*'), 1]],
});

const allSlots = { first: 0, last: slotCount - 1 };
/** A script that would run for seconds reaches this limit instead. */
const stepsMax = 3_000_000;

/** Runs one case to its end, or to the first violation. */
export function playStore({ schedule: { load }, seed }: Case<StoreStep>): Run {
  const pair = new StorePair(seed);
  const violations: Violation[] = [];
  let at = 0;
  try {
    for (const item of load) {
      ({ at } = item);
      pair.perform(item.command!, at);
    }
    pair.finish();
  } catch (error) {
    const isViolation = error instanceof Violated;
    const law = isViolation ? error.law : 'No Uncaught Exception';
    const detail = isViolation ? error.message : String((error as Error).stack);
    violations.push({ law, sentence: storeLaws[law], detail, at, server: 'the store' });
  }
  const { sometimes, digest } = pair;
  const totals = { digest: digest.toString(), virtualMs: at, events: load.length, sometimes };
  return {
    ok: violations.length === 0,
    violations,
    history: [],
    faults: {},
    detected: [],
    ...totals,
  };
}

class StorePair {
  readonly digest = new Digest();
  readonly sometimes: Record<string, number> = {};
  readonly #reference = createStore();
  readonly #isTiny: boolean;
  readonly #longWorkMin: number;
  #subject: LimitedStore;
  #hasMoved = false;
  #frozen: { readonly view: Iterable<Uint8Array>; readonly bytes: Buffer } | undefined;

  constructor(seed: number) {
    this.#isTiny = seed % 4 > 0;
    this.#longWorkMin = [2, 64, 8_192][seed % 3]!;
    this.#subject = createStore(this.#longWorkMin);
    if (seed % 5 > 0)
      for (const store of [this.#reference, this.#subject]) store.submit(encodeAdoption());
  }

  perform(step: StoreStep, position: number): void {
    const [reference, subject]: [string[], string[]] = [[], []];
    const prepare = (store: LimitedStore, messages: string[]) => {
      store.index = 1_000 * (position + 1);
      store.caller = { ...store.caller, random: () => (position * 0.618_033_988_75) % 1 };
      if (position === 0) store.submit(subscriptionToAll);
      store.machine.whenEmitted((event) => {
        if (event.type === 'published') messages.push(`${event.topic} ${latin1(event.message)}`);
      });
    };
    prepare(this.#reference, reference);
    this.#onSubject((store) => prepare(store, subject));
    this.#performStep(step);
    if (reference.length > 0) this.#count('a store published a message');
    assertEqual('Same Messages', `a ${step.kind}`, subject.join(), reference.join());
  }

  #performStep(step: StoreStep): void {
    switch (step.kind) {
      case 'run':
        return this.#runWatched(step.words);
      case 'multi':
        return this.#runContainer('EXEC', step.commands, (store) =>
          store.transaction(step.commands),
        );
      case 'batch':
        return this.#runContainer('a batch', step.commands, (store) => store.batch(step.commands));
      case 'fill':
        return fillCommands(step).forEach((words) => this.#run(words));
      case 'ceiling':
        return this.#runBelowCeiling(step.words, step.slackBytes);
      case 'wait':
        return this.#wait(step.ms);
      default:
        this.#onSubject(() => this.#disturb(step));
        if (step.kind !== 'freeze') this.#compareData(`a ${step.kind}`);
    }
  }

  finish(): void {
    this.#compareData('the last step');
    this.#onSubject(() => this.#readFrozen());
    for (const key of keysOf(this.#reference)) {
      const problem = findDisagreement(this.#reference, key);
      if (problem !== undefined) throw new Violated('Indexes Agree', problem);
    }
    this.#wait(20_000);
  }

  #onSubject<T>(use: (store: LimitedStore) => T): T {
    return withTinyStructures(this.#isTiny, () => use(this.#subject));
  }

  #count(situation: string): void {
    this.sometimes[situation] = (this.sometimes[situation] ?? 0) + 1;
  }

  #run(words: Words): void {
    this.#compare(
      words.slice(0, 8).join(' '),
      (store) => store.reply(words),
      this.#isAffectedByMove(words),
    );
  }

  /** Runs a command, and checks the versions of the keys that it names. */
  #runWatched(words: Words): void {
    // Like Redis, the store does not count changes of a stream's consumer groups.
    const keys = /^x(?:group|read|ack|claim|auto)/mu.test(words.join('\n')) ? [] : keysIn(words);
    const read = (key: string) => {
      const query = encodeCommand(operation.versions, 0, latin1Bytes(key));
      const version = latin1(this.#reference.machine.query(query));
      return { version, text: describeKey(this.#reference, key) };
    };
    const before = keys.map(read);
    this.#run(words);
    for (const [position, { version, text }] of keys.map(read).entries()) {
      if (text === before[position]!.text) continue;
      this.#count('a command changed a watched key');
      if (version === before[position]!.version)
        throw new Violated('Watched Changes', `${words[0]} kept the version of ${keys[position]}`);
    }
  }

  #runContainer(
    label: string,
    commands: readonly Words[],
    encode: (store: LimitedStore) => Uint8Array,
  ): void {
    // A long entry that only reads runs as a query on one server, which draws another sample.
    const isSample = /rand/u.test(commands.join()) && onlyReads(encode(this.#reference));
    const mayDiffer = isSample || commands.some((words) => this.#isAffectedByMove(words));
    this.#compare(label, (store) => store.submit(encode(store)), mayDiffer);
  }

  /** MEMORY USAGE counts the bytes of a key's version, and a move gives the key a new version. */
  #isAffectedByMove(words: Words): boolean {
    return this.#hasMoved && words.includes('usage');
  }

  #compare(label: string, send: (store: LimitedStore) => Reply, mayDiffer: boolean): void {
    const [expected, actual] = [send(this.#reference), this.#onSubject(send)];
    this.digest.addBytes(expected);
    if (!mayDiffer) assertEqual('Same Replies', label, latin1(actual), latin1(expected));
  }

  #compareData(cause: string): void {
    const [actual, expected] = [this.#onSubject(dataOf), dataOf(this.#reference)];
    for (const [key, text] of expected) {
      assertEqual('Same Data', `after ${cause}, ${key}`, actual.get(key) ?? 'nothing', text);
      if (/^\w+ \d/u.test(text)) this.#count(`an expiring ${text.split(' ', 1)[0]} saw ${cause}`);
    }
  }

  #disturb(step: StoreStep): void {
    const subject = this.#subject;
    if (step.kind === 'rollback') {
      const args = step.commands.flatMap((words) => [String(words.length), ...words]);
      subject.run(['eval', abortedScript, '0', ...args]);
      // The script stays in the cache.
      this.#reference.run(['eval', abortedScript, '0']);
    } else if (step.kind === 'move') {
      this.#hasMoved = true;
      const other = new TestStore();
      other.machine.tick(subject.nowMs + step.skewMs);
      const chunkCount = move(subject, other, step.bytesMax, step.skewMs);
      if (chunkCount > 1) this.#count('a move of the store took several chunks');
      move(other, subject, step.bytesMax, -step.skewMs);
    } else if (step.kind === 'freeze') {
      this.#readFrozen();
      this.#frozen = { bytes: subject.state, view: subject.group.snapshot() };
    } else {
      this.#subject = createStore(this.#longWorkMin);
      this.#subject.nowMs = subject.nowMs;
      this.#subject.group.restore(subject.group.snapshot());
      const [before, after] = [subject, this.#subject].map(
        ({ machine, state }) => `${machine.contentBytes()} bytes ${latin1(state)}`,
      );
      assertEqual('Same Data', 'the snapshot of a restored store', after!, before!);
    }
  }

  #readFrozen(): void {
    if (this.#frozen === undefined) return;
    if (!Buffer.concat([...this.#frozen.view]).equals(this.#frozen.bytes))
      throw new Violated('Frozen Snapshots', 'a snapshot changed while it was open');
    this.#count('a snapshot was read after later writes');
  }

  #runBelowCeiling(words: Words, slackBytes: number): void {
    const command = this.#subject.encode(words);
    if (!(command instanceof Uint8Array) || command[0]! >= firstQueryOpcode) return;
    const applyTo = ({ machine, index, nowMs }: TestStore, contentBytesMax: number) => {
      machine.useLimits({ ...defaultEntryLimits, stepsMax, contentBytesMax }, index);
      const reply = machine.apply(command, { index, term: 1, at: nowMs, random: () => 0 });
      machine.useLimits(undefined);
      return latin1(reply);
    };
    const ceiling = this.#subject.machine.contentBytes() + slackBytes;
    const reply = this.#onSubject((store) => applyTo(store, ceiling));
    const excessBytes = this.#subject.machine.contentBytes() - ceiling;
    if (excessBytes > 0)
      throw new Violated('Memory Ceiling', `${words[0]} exceeded it by ${excessBytes} bytes`);
    if (reply.includes('OOM ')) {
      // The rejected script stays in the subject's cache, so the reference needs it too.
      if (words[0] === 'eval') this.#run(['script', 'load', words[1]!]);
      return this.#compareData('a ceiling');
    }
    const expected = applyTo(this.#reference, defaultEntryLimits.contentBytesMax);
    if (!this.#isAffectedByMove(words))
      assertEqual('Same Replies', words.join(' '), reply, expected);
  }

  #wait(ms: number): void {
    const expiryByKey = keysOf(this.#reference).map(
      (key) => [key, this.#reference.run(['pexpiretime', key]) as number] as const,
    );
    const check = (store: LimitedStore) => {
      const dueMs = store.machine.dueMs() ?? Number.POSITIVE_INFINITY;
      const late = expiryByKey.find(([, expiryMs]) => expiryMs >= 0 && expiryMs < dueMs);
      if (late) throw new Violated('Keys Expire on Time', `no tick is due when ${late[0]} expires`);
      store.nowMs += ms;
      store.group.tick!(store.nowMs, store.index);
      const alive = expiryByKey.filter(([, expiryMs]) => expiryMs < 0 || expiryMs > store.nowMs);
      const expected = alive.map(([key]) => key).join();
      assertEqual('Keys Expire on Time', 'KEYS', keysOf(store).join(), expected);
      if (alive.length < expiryByKey.length) this.#count('a key of the store expired');
    };
    check(this.#reference);
    this.#onSubject(check);
  }
}

/** Without `longWorkMin`, the store runs nothing in slices. */
function createStore(longWorkMin?: number): LimitedStore {
  const store = new LimitedStore(longWorkMin);
  store.usesSlicing = longWorkMin !== undefined;
  store.limits = { stepsMax };
  store.nowMs = startMs;
  return store;
}

function keysOf(store: TestStore): string[] {
  return store.run(['keys', '*']) as string[];
}

/** Returns the words that have the form of the schedules' keys. */
function keysIn(words: Words): string[] {
  return words.filter((word) => /^[thlszx]\d$/u.test(word));
}

/** Returns the type, the expiry and the content of a key. */
function describeKey(store: TestStore, key: string): string {
  const [type, expiryMs] = ['type', 'pexpiretime'].map((name) => store.run([name, key]));
  if (type === 'none') return 'nothing';
  const content = latin1(store.reply(readers[type as string]!(key)));
  return `${type as string} ${expiryMs as number} ${content}`;
}

/** Describes each key, and the totals of the store. */
function dataOf(store: TestStore): Map<string, string> {
  const data = keysOf(store).map((key) => [`key ${key}`, describeKey(store, key)] as const);
  return new Map([...data, ['the totals', JSON.stringify(store.machine.counts())]]);
}

/** Moves all slots in two ranges, and returns the most chunks that one of them took. */
function move(from: TestStore, to: TestStore, bytesMax: number, skewMs: number): number {
  const middle = (from.index * 7) % allSlots.last;
  const ranges = [
    { ...allSlots, last: middle },
    { ...allSlots, first: middle + 1 },
  ];
  const counts = ranges.map((range) => {
    const chunks = [from.machine.give(range, undefined, bytesMax, skewMs)];
    while (chunks.at(-1)!.next !== undefined)
      chunks.push(from.machine.give(range, chunks.at(-1)!.next, bytesMax, skewMs));
    for (const { piece } of chunks) to.machine.take(piece, to.index);
    from.machine.drop(range);
    return chunks.length;
  });
  return Math.max(counts[0]!, counts[1]!);
}

function fillCommands({ key, count, bytes }: StoreStep & { readonly kind: 'fill' }): Words[] {
  const length = bytes > 100 ? Math.min(count, 40) : count;
  const members = Array.from({ length }, (_, n) => `m${n}`.padEnd(bytes, '.'));
  const few = members.slice(0, 40);
  const commands: Readonly<Record<string, () => Words[]>> = {
    t: () => [
      ['append', key, members.join('')],
      ...few
        .slice(0, 12)
        .map((item, n) => ['set', `{${key}}${n}`, item, ...(n % 2 ? ['px', `${n * 200}`] : [])]),
    ],
    l: () => [['rpush', key, ...members]],
    s: () => [['sadd', key, ...members]],
    h: () => [['hset', key, ...members.flatMap((item) => [item, item.slice(1)])]],
    z: () => [['zadd', key, ...members.flatMap((item, n) => [String(n % 7), item])]],
    x: () => [
      ...few.map((item, n) => ['xadd', key, `${n >> 1}-*`, 'f', item]),
      // Generated commands rarely create a consumer group and then give it pending entries.
      ['xgroup', 'create', key, 'g', '0'],
      ['xreadgroup', 'group', 'g', 'b', 'count', `${count >> 1}`, 'streams', key, '>'],
    ],
  };
  return commands[key[0]!]!();
}

function assertEqual(law: Violated['law'], label: string, actual: string, expected: string): void {
  if (actual === expected) return;
  let position = 0;
  while (actual[position] === expected[position]) position++;
  const [left, right] = [actual, expected].map((text) =>
    JSON.stringify(text.slice(Math.max(0, position - 40), position + 60)),
  );
  throw new Violated(law, `${label.slice(0, 200)} gives ${left} instead of ${right}`);
}
