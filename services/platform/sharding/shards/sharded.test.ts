/** Tests what `sharded` passes on from the machine that it wraps, and how it ends watches. */
import { describe, expect, it, vi } from 'vitest';
import { toBytesStateMachine } from '../../../../actors/applying/bytesStateMachine.js';
import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import { systemClock } from '../../../../actors/time/clock.js';
import { Watches } from '../../../../actors/transport/watches.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import {
  type Shardable,
  ShardElsewhere,
  type ShardObjection,
  type ShardPiece,
} from '../shardable/shardable.js';
import type { Shards } from '../shardable/shardRanges.js';
import type { ShardOrder } from './controlCommands.js';
import { jsonShardCodec } from './shardCodec.js';
import { sharded } from './sharded.js';
import { ShardedWatches } from './shardedWatches.js';

interface Request {
  readonly shard: number;
  /** The value to write, or the value that a watch already knows. */
  readonly value: number;
}

/** One number per shard. Every change of the state notifies the watches, as does a drop. */
class Numbers implements Shardable<Request, unknown, Request, unknown> {
  readonly shardCount = 2;
  readonly watchers = new Set<() => void>();
  #values = [0, 0];

  shardsOf({ shard }: Request): number[] {
    return [shard];
  }
  apply({ shard, value }: Request): void {
    this.#replace(this.#values.with(shard, value));
  }
  query({ shard }: Request): number {
    return this.#values[shard]!;
  }
  watch(request: Request, answer: (value: number) => void): () => void {
    const check = () => {
      if (this.query(request) === request.value) return;
      this.watchers.delete(check);
      answer(this.query(request));
    };
    this.watchers.add(check);
    check();
    return () => this.watchers.delete(check);
  }
  dueMs(): number {
    return this.#values[0]!;
  }
  isUrgent({ value }: Request): boolean {
    return value > this.#values[0]!;
  }
  give(): ShardPiece {
    return { piece: new Uint8Array(0) };
  }
  take(): void {}
  drop({ first, last }: Shards): void {
    this.#replace([...this.#values].fill(0, first, last + 1));
  }
  snapshot(): Uint8Array[] {
    return [Uint8Array.from(this.#values)];
  }
  restore(chunks: Iterable<Uint8Array>): void {
    this.#replace([...chunks].flatMap((chunk) => [...chunk]));
  }
  #replace(values: number[]): void {
    this.#values = values;
    for (const check of this.watchers) check();
  }
}

const neighbours = { execute: () => Promise.reject(new Error('unused')) };

function createGroup(inner: Shardable<Request, unknown, Request, unknown> = new Numbers()) {
  const machine = sharded(inner, { group: 'west', isFirst: true, neighbours });
  let index = 0;
  const apply = (command: Request) =>
    machine.apply(command, { index: ++index, term: 1, at: 0, random: () => 0 });
  const control = (command: ShardOrder) => apply(jsonShardCodec.order(command) as Request);
  const watches = new Watches({
    stateMachine: toBytesStateMachine(machine, jsonCodec),
    clock: { ...systemClock(), schedule: () => () => {} },
    lastApplied: () => index,
    encodeValue: (value) => jsonCodec.encode(value),
  });
  return {
    machine,
    apply,
    beginMove: () => control({ order: 'begin', first: 1, last: 1, to: 'east' }),
    endMove: () => control({ order: 'end', move: index, isTaken: true }),
    /** Returns the list that receives the watch's results and error messages. */
    watch(request: Request): unknown[] {
      const results: unknown[] = [];
      watches.add(jsonCodec.encode(request), (response) => {
        if (response.type === 'done') results.push(jsonCodec.decode(response.bytes));
        else results.push(response.type === 'threw' ? response.message : response.type);
      });
      return results;
    },
  };
}

describe('the wrapped machine', () => {
  it('keeps the methods of a class instance', () => {
    const { machine, apply } = createGroup();
    apply({ shard: 0, value: 7 });
    expect(machine.dueMs?.()).toBe(7);
    expect([6, 8].map((value) => machine.isUrgent?.({ shard: 0, value }))).toEqual([false, true]);
  });

  it('is `this` in the methods of a plain object', () => {
    const inner = {
      ...createGroup().machine,
      due: 0,
      apply({ value }: Request) {
        this.due = value;
      },
      dueMs() {
        return this.due;
      },
    };
    const { machine, apply } = createGroup(inner as unknown as Numbers);
    apply({ shard: 0, value: 7 });
    expect(machine.dueMs?.()).toBe(7);
  });

  it('learns which shards its group serves', () => {
    const served: number[][] = [];
    const whenServing = (serves: (shard: number) => boolean) => served.push([0, 1].filter(serves));
    createGroup(Object.assign(new Numbers(), { whenServing })).beginMove();
    expect(served).toEqual([[0, 1], [0]]);
  });

  it('may come from a factory', () => {
    const createMachine = sharded(() => new Numbers(), { group: 'e', isFirst: false, neighbours });
    expect(() => createMachine('s1').query?.({ shard: 0, value: 0 })).toThrow('MOVED 0');
  });
});

describe('a watch', () => {
  it('reports a change of an owned shard while another shard moves', () => {
    const group = createGroup();
    const results = group.watch({ shard: 0, value: 0 });
    group.beginMove();
    group.endMove();
    expect(results).toEqual([]);
    group.apply({ shard: 0, value: 3 });
    expect(results).toEqual([3]);
  });

  it('ends with the error that the machine reports later', () => {
    let failWatch: ((error: Error) => void) | undefined;
    const watch = (_: Request, _answer: unknown, fail?: (error: Error) => void) => {
      failWatch = fail;
      return () => {};
    };
    const group = createGroup(Object.assign(new Numbers(), { watch }));
    const results = group.watch({ shard: 1, value: 0 });
    failWatch?.(new Error('the index is gone'));
    group.beginMove();
    expect(results).toEqual(['the index is gone']);
  });

  it('is redirected while its shard migrates, and after it has moved', () => {
    const inner = new Numbers();
    const group = createGroup(inner);
    group.apply({ shard: 1, value: 5 });
    const pending = group.watch({ shard: 1, value: 5 });
    group.beginMove();
    expect(pending).toEqual(['TRYAGAIN 1 east']);
    expect(inner.watchers.size).toBe(0);
    expect(group.watch({ shard: 1, value: 0 })).toEqual(['TRYAGAIN 1 east']);
    group.endMove();
    expect(group.watch({ shard: 1, value: 5 })).toEqual(['MOVED 1 east']);
  });

  it('does not report a shard as empty that has moved away in an installed snapshot', () => {
    const [leader, follower] = [createGroup(), createGroup()];
    for (const group of [leader, follower]) group.apply({ shard: 1, value: 5 });
    const moved = follower.watch({ shard: 1, value: 5 });
    const changed = follower.watch({ shard: 0, value: 0 });
    leader.apply({ shard: 0, value: 2 });
    leader.beginMove();
    leader.endMove();
    follower.machine.restore(leader.machine.snapshot());
    expect([moved, changed]).toEqual([['MOVED 1 east'], [2]]);
  });

  it('gets the refusal of a machine that defines one', () => {
    const refusal = ({ why }: ShardObjection) => why;
    const group = createGroup(Object.assign(new Numbers(), { refusal }));
    const pending = group.watch({ shard: 1, value: 0 });
    group.beginMove();
    group.endMove();
    expect([pending, group.watch({ shard: 1, value: 0 })]).toEqual([['busy'], ['moved']]);
  });
});

it('a request for all shards waits while one of them migrates', () => {
  const group = createGroup(Object.assign(new Numbers(), { shardsOf: () => 'all' }));
  const request = { shard: 0, value: 1 };
  group.beginMove();
  expect(() => group.machine.query!(request)).toThrow('TRYAGAIN 1 east');
  group.endMove();
  group.apply(request);
  expect(group.machine.query!(request)).toBe(1);
});

it('a request for all shards waits while a transaction locks one of them', () => {
  const shardsOf = ({ shard }: Request) => (shard === 0 ? 'all' : [shard]);
  const { apply } = createGroup(Object.assign(new Numbers(), { shardsOf, shardCount: 3 }));
  const hold = { order: 'hold', from: 'east', transaction: 1, floor: 1 } as const;
  apply(
    jsonShardCodec.transactions!.order({ ...hold, commands: [{ shard: 1, value: 1 }] }) as Request,
  );
  expect(() => apply({ shard: 0, value: 1 })).toThrow('TRYAGAIN 1 west');
});

it('a machine that looks ahead in the log is not shown a malformed command', () => {
  const lookAhead = vi.fn();
  const group = createGroup(Object.assign(new Numbers(), { lookAhead }));
  group.beginMove();
  group.machine.lookAhead!({ callsAt: () => ({ commands: [null] }) } as never);
  expect(lookAhead.mock.calls[0]![0].callsAt(2)).toEqual({ commands: [undefined] });
});

it('a routing group that has never had shards serves none, and names no owner', () => {
  const inner = Object.assign(new Numbers(), {
    whenRouting() {},
    refusal: (redirect: ShardObjection) => redirect,
  });
  const machine = sharded<Request, unknown, Request, unknown>(inner, {
    group: 'east',
    isFirst: false,
    neighbours,
  });
  expect(machine.query!({ shard: 1, value: 0 })).toEqual({ why: 'moved', shard: 1, to: '' });
});

it('a watch that throws at its start gets no redirect later', () => {
  const watch = () => {
    throw new Error('no such index');
  };
  const group = createGroup(Object.assign(new Numbers(), { watch }));
  const respond = vi.fn();
  expect(() => group.machine.watch!({ shard: 1, value: 0 }, respond, respond)).toThrow(
    'no such index',
  );
  group.beginMove();
  expect(respond).not.toHaveBeenCalled();
});

it('a group that the plan excludes redirects a request for all shards', () => {
  const { apply } = createGroup(Object.assign(new Numbers(), { shardsOf: () => 'all' }));
  const ranges = [{ first: 0, last: 1, group: 'east' }];
  const configuration = { number: 1, groups: { east: [] }, ranges, planner: 'east' };
  apply(jsonShardCodec.order({ order: 'follow', configuration }) as Request);
  expect(() => apply({ shard: 0, value: 1 })).toThrow('MOVED 0 east');
});

const transactionStep = (step: object) =>
  jsonShardCodec.transactions!.order(step as never) as Request;

it('under overload, only what holds shards or is urgent for the machine goes first', () => {
  const { machine } = createGroup(
    Object.assign(new Numbers(), { isUrgent: ({ value }: Request) => value > 0 }),
  );
  const [plain, urgent] = [
    { shard: 0, value: 0 },
    { shard: 0, value: 1 },
  ];
  const first = [
    urgent,
    jsonShardCodec.order({ order: 'end', move: 1, isTaken: true }) as Request,
    transactionStep({ order: 'close' }),
    transactionStep({ order: 'run', commands: [urgent] }),
  ];
  const others = [
    plain,
    transactionStep({ order: 'begin' }),
    transactionStep({ order: 'run', commands: [urgent, plain] }),
  ];
  expect([...first, ...others].filter((command) => machine.isUrgent!(command))).toEqual(first);
});

describe('shards that a transaction has locked', () => {
  function lockBoth(members: object = {}) {
    const group = createGroup(Object.assign(new Numbers(), members));
    const commands = [0, 1].map((shard) => ({ shard, value: 1 }));
    group.apply(
      transactionStep({ order: 'hold', from: 'east', transaction: 1, floor: 0, commands }),
    );
    return group.machine;
  }

  it.each([
    [499, 'begun'],
    [500, 'notBegun'],
  ])('are reported, and their move after %i ms is %s', (at, verdict) => {
    const machine = lockBoth();
    const begin = jsonShardCodec.order({
      order: 'begin',
      first: 1,
      last: 1,
      to: 'east',
    }) as Request;
    expect(machine.shardActivity!().lockHolders).toEqual([
      { from: 'east', transaction: 1, at: 0, shards: [0, 1] },
    ]);
    expect(machine.apply(begin, { index: 2, term: 1, at, random: () => 0 })).toMatchObject({
      verdict,
    });
  });

  it('for reading serve queries, unless time alone can change them', () => {
    const read = (members: object) =>
      lockBoth({ onlyReads: () => true, ...members }).query!({ shard: 0, value: 0 });
    expect([{}, { whenAged() {}, mayAge: () => false }].map(read)).toEqual([0, 0]);
    expect(() => read({ whenAged() {} })).toThrow('TRYAGAIN');
  });
});

describe.each([
  ['the first shard of the oldest transaction', 1, 2],
  ['its own transaction among those of one millisecond', 0, 1],
])('a server, restored from a snapshot or not, names %s', (_, ownAtMs, shard) => {
  const entryAt = (at: number) => ({ index: 2, term: 1, at, random: () => 0 });

  /** Another group locks the shards 2 and 0 at time 0. Then the group itself locks shard 1. */
  function liveAndRestored() {
    const shardsOf = (request: Request) => (request.shard < 0 ? 'all' : [request.shard]);
    const create = () => createGroup(Object.assign(new Numbers(), { shardsOf, shardCount: 3 }));
    const [live, restored] = [create(), create()];
    const [held, own] = [[2, 0], [1]].map((all) => all.map((it) => ({ shard: it, value: 1 })));
    live.apply(
      transactionStep({ order: 'hold', from: 'east', transaction: 1, floor: 0, commands: held }),
    );
    const parts = [
      { group: 'west', commands: own },
      { group: 'zone', commands: [] },
    ];
    live.machine.apply(transactionStep({ order: 'begin', parts }), entryAt(ownAtMs));
    restored.machine.restore([...live.machine.snapshot()] as Uint8Array[]);
    return [live.machine, restored.machine];
  }

  it('when it refuses a command for all shards', () => {
    const command = { shard: -1, value: 0 };
    for (const machine of liveAndRestored())
      expect(() => machine.apply(command, entryAt(600))).toThrow(`TRYAGAIN ${shard} west`);
  });

  it('when it refuses a move', () => {
    const begin = jsonShardCodec.order({ order: 'begin', first: 0, last: 2, to: 'east' });
    const refusal = { verdict: 'notBegun', reason: `shard ${shard} is locked by a transaction` };
    for (const machine of liveAndRestored())
      expect(machine.apply(begin as Request, entryAt(600))).toEqual(refusal);
  });
});

it('a deposed leader stops its moves, broadcasts, transactions and other work', async () => {
  const [clock, stopOwn, propose] = [new ManualClock(), vi.fn(), vi.fn()];
  const { machine, apply, beginMove } = createGroup(
    Object.assign(new Numbers(), { lead: () => stopOwn }),
  );
  const plan = (event: object) =>
    apply(jsonShardCodec.order({ order: 'plan', event } as never) as Request);
  const begin = () =>
    apply(
      transactionStep({
        order: 'begin',
        parts: ['west', 'zone'].map((group) => ({ group, commands: [] })),
      }),
    );
  const timersAfterwards = async () => {
    for (let round = 0; round < 5; round++)
      await new Promise((done) => setImmediate(done, clock.advance(1_000)));
    return clock.timers;
  };
  const stop = machine.lead!({ term: 1, clock, propose });
  plan({ type: 'join', groups: { west: [], east: [] } });
  plan({ type: 'move', first: 0, last: 1, group: 'east' });
  beginMove();
  begin();
  expect(await timersAfterwards()).toBeGreaterThanOrEqual(4);
  stop();
  plan({ type: 'limit', bytesPerSecond: 1 });
  begin();
  expect([await timersAfterwards(), stopOwn.mock.calls, propose.mock.calls]).toEqual([0, [[]], []]);
});

it.each(['answered', 'cancelled'])('a watch that was %s leaves nothing behind', (ending) => {
  const [watch, cancelInner, redirectFor, respond] = [vi.fn(), vi.fn(), vi.fn(), vi.fn()];
  const watches = new ShardedWatches({ watch: watch.mockReturnValue(cancelInner), redirectFor });
  const cancel = watches.add('query', respond, respond, respond);
  if (ending === 'cancelled') cancel();
  for (const value of [1, 2]) watch.mock.lastCall![1](value);
  watches.changeOwnership(() => {});
  expect(respond.mock.calls).toEqual(ending === 'answered' ? [[1]] : []);
  expect([cancelInner.mock.calls, redirectFor.mock.calls]).toEqual([[[]], []]);
});

it('the wrapper keeps the method of a subclass, and not the one that it overrides', () => {
  class Later extends Numbers {
    override dueMs(): number {
      return 9;
    }
  }
  expect(createGroup(new Later()).machine.dueMs!()).toBe(9);
});

it('a redirect that the machine throws itself stays a redirect', () => {
  const apply = () => {
    throw new ShardElsewhere({ why: 'moved', shard: 0, to: 'east' });
  };
  const group = createGroup(Object.assign(new Numbers(), { apply }));
  expect(() => group.apply({ shard: 0, value: 0 })).toThrow(/^MOVED 0 east$/u);
});

it('a machine that looks ahead sees no call for an entry without commands', () => {
  const lookAhead = vi.fn();
  const group = createGroup(Object.assign(new Numbers(), { lookAhead }));
  group.beginMove();
  group.machine.lookAhead!({ callsAt: () => ({ commands: [] }) } as never);
  expect(lookAhead.mock.calls[0]![0].callsAt(2)).toEqual({ commands: [] });
});

describe('the group west', () => {
  const plan = { number: 1, groups: { west: [], zone: [] }, ranges: [], planner: 'zone' };
  const hold = { order: 'hold', from: 'east', transaction: 1, floor: 0 };
  const commands = [{ shard: 0, value: 1 }];
  const begin = { order: 'begin', parts: ['west', 'zone'].map((group) => ({ group, commands })) };

  function start(codec: object = jsonShardCodec) {
    const [clock, propose] = [new ManualClock(), vi.fn()];
    const execute = vi.fn((_group: string) => new Promise(() => {}));
    const options = { group: 'west', isFirst: true, neighbours: { execute }, codec };
    const machine = sharded<any, any, any, any>(new Numbers(), options as never);
    let index = 0;
    const apply = (command: unknown) => machine.apply(command, { index: ++index, at: 0 } as never);
    const control = (command: object) => apply(jsonShardCodec.order(command as never));
    const step = (command: object) => apply(transactionStep(command));
    const follow = (fields: object) =>
      control({ order: 'follow', configuration: { ...plan, ...fields } });
    const lead = () => machine.lead!({ term: 1, clock, propose });
    return { machine, clock, propose, execute, control, step, follow, lead };
  }

  it('does not validate a read of a shard that has left and returned since', () => {
    const [{ machine, control }, readings] = [start(), jsonShardCodec.readings!];
    const isValid = () =>
      readings.readAnswer(machine.query!(readings.query([{ index: 2, shards: [1] }])));
    control({ order: 'begin', first: 0, last: 0, to: 'zone' });
    control({ order: 'end', move: 1, isTaken: true });
    expect(isValid()).toEqual([true]);
    const range = { first: 1, last: 1 };
    control({ order: 'begin', ...range, to: 'zone' });
    control({ order: 'end', move: 3, isTaken: true });
    const back = { from: 'zone', move: 1, floor: 0, attempt: 1, pieces: 1, bytes: Uint8Array.of() };
    control({ order: 'decide', ...range, ...back });
    expect([machine.shardStatus().owned, isValid()]).toEqual([[range], [false]]);
  });

  it('responds to a plan with its locks only once it has an identity', () => {
    const { control, step, follow } = start();
    step({ ...hold, commands });
    expect(follow({}).status.transactions).toBeUndefined();
    control({ order: 'identify', id: 'x' });
    expect(follow({}).status.transactions).toHaveLength(1);
  });

  it('sends its plan only to the others when it gets a leader as the planner', () => {
    const { follow, lead, execute } = start();
    follow({ planner: 'west' });
    lead()();
    expect(execute.mock.calls.map(([group]) => group)).toEqual(['zone']);
  });

  it('writes nothing about locks into its snapshot before its first transaction', () => {
    const { machine, follow } = start();
    follow({ lost: { east: [] } });
    expect(Buffer.concat([...machine.snapshot()]).toString()).not.toContain('keepsLostLocks');
  });

  it('proposes to release the locks of a lost group every 100 ms, while it leads', () => {
    const { clock, propose, step, follow, lead } = start();
    follow({ lost: { east: [] } });
    const stop = lead();
    expect(clock.timers).toBe(0);
    for (let n = 0; n < 2; n++) step({ ...hold, commands });
    clock.advance(300);
    stop();
    expect([propose.mock.calls.length, clock.timers]).toEqual([3, 0]);
  });

  it.each([
    ['takes over', jsonShardCodec, 1],
    ['ignores, without their codec,', { ...jsonShardCodec, transactions: undefined }, 0],
  ])('%s the transactions of a snapshot that its leader restores', (_, codec, count) => {
    const [source, { machine, clock, execute, lead }] = [start(), start(codec)];
    source.step(begin);
    lead();
    machine.restore(source.machine.snapshot());
    clock.advance(200);
    expect(execute).toHaveBeenCalledTimes(count);
  });

  it('counts each outcome of a move or a transaction once, and only on its leader', () => {
    const { machine, control, step, lead } = start();
    for (const isLeader of [false, true]) {
      if (isLeader) lead();
      const { transaction } = step(begin)['@transactions'];
      const { move } = control({ order: 'begin', first: 1, last: 1, to: 'zone' });
      for (let n = 0; n < 3; n++) {
        step({ order: 'close', transaction, isDone: isLeader });
        control({ order: 'end', move, isTaken: isLeader });
      }
    }
    const once = { committed: 1, aborted: 0 };
    expect(machine.shardActivity!()).toMatchObject({ moves: once, transactions: once });
  });
});
