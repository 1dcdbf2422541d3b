/** Tests transaction batching: each member gets its own results and is not blocked by others. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { slow } from '../../../../testSupport/sampling.js';
import { jsonShardCodec } from '../shards/shardCodec.js';
import { type ShardedStateMachine, sharded } from '../shards/sharded.js';
import { type Append, shardedTexts } from '../testSupport/shardedTexts.fixture.js';
import { LivenessProbe } from './livenessProbe.js';
import type { TransactionOutcome } from './transact.js';
import { TransactionBatcher } from './transactionBatcher.js';
import type { ParticipantResult, TransactionCommand } from './transactionCommand.js';

const codec = jsonShardCodec.transactions!;
const neighbours = { execute: () => Promise.reject(new Error('These groups have no leader.')) };
const [roundMs, timeoutMs] = [4, 1_000];

let clock: ManualClock;
let groups: Record<string, ShardedStateMachine<any, any, any, any>>;
let appliedCommands: string[];
/** When each group last began a transaction. */
let begunMs: Record<string, number>;
/** A group that does not respond. */
let unresponsiveGroup: string | undefined;
let probe: LivenessProbe<Append, string>;
let batcher: TransactionBatcher<Append, string>;

/** Applies a protocol command immediately. */
function applyCommand(group: string, order: TransactionCommand<Append, string>) {
  if (order.order === 'begin') begunMs[group] = clock.monotonicMs();
  const entry = {
    index: appliedCommands.push(`${group} ${order.order}`),
    at: 0,
    term: 1,
  } as AppliedEntry;
  const result: unknown = groups[group]!.apply(codec.order(order), entry);
  return codec.readAnswer(result) as ParticipantResult<string>;
}

beforeEach(() => {
  clock = new ManualClock();
  appliedCommands = [];
  begunMs = {};
  unresponsiveGroup = undefined;
  const machine = () => shardedTexts(100);
  groups = Object.fromEntries(
    ['a', 'b', 'c'].map((group) => [
      group,
      sharded(machine(), { group, isFirst: true, neighbours }),
    ]),
  );
  probe = new LivenessProbe((group, order, onResponse) => {
    if (group === unresponsiveGroup) return;
    clock.schedule(roundMs, () =>
      onResponse(applyCommand(group, order) as ParticipantResult<string>),
    );
  }, clock);
  batcher = new TransactionBatcher();
});

/** Appends a text to the same shard in two groups. `now` of the result is set on completion. */
function append(shard: number, text: string, names = ['b', 'a'], onEnded = () => {}) {
  const outcome: { now?: TransactionOutcome<string> } = {};
  const commands = [{ shard, text }];
  const parts = () => names.map((group) => ({ group, commands }));
  const options = {
    parts,
    groups: names,
    size: text.length,
    onRedirect: () => {},
    probe,
    clock,
    timeoutMs,
  };
  batcher.transact(options, (now) => {
    expect(outcome).toEqual({});
    outcome.now = now;
    onEnded();
  });
  return outcome;
}

const committed = (before: string) => {
  const answers = [{ result: before }];
  return { now: { type: 'done', answers: { a: answers, b: answers } } };
};

const beginCount = () => appliedCommands.filter((order) => order === 'a begin').length;

describe('many transactions over the same groups', () => {
  it('are batched once some are in flight, and each gets its own results', () => {
    const first = Array.from({ length: 100 }, (_, shard) => append(shard, `${shard}`));
    clock.advance(10 * roundMs);
    expect(first).toEqual(first.map(() => committed('')));
    expect(beginCount()).toBe(5);
    const second = Array.from({ length: 100 }, (_, shard) => append(shard, 'x'));
    clock.advance(10 * roundMs);
    expect(second).toEqual(second.map((_, shard) => committed(`${shard}`)));
    expect(beginCount()).toBe(7);
  });

  it('run individually again when the load drops', () => {
    for (let shard = 0; shard < 100; shard++) append(shard, 'x');
    clock.advance(10 * roundMs);
    for (let shard = 0; shard < 20; shard++) {
      append(shard, 'x');
      clock.advance(4 * roundMs);
    }
    const few = [0, 1, 2].map((shard) => append(shard, 'x'));
    clock.advance(4 * roundMs);
    expect(few).toEqual(few.map(() => committed('xx')));
  });

  it(
    'start together with batches over other groups, but do not wait for a stalled one',
    slow,
    () => {
      let endedCount = 0;
      const appendForever = (shard: number, names: string[]) => {
        append(shard, '', names, () => {
          if (names[0] === 'a') endedCount++;
          appendForever(shard, names);
        });
      };
      for (let shard = 0; shard < 20; shard++) appendForever(shard, ['a', 'b']);
      clock.advance(roundMs / 2);
      for (let shard = 20; shard < 40; shard++) appendForever(shard, ['b', 'c']);
      clock.advance(50 * roundMs);
      expect(begunMs['a']).toBe(begunMs['b']);
      unresponsiveGroup = 'c';
      clock.advance(10 * roundMs);
      endedCount = 0;
      clock.advance(60 * roundMs);
      expect(endedCount).toBeGreaterThan(100);
    },
  );

  it.each(['a', 'b'])('are not blocked by a member whose shard is locked in group %s', (group) => {
    const [lockingGroup, next] = group === 'a' ? ['a', 'c'] : ['b', 'c'];
    const parts = [lockingGroup, next].map((name) => ({
      group: name,
      commands: [{ shard: 30, text: '' }],
    }));
    const { transaction } = applyCommand(lockingGroup, { order: 'begin', parts }) as {
      transaction: number;
    };
    const all = Array.from({ length: 60 }, (_, shard) => append(shard, `${shard}`));
    clock.advance(20 * roundMs);
    expect(all).toEqual(all.map((_, shard) => (shard === 30 ? {} : committed(''))));
    applyCommand(lockingGroup, { order: 'close', transaction, isDone: false });
    clock.advance(20 * roundMs);
    expect(all[30]).toEqual(committed(''));
  });
});

