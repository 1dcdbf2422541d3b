import { describe, expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { RaftError } from '../../../actors/raftError.js';
import { bootstrapServer, createServer } from '../../../actors/server.js';
import { memoryStore } from '../../../actors/store/memoryStore.js';
import { nextEventLoopTick } from '../../../testing/cluster/nodeTick.js';
import { SimulatedInterrupter } from '../../../testSupport/actorProbes/simulatedInterrupter.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { slow } from '../../../testSupport/sampling.js';
import { clusterName, inMemory } from '../../../testSupport/virtualNode/networks.js';
import { interrupterOption, replicate } from '../replicate.js';
import { scriptedConnection } from '../testSupport/scriptedConnection.fixture.js';
import { withBatching } from './directConnection.js';

const stepMs = 100;

/** Makes concurrent calls with slow steps. Returns their outcomes, and how many took effect. */
async function burst(
  clock: ManualClock,
  length: number,
  timeoutMs: number | undefined,
  firstMs: number,
) {
  const actions = assign(({ event }) => {
    clock.stall(event.ms ?? stepMs);
    return { isSet: true };
  });
  const interrupter = () =>
    Object.assign(new SimulatedInterrupter(), { nowMs: () => clock.monotonicMs() });
  const m = createMachine({ on: { set: { actions } } });
  const machines = replicate({ m }, { [interrupterOption]: interrupter } as never);
  const store = memoryStore({ defer: (run) => clock.defer(run) });
  const member = { id: 's1', cluster: clusterName, servers: { s1: 's1' }, store };
  await bootstrapServer(member);
  const transport = inMemory(clock, undefined).transport('s1');
  const server = createServer({ ...member, clock, transport, stateMachine: machines });
  // Actor logic takes its deadlines from the clock of its connection.
  await Object.assign(server, { clock }).start();
  // The leader learns the cost of a step.
  await machines.actor(server, 'm', 'first').execute({ type: 'set', ms: firstMs });
  const calls = Array.from({ length }, (_, n) =>
    machines
      .actor(server, 'm', `${n}`)
      .execute({ type: 'set' }, { timeoutMs })
      .then(
        () => 'done',
        (error: RaftError) => error.outcome,
      ),
  );
  const outcomes = await Promise.all(calls);
  const { total } = await machines.count(server, { timeoutMs: 30_000 });
  await server.stop();
  return { outcomes, appliedCount: total - 1 };
}

it.each([
  [65, undefined, stepMs],
  [65, 1_000, stepMs],
  [65, 5_000, stepMs],
  [200, 3_000, stepMs],
  [400, 3_000, 0],
])(
  '%i slow calls with the timeout %s after a step of %i ms have known outcomes',
  slow,
  async (length, timeoutMs, firstMs) => {
    const clock = new ManualClock();
    const run = { isOver: false };
    const result = burst(clock, length, timeoutMs, firstMs).finally(() => (run.isOver = true));
    while (!run.isOver) {
      await nextEventLoopTick();
      if (clock.deferred === 0) clock.stall(5);
      clock.wake();
      clock.turn();
    }
    const { outcomes, appliedCount } = await result;
    expect(outcomes).not.toContain('unknown');
    expect(outcomes.filter((outcome) => outcome === 'done')).toHaveLength(appliedCount);
    expect(appliedCount).toBeGreaterThanOrEqual(timeoutMs ? (0.7 * timeoutMs) / stepMs : length);
  },
);

describe('concurrent commands', () => {
  /** `first` is the result that has told the connection what the cluster supports. */
  async function setUp(first: object = { at: 0, isBatchable: true }) {
    const scripted = scriptedConnection({ isDirect: true });
    const direct = () => withBatching(scripted.connection, scripted.clock);
    const send = (key: string, fields: object = {}, options?: object) =>
      direct()
        .execute({ machine: 'm', key, ...fields } as never, options)
        .catch(({ code }) => code);
    const sent = () =>
      scripted.pending.execute
        .map(({ request }) => (request.commands ?? [request]).map(({ key }: any) => key).join(''))
        .join(' ');
    void send('first');
    await scripted.respond('execute', first);
    return { ...scripted, direct, send, sent };
  }

  it.each<[string, object | undefined, object, object]>([
    ['a bcd', {}, {}, {}],
    ['a bcd', undefined, { duty: 'send', events: [1] }, {}],
    ['a bc d', undefined, { duty: 'send', events: [1, 2] }, {}],
    ['a bc c', undefined, { key: 'c' }, {}],
    ['a bcc', undefined, { key: 'c', machine: 'other' }, {}],
    ['a bc d', undefined, {}, { timeoutMs: 9 }],
    ['a bc d', undefined, {}, { signal: new AbortController().signal }],
  ])(
    'go ahead of a read as "%s" after %j, if the last has %j and %j',
    async (expected, first, fields, options) => {
      const { send, sent, direct } = await setUp(first);
      for (const key of 'abc') void send(key);
      void send('d', fields, options);
      void direct().query({} as never);
      expect(sent()).toBe(expected);
    },
  );

  it('that follow the response to a batch all form the next one', async () => {
    const { send, sent, settle } = await setUp({ at: 0, results: [] });
    for (const key of 'abc') void send(key);
    await settle();
    expect(sent()).toBe('abc');
  });

  it('do not join one that can be aborted', async () => {
    const { send, sent, settle } = await setUp();
    for (const key of 'abc')
      void send(key, {}, key === 'b' ? { signal: new AbortController().signal } : {});
    await settle();
    expect(sent()).toBe('a b c');
  });

  it.each([
    ['RAFT_APPLY_THREW', true],
    ['RAFT_TOO_LARGE', true],
    ['RAFT_TIMEOUT', false],
  ] as const)('whose batch fails with %s are sent again: %s', async (code, areResent) => {
    const { send, respond, pending } = await setUp();
    const results = Promise.all(['a', 'b', 'c'].map((key) => send(key)));
    await respond('execute', {});
    await respond('execute', new RaftError(code, 'unknown', 'no'));
    while (pending.execute.length > 0) await respond('execute', {});
    expect(await results).toEqual(areResent ? [{}, {}, {}] : [{}, code, code]);
  });

  it('that a batch leaves over are sent again', async () => {
    const { send, respond, settle, pending } = await setUp();
    const results = ['a', 'b', 'c'].map((key) => send(key, {}, { timeoutMs: 300 }));
    await respond('execute', {});
    await settle(100);
    expect(await respond('execute', { results: ['b'] })).toEqual({
      duty: 'batch',
      commands: expect.anything(),
      workMsMax: 120,
    });
    pending.execute[0]?.end({});
    expect(await Promise.all(results)).toEqual([{}, 'b', {}]);
  });
});

it('a custom connection gets each command by itself', () => {
  const { connection, clock } = scriptedConnection();
  expect(withBatching(connection, clock)).toBe(connection);
});