it('a member of a batch that cannot be split by group fails alone', () => {
  const others = Array.from({ length: 9 }, (_, shard) => append(shard, 'x'));
  const types: string[] = [];
  const options = { groups: ['a', 'b'], size: 1, onRedirect() {}, probe, clock, timeoutMs };
  batcher.transact({ ...options, parts: () => undefined }, ({ type }) => types.push(type));
  clock.advance(20 * roundMs);
  expect([types, others]).toEqual([['invalid'], others.map(() => committed(''))]);
});

it('transactions that exceed the size of one batch are split, and each commits once', () => {
  const all = Array.from({ length: 10 }, (_, shard) => append(shard, 'x'.repeat(128 * 1024)));
  clock.advance(20 * roundMs);
  expect(all).toEqual(all.map(() => committed('')));
  // Four transactions run alone, and the others in pairs.
  expect(beginCount()).toBe(7);
});

it.each([
  [1, 'notDone', 4],
  [3, 'unknown', 5],
])(
  'if a group falls silent after round %i, a batch is %s and is not repeated',
  (rounds, type, begins) => {
    // Four transactions run alone, and the others share a batch.
    const batch = Array.from({ length: 10 }, (_, shard) => append(shard, 'x')).slice(4);
    clock.advance(rounds * roundMs);
    unresponsiveGroup = 'b';
    clock.advance(3 * timeoutMs);
    expect(batch).toMatchObject(batch.map(() => ({ now: { type } })));
    expect(beginCount()).toBe(begins);
  },
);

it('only the steps of a transaction that has begun go ahead of other commands', () => {
  const orders = ['run', 'begin', 'hold', 'decide', 'end', 'close'];
  const [commands, parts] = [[{ shard: 0, text: '' }], []];
  const isUrgent = (order: string) =>
    groups['a']!.isUrgent!(codec.order({ order, commands, parts } as never));
  expect(orders.filter(isUrgent)).toEqual(['hold', 'decide', 'end', 'close']);
});

describe('batches whose responses are delayed', () => {
  function start(unbatchedMax: number) {
    const send = vi.fn();
    const [own, done] = [new TransactionBatcher<number, number>(unbatchedMax), vi.fn()];
    const common = {
      probe: new LivenessProbe<number, number>(send, clock),
      clock,
      timeoutMs,
      size: 1,
    };
    const submit = (group: string, count: number) => {
      const parts = () => [{ group, commands: [1] }];
      for (let n = 0; n < count; n++)
        own.transact({ ...common, parts, groups: [group], onRedirect() {} }, done);
    };
    const respond = (verdict = 'decided') => send.mock.calls.shift()![2]({ verdict });
    const inFlight = () => send.mock.calls.map(([group, { commands }]) => group + commands.length);
    return { submit, respond, inFlight, done };
  }

  it('run one at a time from an average length of 4, and wait for another batch of 4', () => {
    const { submit, respond, inFlight } = start(2);
    submit('a', 15);
    submit('b', 6);
    for (let n = 0; n < 4; n++) respond();
    submit('a', 1);
    clock.advance(10);
    expect(inFlight()).toEqual(['a13', 'b4']);
    respond();
    clock.advance(9);
    expect(inFlight()).toEqual(['b4']);
    clock.advance(1);
    expect(inFlight()).toEqual(['b4', 'a1']);
  });

  it('do not wait longer for each other because a blocked transaction has ended late', () => {
    const { submit, respond, inFlight } = start(1);
    submit('a', 14);
    respond('notDone');
    respond();
    clock.advance(500);
    respond();
    submit('b', 5);
    respond();
    submit('a', 1);
    clock.advance(0);
    expect(inFlight()).toEqual(['b4', 'a1']);
  });

  it('are not retried if they fail at their deadline', () => {
    const { submit, respond, inFlight, done } = start(1);
    submit('a', 3);
    respond();
    clock.advance(timeoutMs);
    respond('notDone');
    expect([inFlight(), done.mock.calls.length]).toEqual([[], 3]);
  });
});
